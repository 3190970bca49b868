package kerberos

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/oiweiwei/gokrb5.fork/v9/messages"
	"github.com/oiweiwei/gokrb5.fork/v9/types"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	// retryPause is how long a failure is reused, so that a client's retries do not lock its account.
	retryPause = 5 * time.Second
	// answerWait is how long a broker may take to accept a ticket before the client gets a new one.
	answerWait = time.Second
)

// Client is a SASL mechanism of franz-go. It gets a ticket for each broker when it needs one, and needs no closing.
type Client struct {
	login   Login
	site    *site
	getenv  func(string) string
	busy    chan struct{}      // held while tickets is used; unlike a mutex, a context can end the wait
	tickets map[string]*cached // by host
	slow    sync.Map           // see dialer
}

type cached struct {
	ticket  *ticket
	renew   time.Time // when to get the next
	offered time.Time // since when no broker has accepted the ticket; zero if the last one has
	failure error     // of the last attempt to get one
}

// NewClient reads the Kerberos configuration. It does not contact the KDC.
func NewClient(login Login, getenv func(string) string) (*Client, error) {
	s, err := loadSite(getenv)
	if err != nil {
		return nil, err
	}
	login.Service = cmp.Or(login.Service, "kafka")
	return &Client{
		login: login, site: s, getenv: getenv, busy: make(chan struct{}, 1), tickets: map[string]*cached{},
	}, nil
}

// Name implements sasl.Mechanism.
func (c *Client) Name() string { return config.SaslGSSAPI }

// Authenticate implements sasl.Mechanism.
func (c *Client) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	t, err := c.ticketFor(ctx, host)
	if err != nil {
		return nil, nil, &problem.Error{
			What: "cannot get a Kerberos ticket for " + c.login.Service + "/" + host, Why: err.Error(),
			Next: "see docs/kerberos.md; kinit and kvno try the same steps", Kind: problem.Auth,
		}
	}
	token, channel, err := t.request(time.Now(), flagIntegrity)
	return &session{channel: channel, accepted: func() { c.accepted(ctx, host) }}, token, err
}

// ticketFor renews a ticket after 80% of its lifetime, or when a broker seems to have refused it. While that fails,
// it returns the old ticket until it expires.
func (c *Client) ticketFor(ctx context.Context, host string) (*ticket, error) {
	select {
	case c.busy <- struct{}{}:
		defer func() { <-c.busy }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	entry, now := c.tickets[host], time.Now().Round(0) // the wall clock also runs while the machine is suspended
	if entry == nil {
		entry = &cached{}
		c.tickets[host] = entry
	}
	refused := entry.failure == nil && !entry.offered.IsZero() && now.Sub(entry.offered) > answerWait
	if refused || !now.Before(entry.renew) {
		t, err := c.fetch(ctx, host)
		switch {
		case err == nil:
			*entry = cached{ticket: t, renew: now.Add(t.end.Sub(now) / 5 * 4)}
		case ctx.Err() != nil:
			return nil, err
		default:
			entry.failure, entry.renew = err, time.Now().Add(retryPause)
		}
	}
	if entry.failure != nil && (entry.ticket == nil || now.After(entry.ticket.end)) {
		return nil, entry.failure
	}
	entry.offered = cmp.Or(entry.offered, now)
	return entry.ticket, nil
}

func (c *Client) accepted(ctx context.Context, host string) {
	select {
	case c.busy <- struct{}{}:
		c.tickets[host].offered = time.Time{}
		<-c.busy
	case <-ctx.Done():
	}
}

// ticket is a ticket with what its owner needs to use it.
type ticket struct {
	messages.Ticket
	client principal
	key    types.EncryptionKey
	end    time.Time
}

// request returns an AP-REQ with a new subkey. Only the real broker can sign its offer with that key, so the client
// needs no AP-REP.
func (t *ticket) request(now time.Time, flags byte) (token []byte, _ channel, err error) {
	defer recovered(&err)
	proof, err := types.NewAuthenticator(t.client.realm, t.client.name())
	if err != nil {
		return nil, channel{}, err
	}
	proof.CTime, proof.Cusec, proof.SubKey = now.UTC(), now.Nanosecond()/1000, newKeyLike(t.key)
	proof.Cksum = types.Checksum{CksumType: checksumType, Checksum: make([]byte, checksumSize)}
	proof.Cksum.Checksum[0], proof.Cksum.Checksum[checksumFlags] = 16, flags // 16 bytes of channel bindings
	request, err := messages.NewAPReq(t.Ticket, t.key, proof)
	if err == nil {
		token, err = request.Marshal()
	}
	if err == nil {
		token, err = frame(requestID, token)
	}
	return token, channel{key: proof.SubKey, sequence: uint64(proof.SeqNumber)}, err
}

// session is the client's side of one authentication.
type session struct {
	channel  channel
	accepted func()
	chosen   bool
}

func (s *session) Challenge(message []byte) (done bool, response []byte, err error) {
	if s.chosen {
		return true, nil, nil
	}
	if err := s.channel.negotiate(message); err != nil {
		return false, nil, fmt.Errorf("cannot verify the broker's Kerberos identity: %w", err)
	}
	s.accepted()
	s.chosen = true
	response, err = s.channel.wrap([]byte{noSecurityLayer, 0, 0, 0})
	return false, response, err
}
