package kerberos

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

// firstWait is how long a KDC has before the next is tried. The library itself waits 5 s for each, in random order,
// and again in every exchange.
const firstWait, lastWait = time.Second, 5 * time.Second

var errSlow = errors.New("no response in time")

// dialer connects to KDCs, and skips those that have not responded in time.
type dialer struct {
	ctx  context.Context
	wait time.Duration
	slow *sync.Map // by network and address
}

// Dial implements the library's KDCDialer. The library closes the connection after one exchange.
func (d dialer) Dial(network, address string) (net.Conn, error) {
	key := network + " " + address
	if _, slow := d.slow.Load(key); slow {
		return nil, errSlow
	}
	conn, err := (&net.Dialer{Timeout: d.wait}).DialContext(d.ctx, network, address)
	if err != nil {
		if failure, ok := errors.AsType[net.Error](err); ok && failure.Timeout() {
			d.slow.Store(key, true)
		}
		return nil, err
	}
	late := time.AfterFunc(d.wait, func() {
		if conn.SetWriteDeadline(time.Time{}) == nil { // still open
			d.slow.Store(key, true)
			_ = conn.Close()
		}
	})
	context.AfterFunc(d.ctx, func() {
		late.Stop()
		_ = conn.Close()
	})
	return conn, nil
}
