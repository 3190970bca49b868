package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
)

// greet says hello to the first bootstrap broker that accepts, and logs in, before the client library does: that tries again for as long as
// it has time when the other side is no Kafka, wants a login, or refuses one, and then no longer knows why.
func (d *dialer) greet(ctx context.Context, timeout time.Duration, auth sasl.Mechanism, user string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, addr := range d.responsive {
		conn, err := d.Dial(ctx, "tcp", addr)
		if err != nil {
			continue
		}
		err = d.hello(ctx, newLink(conn), addr, auth, user)
		conn.Close()
		return err
	}
	return nil // the probe has spoken
}

// hello is the conversation of greet on one connection. Errors say what to do about them.
func (d *dialer) hello(ctx context.Context, l *link, addr string, auth sasl.Mechanism, user string) error {
	if _, err := l.handshake(ctx, d.version); err != nil {
		return mute(addr, err)
	}
	if auth != nil {
		return loginFailure(l.authenticate(ctx, auth, addr), addr, auth, user)
	}
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // none
	_, err := l.request(ctx, req)
	if err = loginWanted(addr, err); errors.As(err, new(*problem)) {
		return err
	}
	return nil // whatever else it is, the command finds out
}

// mute is why a first request failed, with what to do about a port that takes connections and does not answer on them.
func mute(addr string, err error) error {
	if !isTimeout(err) {
		return &addressError{addr, err}
	}
	return &problem{
		what: addr + " takes connections and does not answer", why: "no answer to a client's first request in time", kind: kindTimeout, cause: err,
		next: "is that Kafka's port, and does it want --tls? A broker that is too busy wants a longer --timeout",
	}
}

// loginWanted is why a request without a login failed after a broker had said which it takes: those that want one hang up.
func loginWanted(addr string, err error) error {
	if !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		return err
	}
	return &problem{
		what: addr + " hung up after it said which requests it takes", why: "it wants a login", kind: kindAuth, cause: err,
		next: "--user NAME --password-file FILE, and --sasl-mechanism if it is not SCRAM-SHA-256",
	}
}

// loginFailure says whose login failed how.
func loginFailure(err error, addr string, auth sasl.Mechanism, user string) error {
	who := fmt.Sprintf("user %q by %s", user, auth.Name())
	var code *kerr.Error
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.IllegalSaslState):
		return &problem{what: addr + " does not want a login", why: "its listener is not a SASL one", next: "leave --user out, or use the port of the SASL listener", kind: kindAuth, cause: err}
	case errors.Is(err, kerr.UnsupportedVersion):
		return &problem{what: addr + " knows no login", why: "it serves no SASL requests", next: "leave --user out", kind: kindAuth, cause: err}
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		_, takes, _ := strings.Cut(err.Error(), "; ")
		return &problem{what: "the login of " + who + " at " + addr + " failed", why: "the mechanism is not served; " + takes, next: "--sasl-mechanism with one of those", kind: kindAuth, cause: err}
	case errors.As(err, &code):
		return &problem{what: "the login of " + who + " at " + addr + " failed", why: strings.TrimSuffix(err.Error(), "."), next: "check the name, the password and --sasl-mechanism; 'troupe user list' shows who there is", kind: kindAuth, cause: err}
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return &problem{what: "the login of " + who + " at " + addr + " failed", why: "the other side hung up", next: "check the name, the password and --sasl-mechanism", kind: kindAuth, cause: err}
	case isTimeout(err):
		return &addressError{addr, err}
	}
	return &problem{what: "the login of " + who + " at " + addr + " failed", why: err.Error(), next: "check the name, the password and --sasl-mechanism", kind: kindAuth, cause: err}
}
