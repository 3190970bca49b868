package node

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestLocalhostIsEveryLoopback(t *testing.T) {
	port := testkit.Port(t)
	listeners, err := listen(t.Context(), "http.listener", "localhost", port)
	if err != nil {
		t.Fatal(err)
	}
	defer closeAll(listeners)
	hosts := []string{"127.0.0.1"}
	if l, err := net.Listen("tcp", "[::1]:0"); err == nil {
		l.Close()
		hosts = append(hosts, "::1")
	}
	for _, h := range hosts {
		conn, err := net.Dial("tcp", net.JoinHostPort(h, strconv.Itoa(port)))
		if err != nil {
			t.Error(err)
			continue
		}
		conn.Close()
	}
}

func TestAnAddressThatCannotBeIsSaid(t *testing.T) {
	port := testkit.Port(t)
	taken, err := net.Listen("tcp", testkit.Loopback(port))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for _, c := range []struct {
		host  string
		cause error
	}{{"127.0.0.1", syscall.EADDRINUSE}, {"localhost", syscall.EADDRINUSE}, {"192.0.2.1", syscall.EADDRNOTAVAIL}} {
		_, err := listen(t.Context(), "listeners", c.host, port)
		var at *ListenError
		if !errors.As(err, &at) || !errors.Is(err, c.cause) || at.Setting != "listeners" ||
			!strings.HasSuffix(at.Address, ":"+strconv.Itoa(port)) {
			t.Errorf("%s: got %v", c.host, err)
		}
	}
	if l, err := net.Listen("tcp", "[::1]:"+strconv.Itoa(port)); err == nil {
		l.Close()
	} else if !errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Errorf("a failed listen left something open: %v", err)
	}
}

// Whoever waits for the port of a broker, as a script or a probe of Kubernetes does, would go on at a port that is open for a moment.
func TestAPortThatIsTriedLetsNobodyIn(t *testing.T) {
	t.Parallel()
	port := testkit.Port(t)
	tried := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 20_000 && err == nil; i++ {
			err = tryPort(t.Context(), "listeners", []string{"127.0.0.1", "localhost"}[i%2], port)
		}
		tried <- err
	}()
	for len(tried) == 0 {
		conn, err := net.Dial("tcp", testkit.Loopback(port))
		if err == nil {
			conn.Close()
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("the port was open: %v", err)
			break
		}
	}
	if err := <-tried; err != nil {
		t.Error(err)
	}
}

func TestTryingAPortFindsWhatListeningWould(t *testing.T) {
	port := testkit.Port(t)
	hosts := []string{"", "0.0.0.0", "::", "127.0.0.1", "127.0.0.2", "::1", "::ffff:127.0.0.1", "localhost", "192.0.2.1", "2001:db8::1"}
	for _, other := range hosts {
		taken, _ := listen(t.Context(), "listeners", other, port) // none, if this machine has no such address
		for _, host := range hosts {
			got := tryPort(t.Context(), "listeners", host, port)
			open, want := listen(t.Context(), "listeners", host, port)
			closeAll(open)
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%q beside %q: got %v, want %v", host, other, got, want)
			}
		}
		closeAll(taken)
	}
}
