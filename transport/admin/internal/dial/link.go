package dial

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// linkAnswerMax bounds what a link believes as the length of an answer.
const linkAnswerMax = 64 << 20 // bytes

// SoftwareName names the client in the first request of a connection (KIP-511). A name of nine characters has a line
// feed as its encoded length. An HTTP server waits for one before it responds, and so reveals a wrong port.
const SoftwareName = "troupe-go"

// Link speaks Kafka over one connection, a request at a time. It shows every layer, where a client library hides them.
type Link struct {
	conn     net.Conn
	format   *kmsg.RequestFormatter
	next     int32
	Versions map[int16]int16 // highest the broker takes, by API key
	lowest   map[int16]int16
}

func NewLink(conn net.Conn) *Link {
	return &Link{conn: conn, format: kmsg.NewRequestFormatter(kmsg.FormatterClientID("troupe-doctor"))}
}

// Request sends req at the highest version both sides know and reads the answer into resp.
func (l *Link) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if high, ok := l.Versions[req.Key()]; ok {
		req.SetVersion(min(high, req.MaxVersion()))
		if req.GetVersion() < l.lowest[req.Key()] {
			return nil, fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), kerr.UnsupportedVersion)
		}
	} else if req.Key() != int16(kmsg.ApiVersions) {
		return nil, fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), kerr.UnsupportedVersion)
	}
	if deadline, ok := ctx.Deadline(); ok {
		l.conn.SetDeadline(deadline)
	} else {
		l.conn.SetDeadline(time.Now().Add(Timeout))
	}
	l.next++
	if _, err := l.conn.Write(l.format.AppendRequest(nil, req, l.next)); err != nil {
		return nil, err
	}
	body, err := l.read()
	if err != nil {
		return nil, err
	}
	return l.parse(req, body)
}

func (l *Link) read() ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(l.conn, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	switch {
	case string(size[:]) == "HTTP":
		return nil, problem.ErrWeb
	case bytes.IndexFunc(size[:], func(r rune) bool { return r < ' ' || r > '~' }) < 0:
		return nil, fmt.Errorf("%w: it responds with text, %q...", problem.ErrNotKafka, size)
	case size[0] == 0x15 && size[1] == 0x03:
		return nil, problem.ErrTLS
	case n < 4 || n > linkAnswerMax:
		return nil, fmt.Errorf("%w: a length of %d", problem.ErrNotKafka, n)
	}
	body, err := io.ReadAll(io.LimitReader(l.conn, int64(n))) // grows with what comes
	if err == nil && len(body) < int(n) {
		err = io.ErrUnexpectedEOF
	}
	return body, err
}

// parse checks the correlation id, skips the rest of the header and reads the body.
func (l *Link) parse(req kmsg.Request, body []byte) (kmsg.Response, error) {
	b := kbin.Reader{Src: body}
	if id := b.Int32(); id != l.next {
		return nil, fmt.Errorf("%w: correlation id %d instead of %d", problem.ErrNotKafka, id, l.next)
	}
	apiVersions := req.Key() == int16(kmsg.ApiVersions)
	if req.IsFlexible() && !apiVersions { // the header of ApiVersions is never flexible: KIP-511
		for tags := b.Uvarint(); tags > 0 && b.Ok(); tags-- {
			b.Uvarint()
			b.Span(int(b.Uvarint()))
		}
	}
	if b.Complete() != nil && !b.Ok() {
		return nil, fmt.Errorf("%w: truncated header", problem.ErrNotKafka)
	}
	resp := req.ResponseKind()
	if apiVersions && len(b.Src) >= 2 && binary.BigEndian.Uint16(b.Src) == uint16(kerr.UnsupportedVersion.Code) {
		resp.SetVersion(0)
	}
	if err := resp.ReadFrom(b.Src); err != nil {
		return nil, fmt.Errorf("%w: %w", problem.ErrNotKafka, err)
	}
	return resp, nil
}

// Handshake asks which versions the broker takes, falling back as clients do when the question itself is too new.
func (l *Link) Handshake(ctx context.Context, version string) (*kmsg.ApiVersionsResponse, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = SoftwareName, version
	for _, v := range []int16{4, 3, 0} {
		req.SetVersion(v)
		resp, err := l.Request(ctx, req)
		if err != nil {
			return nil, err
		}
		got := resp.(*kmsg.ApiVersionsResponse)
		if got.ErrorCode == kerr.UnsupportedVersion.Code && v > 0 {
			continue
		}
		l.Versions, l.lowest = map[int16]int16{}, map[int16]int16{}
		for _, k := range got.ApiKeys {
			l.Versions[k.ApiKey], l.lowest[k.ApiKey] = k.MaxVersion, k.MinVersion
		}
		return got, kerr.ErrorForCode(got.ErrorCode)
	}
	return nil, kerr.UnsupportedVersion
}

// Authenticate runs a SASL exchange. handshake comes first.
func (l *Link) Authenticate(ctx context.Context, how sasl.Mechanism, addr string) error {
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Mechanism = how.Name()
	resp, err := l.Request(ctx, hello)
	if err != nil {
		return err
	}
	got := resp.(*kmsg.SASLHandshakeResponse)
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
		return fmt.Errorf("%w; the broker supports %v", err, slices.Sorted(slices.Values(got.SupportedMechanisms)))
	}
	host, _, _ := net.SplitHostPort(addr)
	session, token, err := how.Authenticate(ctx, host)
	for done := false; err == nil && !done; {
		req := kmsg.NewPtrSASLAuthenticateRequest()
		req.SASLAuthBytes = token
		if resp, err = l.Request(ctx, req); err != nil {
			return err
		}
		answer := resp.(*kmsg.SASLAuthenticateResponse)
		if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
			if answer.ErrorMessage != nil {
				return errors.Join(&problem.BrokerError{Code: err, Message: *answer.ErrorMessage})
			}
			return err
		}
		done, token, err = session.Challenge(answer.SASLAuthBytes)
	}
	return err
}

// Metadata asks for the cluster and all its topics.
func (l *Link) Metadata(ctx context.Context) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	resp, err := l.Request(ctx, req)
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.MetadataResponse), nil
}
