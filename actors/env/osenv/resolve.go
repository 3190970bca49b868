package osenv

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"strings"
	"time"
)

// Resolve looks up the host of host:port and calls done, on another goroutine, with one sorted address for each IP
// address; with none if the lookup fails. They have the form host/ip:port, so that Dial can still verify a certificate
// against the name.
func (n TCP) Resolve(address string, limit time.Duration, done func(addresses []string)) {
	go func() {
		host, port, err := net.SplitHostPort(address)
		if err != nil || n.Sockets != nil {
			done(nil)
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		found, _ := net.DefaultResolver.LookupHost(ctx, host) // Dial reports a name that does not resolve
		for i, ip := range found {
			found[i] = host + "/" + net.JoinHostPort(ip, port)
		}
		slices.Sort(found)
		done(found)
	}()
}

// splitResolved splits a result of Resolve. For any other address the name is empty.
func splitResolved(address string) (name, target string) {
	if name, target, ok := strings.Cut(address, "/"); ok {
		return name, target
	}
	return "", address
}

// withServerName returns a configuration that verifies name, unless c already has a name.
func withServerName(c *tls.Config, name string) *tls.Config {
	if name != "" && c.ServerName == "" {
		c = c.Clone()
		c.ServerName = name
	}
	return c
}
