package dial

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// recording is a server that says the same whatever it is asked.
type recording struct {
	net.Conn
	said io.Reader
}

func (r recording) Read(b []byte) (int, error) { return r.said.Read(b) }
func (recording) Write(b []byte) (int, error)  { return len(b), nil }
func (recording) SetDeadline(time.Time) error  { return nil }

// talk is all that doctor asks on one connection.
func talk(t *testing.T, said []byte) error {
	l := NewLink(recording{said: bytes.NewReader(said)})
	_, err := l.Handshake(t.Context(), "test")
	if err == nil {
		err = l.Authenticate(t.Context(), plain.Auth{User: "u", Pass: "p"}.AsMechanism(), "h:1")
	}
	if err == nil {
		_, err = l.Metadata(t.Context())
	}
	if err == nil {
		_, err = l.Request(t.Context(), kmsg.NewPtrDescribeClusterRequest())
	}
	return err
}

// wholeTalk are the answers to that.
func wholeTalk() (said []byte) {
	answers := []kmsg.Response{
		&kmsg.SASLHandshakeResponse{Version: 1}, &kmsg.SASLAuthenticateResponse{Version: 2},
		&kmsg.MetadataResponse{Version: 12, Brokers: make([]kmsg.MetadataResponseBroker, 1), Topics: []kmsg.MetadataResponseTopic{{Partitions: []kmsg.MetadataResponseTopicPartition{{ISR: []int32{1}}}}}},
		&kmsg.DescribeClusterResponse{Version: 2, Brokers: make([]kmsg.DescribeClusterResponseBroker, 1)},
	}
	versions := &kmsg.ApiVersionsResponse{Version: 4}
	for _, a := range answers {
		versions.ApiKeys = append(versions.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: a.Key(), MaxVersion: a.GetVersion()})
	}
	for i, a := range append([]kmsg.Response{versions}, answers...) {
		b := binary.BigEndian.AppendUint32(nil, uint32(i+1))
		if i > 0 && a.IsFlexible() {
			b = append(b, 0)
		}
		b = a.AppendTo(b)
		said = append(binary.BigEndian.AppendUint32(said, uint32(len(b))), b...)
	}
	return said
}

// FuzzLink has what answers at the address of a broker. No part of it alone passes for all.
func FuzzLink(f *testing.F) {
	whole := wholeTalk()
	for _, said := range []string{string(whole), "HTTP/1.1 400", "\x15\x03\x03\x00", "\x00\x00\x00\x0a\x00\x00\x00\x01\x00\x23\x00\x00\x00\x00", "\x04\x00\x00\x00"} { // the last took 64 MiB
		f.Add([]byte(said))
	}
	fuzztest.Run(f, func(t *testing.T, said []byte) {
		if err := talk(t, said); bytes.HasPrefix(whole, said) && (err == nil) != (len(said) == len(whole)) {
			t.Errorf("%d bytes of %d: %v", len(said), len(whole), err)
		}
	})
}
