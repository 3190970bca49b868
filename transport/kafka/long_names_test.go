package kafka

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

var longest = strings.Repeat("x", protocol.StringMax)

// eachRequestNamed yields every request that follows a login, in every version, with text for all its strings.
func (w *world) eachRequestNamed(text string, yield func(api string, req kmsg.Request)) {
	for key := range int16(100) {
		row := w.server.Row(key)
		if row == nil || strings.HasPrefix(row.Name, "Sasl") {
			continue
		}
		for version := row.Min; version <= row.Max; version++ {
			req := kmsg.RequestForKey(key)
			req.SetVersion(version)
			name(reflect.ValueOf(req).Elem(), text)
			yield(row.Name, req)
		}
	}
}

// Messages of errors quote names, and would be longer than a string can be.
func TestTheLongestNamesAreAnswered(t *testing.T) {
	t.Parallel()
	for _, rights := range []*acl.Policy{nil, {}} {
		newWorld(t).eachRequestNamed(longest, func(api string, req kmsg.Request) {
			w := newWorld(t)
			w.settings.Rights = rights
			c := w.connect()
			c.send(req.GetVersion(), req)
			w.advance(time.Hour)
			if c.reply() == nil {
				t.Errorf("%s v%d: no answer (%v)", api, req.GetVersion(), c.err)
			}
		})
	}
}

// A compact string can say that it is longer. No record of a coordinator could hold it.
func TestLongerNamesAreMalformed(t *testing.T) {
	w := newWorld(t)
	compact := func(s string) []byte { return append(binary.AppendUvarint(nil, uint64(len(s)+1)), s...) }
	tried := 0
	w.eachRequestNamed(longest, func(api string, req kmsg.Request) {
		c := w.connect()
		frame := c.format.AppendRequest(nil, req, 1)[4:]
		if !req.IsFlexible() || !bytes.Contains(frame, compact(longest)) || api == "ApiVersions" { // which answers whatever it is sent
			return
		}
		tried++
		if err := c.frame(bytes.ReplaceAll(frame, compact(longest), compact(longest+"x"))); err == nil {
			t.Errorf("%s v%d is taken", api, req.GetVersion())
		}
	})
	if tried < 100 {
		t.Errorf("only %d requests were tried", tried)
	}
}
