//go:build !noconnect

package demo

// withConnect reports whether the nodes can run Connect workers.
const withConnect = true
