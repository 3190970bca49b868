// Package clitest has the test helpers that several command packages use.
package clitest
