package packets

import (
	"io"
	"net"
	"strings"
	"testing"

	fake "github.com/troupe-broker/troupe/actors/connect/internal/packets/packetstest"
)

type deaf struct{ net.Conn }

func (deaf) Write(p []byte) (int, error) { return len(p), nil }

func TestRowsAreAsLargeAsAServerLetsThemBe(t *testing.T) {
	body := strings.Repeat("\xfe", fake.Full)
	for _, c := range []struct {
		command byte
		heading []string
		rows    []int // full packets of each
		want    string
	}{
		{query, []string{"\x01", fake.Column}, []int{64, 2}, ""},
		{query, []string{"\x01", fake.Column, fake.EOF}, []int{66}, "exceeds 1 GiB"},
		{binlogDump, nil, []int{64, 2}, ""},
		{binlogDump, nil, []int{66}, "exceeds 1 GiB"},
		{0x16, []string{fake.OK, "\x01", fake.Column}, []int{1}, "before its rows"}, // to prepare a statement
	} {
		var all []io.Reader
		add := func(body string) {
			all = append(all, strings.NewReader(string([]byte{byte(len(body)), byte(len(body) >> 8), byte(len(body) >> 16), 1})), strings.NewReader(body))
		}
		for _, packet := range c.heading {
			add(packet)
		}
		for _, packets := range c.rows {
			for range packets {
				add(body)
			}
			add("")
		}
		conn := Checked(deaf{}, io.MultiReader(all...))
		conn.Write([]byte{1, 0, 0, 0, c.command})
		if _, err := io.Copy(io.Discard, conn); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("command %d, rows of %v packets: %v, want %q", c.command, c.rows, err, c.want)
		}
	}
}
