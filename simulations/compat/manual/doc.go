// Package manual tests that the examples in docs/ work as written: it runs the quick start's commands, and builds and
// runs the Go programs as modules of their own.
package manual
