package testkit

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"syscall"
	"testing"
)

// Pool is a range of ports that processes share in blocks. The owner of a block listens on its first port, so the
// others stay reserved while a server restarts, and a process that dies leaves nothing behind.
type Pool struct {
	From, To  int // To is exclusive
	BlockSize int // including the port that marks the block as taken
}

// pools are ordered by block size. They lie below the ports that the system assigns to outgoing connections, which
// could take the port of a stopped server, and below those of simulations/troupetest. The console's browser tests
// (e2e/process.ts) claim blocks of the second pool in the same way.
var pools = []Pool{
	{From: 10000, To: 14000, BlockSize: 4},
	{From: 14000, To: 21680, BlockSize: 32},
	{From: 21680, To: 28000, BlockSize: 128},
}

// Claim reserves BlockSize-1 consecutive ports until release is called.
func (p Pool) Claim() (first int, release func() error, err error) {
	blocks := max(0, (p.To-p.From)/p.BlockSize)
	// In random order, because the clients of a test that has just ended may still connect to its ports.
	for _, block := range rand.Perm(blocks) {
		start := p.From + block*p.BlockSize
		marker, err := net.Listen("tcp", Loopback(start))
		if err != nil {
			continue
		}
		if unused(start+1, start+p.BlockSize) {
			return start + 1, marker.Close, nil
		}
		_ = marker.Close()
	}
	return 0, nil, fmt.Errorf("no %d free ports in a row from %d to %d", p.BlockSize, p.From, p.To)
}

func unused(from, to int) bool {
	// A child process that is forked meanwhile would keep a probe open until it calls exec.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	for port := from; port < to; port++ {
		if !canBind(port) {
			return false
		}
	}
	return true
}

// canBind avoids package net, which takes ForkLock again on macOS.
func canBind(port int) bool {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer func() { _ = syscall.Close(socket) }()
	if err := syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return false
	}
	return syscall.Bind(socket, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}) == nil
}

// Claim reserves n consecutive ports, at most 127, until release is called. Tests use Ports instead.
func Claim(n int) (first int, release func() error, err error) {
	for _, pool := range pools {
		if n < pool.BlockSize {
			return pool.Claim()
		}
	}
	return 0, nil, fmt.Errorf("cannot reserve %d consecutive ports: reserve several smaller blocks", n)
}

// Ports reserves n consecutive ports, at most 127, until the test ends, and returns the first.
func Ports(t testing.TB, n int) int {
	t.Helper()
	first, release, err := Claim(n)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = release() })
	return first
}

// Port reserves one port until the test ends.
func Port(t testing.TB) int {
	t.Helper()
	return Ports(t, 1)
}

// Address reserves one port until the test ends, and returns its loopback address. Connections to it are refused
// until the test listens there.
func Address(t testing.TB) string {
	t.Helper()
	return Loopback(Port(t))
}

// PortText is Port for command lines and settings.
func PortText(t testing.TB) string {
	t.Helper()
	return strconv.Itoa(Port(t))
}

// held has the release functions of ProcessPorts by first port. The garbage collector would close their listeners.
var held sync.Map

// ProcessPorts reserves n consecutive ports until the process ends, for servers that the tests of a package share or
// start in turn. It panics if none are free.
func ProcessPorts(n int) int {
	first, release, err := Claim(n)
	if err != nil {
		panic(err)
	}
	held.Store(first, release)
	return first
}

// ProcessAddress returns the loopback address of one port from ProcessPorts.
func ProcessAddress() string { return Loopback(ProcessPorts(1)) }

// PortOf returns the port of a result of Address or Loopback.
func PortOf(address string) int { return int(netip.MustParseAddrPort(address).Port()) }

// Loopback returns the address of a port on 127.0.0.1.
func Loopback(port int) string {
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
}
