// Package dial opens connections to brokers and checks them layer by layer before franz-go uses them. That library
// retries a refused connection or a failed authentication until its timeout, and cannot say which step failed.
package dial
