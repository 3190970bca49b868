// Package problem has the errors of the admin library. An [Error] says what failed, why, and what to try next; its
// [Kind] is what programs test. [Explain] makes one from any error, Kafka error codes and network errors included.
package problem
