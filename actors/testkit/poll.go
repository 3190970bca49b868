package testkit

import (
	"fmt"
	"testing"
	"time"
)

// Timeout is how long a test waits for an event that must happen. It ends a test that hangs, and is no claim about
// speed.
const Timeout = 2 * time.Minute

const (
	pollIntervalMin = 2 * time.Millisecond
	pollIntervalMax = 500 * time.Millisecond
)

// Poll calls check until it returns nil, and returns its last error after the timeout. The interval is a tenth of the
// time so far, so short waits end promptly and long ones cost little. It works in the virtual time of testing/synctest.
func Poll(timeout time.Duration, check func() error) error {
	start := time.Now()
	for {
		err := check()
		if err == nil {
			return nil
		}
		elapsed := time.Since(start)
		if elapsed >= timeout {
			return fmt.Errorf("after %v: %w", timeout, err)
		}
		time.Sleep(min(max(elapsed/10, pollIntervalMin), pollIntervalMax))
	}
}

// Eventually calls check until it returns nil. After Timeout it fails the test with the last error.
func Eventually(t testing.TB, check func() error) {
	t.Helper()
	if err := Poll(Timeout, check); err != nil {
		t.Fatal(err)
	}
}

// Until waits until done returns true. After Timeout it fails the test, and names what it waited for.
func Until(t testing.TB, what string, done func() bool) {
	t.Helper()
	pending := fmt.Errorf("still waiting: %s", what)
	Eventually(t, func() error {
		if done() {
			return nil
		}
		return pending
	})
}

// Expect returns nil if ok, and otherwise an error with the message. It is the usual result of a check.
func Expect(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}
