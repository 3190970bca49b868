// Package wire is a test network for real processes. Each host has an address and uses the kernel's TCP. A test can
// block, randomly drop, delay or throttle the packets between two hosts, in each direction separately.
//
// A host is a network namespace with one device (tun) whose other end this package holds: it is the switch. So it needs nothing of the kernel but
// namespaces and that device, no filters and no queueing disciplines, which many machines lack; and whatever a kernel's netem can do is a few lines here.
//
// # Nothing is left
//
// Main runs the tests of a package in namespaces of their own, as the first process of them. The machine's own interfaces, mounts and processes are out of reach
// from there. When that process ends, however it does, the kernel ends every other one in there, and with them go all hosts, devices and mounts.
package wire

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// insideEnv tells a process that it is the first one of a world of its own.
const insideEnv = "TROUPE_WIRE_INSIDE"

// outside says why there is no world of our own; it is nil where there is one.
var outside = errors.New("the package's TestMain does not call wire.Main")

// Main runs tests, or what else there is to run, in namespaces of its own, and returns the code to exit with. Where the machine does not allow that they run
// where they are, and New says why there is no network.
func Main(run func() int) int {
	if os.Getenv(insideEnv) != "" {
		os.Unsetenv(insideEnv) // it is of no interest to whom this process starts
		outside = settle()
		return run()
	}
	runtime.LockOSThread() // the kernel ends the inner process with the thread that started it
	defer runtime.UnlockOSThread()
	inner := exec.Command("/proc/self/exe", os.Args[1:]...)
	inner.Env = append(os.Environ(), insideEnv+"=1")
	inner.Stdin, inner.Stdout, inner.Stderr = os.Stdin, os.Stdout, os.Stderr
	inner.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL}
	if err := inner.Start(); err != nil {
		outside = fmt.Errorf("no namespaces: %w", err)
		return run()
	}
	var exit *exec.ExitError
	switch err := inner.Wait(); {
	case err == nil:
		return 0
	case errors.As(err, &exit) && exit.Exited():
		return exit.ExitCode()
	default:
		fmt.Fprintln(os.Stderr, "the tests in their own namespaces:", err)
		return 2
	}
}

// settle makes the mounts and the list of processes this world's own.
func settle() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("mounts of our own: %w", err)
	}
	if err := unix.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return fmt.Errorf("a list of our own processes: %w", err)
	}
	return nil
}

// Unmount takes a Volume away, whoever still has files of it open.
func Unmount(dir string) error { return unix.Unmount(dir, unix.MNT_DETACH) }

// Volume mounts a file system of so many bytes on dir, which is made if need be. It goes with the process that Main started, or by Unmount.
func Volume(dir string, size int64) error {
	if outside != nil {
		return outside
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := unix.Mount("none", dir, "tmpfs", 0, fmt.Sprint("mode=0700,size=", size)); err != nil {
		return fmt.Errorf("a small file system: %w", err)
	}
	return nil
}
