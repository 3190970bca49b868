//go:build noconnect

package demo

const withConnect = false
