package node

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

func TestSocketBuffersHonourSettingsAndTheMemoryLimit(t *testing.T) {
	type entries = []protocol.ConfigEntry
	oneGiB := protocol.ConfigEntry{Key: "memory.limit.bytes", Value: "1073741824"}
	for _, c := range []struct {
		static              entries
		receive             int
		autotuneSend, grows bool
	}{
		{nil, -1, true, false},
		{entries{{Key: "socket.send.buffer.bytes", Value: "102400"}}, -1, false, false},
		{entries{{Key: "memory.limit.bytes", Value: "4294967296"}}, -1, true, false},
		{entries{oneGiB}, 128 << 10, true, true},
		{entries{oneGiB, {Key: "socket.receive.buffer.bytes", Value: "131072"}}, 128 << 10, true, false},
		{entries{oneGiB, {Key: "socket.receive.buffer.bytes", Value: "-1"}}, -1, true, false},
	} {
		settings, err := config.NewBroker(config.Values{Static: c.static})
		if err != nil {
			t.Fatal(err)
		}
		got := newSocketBuffers(settings)
		grows := got.receiveGrowth != nil
		if got.send != 102400 || got.receive != c.receive || got.autotuneSend != c.autotuneSend || grows != c.grows {
			t.Errorf("%v: %+v", c.static, got)
		}
	}
}
