package dial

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

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Greet says hello to the first bootstrap broker that accepts, and logs in, before the client library does: that tries again for as long as
// it has time when the other side is no Kafka, wants a login, or refuses one, and then no longer knows why.
func (d *Dialer) Greet(ctx context.Context, timeout time.Duration, auth sasl.Mechanism, user string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, addr := range d.Responsive {
		conn, err := d.Dial(ctx, "tcp", addr)
		if err != nil {
			continue
		}
		err = d.hello(ctx, NewLink(conn), addr, auth, user)
		conn.Close()
		return err
	}
	return nil // the probe has spoken
}

// hello is the conversation of greet on one connection. Errors say what to do about them.
func (d *Dialer) hello(ctx context.Context, l *Link, addr string, auth sasl.Mechanism, user string) error {
	if err := d.handshake(ctx, l, addr); err != nil {
		return Mute(addr, err)
	}
	if auth != nil {
		return LoginFailure(l.Authenticate(ctx, auth, addr), addr, auth, user)
	}
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // none
	_, err := l.Request(ctx, req)
	if err = LoginWanted(addr, err); errors.As(err, new(*problem.Error)) {
		return err
	}
	return nil // whatever else it is, the command finds out
}

// Mute is why a first request failed, with what to do about a port that takes connections and does not answer on them.
func Mute(addr string, err error) error {
	if !problem.IsTimeout(err) {
		return &problem.AddressError{Addr: addr, Err: err}
	}
	return &problem.Error{
		What: addr + " accepts connections but does not respond", Why: "the first request timed out", Kind: problem.Timeout, Cause: err,
		Next: "check that this is a Kafka port, and whether it needs --tls; for a busy broker, raise --timeout",
	}
}

// LoginWanted is why a request without a login failed after a broker had said which it takes: those that want one hang up.
func LoginWanted(addr string, err error) error {
	if !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		return err
	}
	return &problem.Error{
		What: addr + " closed the connection after ApiVersions", Why: "it requires authentication", Kind: problem.Auth, Cause: err,
		Next: "--user NAME --password-file FILE, and --sasl-mechanism if it is not SCRAM-SHA-256",
	}
}

// LoginFailure says whose login failed how.
func LoginFailure(err error, addr string, auth sasl.Mechanism, user string) error {
	who := fmt.Sprintf("user %q with %s", user, auth.Name())
	bearer := auth.Name() == "OAUTHBEARER"
	if bearer {
		who = "a token with OAUTHBEARER"
	}
	kerberos := auth.Name() == "GSSAPI"
	if kerberos {
		who = "a ticket with GSSAPI"
	}
	iam := auth.Name() == "AWS_MSK_IAM"
	if iam {
		who = "an IAM principal with AWS_MSK_IAM"
	}
	var code *kerr.Error
	switch {
	case err == nil:
		return nil
	case (bearer || kerberos || iam) && errors.As(err, new(*problem.Error)): // no token or ticket could be obtained
		return err
	case iam && errors.Is(err, kerr.SaslAuthenticationFailed):
		return &problem.Error{What: addr + " rejected the IAM principal", Why: err.Error(), Kind: problem.Auth,
			Cause: err, Next: "allow it kafka-cluster:Connect, and check the AWS credentials, the region and the clock"}
	case kerberos && errors.Is(err, kerr.SaslAuthenticationFailed):
		return &problem.Error{What: addr + " rejected the ticket", Why: err.Error(), Kind: problem.Auth, Cause: err,
			Next: "compare the output of klist with the broker's keytab and sasl.kerberos settings"}
	case bearer && errors.Is(err, kerr.SaslAuthenticationFailed):
		return &problem.Error{What: addr + " rejected the token", Why: err.Error(), Kind: problem.Auth, Cause: err,
			Next: "compare the token's claims with the broker's sasl.oauthbearer settings; " +
				"on Amazon MSK, allow kafka-cluster:Connect"}
	case errors.Is(err, kerr.IllegalSaslState):
		return &problem.Error{What: addr + " does not use authentication", Why: "it is not a SASL listener", Next: "leave --user out, or use the port of the SASL listener", Kind: problem.Auth, Cause: err}
	case errors.Is(err, kerr.UnsupportedVersion):
		return &problem.Error{What: addr + " does not support authentication", Why: "it serves no SASL requests", Next: "leave --user out", Kind: problem.Auth, Cause: err}
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		_, takes, _ := strings.Cut(err.Error(), "; ")
		return &problem.Error{What: "authentication of " + who + " at " + addr + " failed", Why: "the mechanism is not enabled; " + takes, Next: "--sasl-mechanism with one of those", Kind: problem.Auth, Cause: err}
	case errors.As(err, &code):
		return &problem.Error{What: "authentication of " + who + " at " + addr + " failed", Why: strings.TrimSuffix(err.Error(), "."), Next: "check the name, the password and --sasl-mechanism; 'troupe user list' lists the users", Kind: problem.Auth, Cause: err}
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return &problem.Error{What: "authentication of " + who + " at " + addr + " failed", Why: "the broker closed the connection", Next: "check the name, the password and --sasl-mechanism", Kind: problem.Auth, Cause: err}
	case problem.IsTimeout(err):
		return &problem.AddressError{Addr: addr, Err: err}
	}
	return &problem.Error{What: "authentication of " + who + " at " + addr + " failed", Why: err.Error(), Next: "check the name, the password and --sasl-mechanism", Kind: problem.Auth, Cause: err}
}
