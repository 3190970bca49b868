package migrate

import (
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/migrate"
)

// progress redraws a line on a terminal. Elsewhere it writes a line now and then.
type progress struct {
	app   *shell.App
	line  string
	time  time.Time
	known map[link.Item]bool
}

func newProgress(a *shell.App) *progress { return &progress{app: a} }

func (p *progress) due() bool {
	interval := 10 * time.Second
	if p.app.ErrTTY {
		interval = 100 * time.Millisecond
	}
	return !p.app.Quiet && time.Since(p.time) >= interval
}

func (p *progress) show(line string) {
	if line == p.line || !p.due() {
		return
	}
	p.line, p.time = line, time.Now()
	if p.app.ErrTTY {
		_, _ = fmt.Fprintf(p.app.Err, "\r\x1b[K%.79s", display.Visible(line))
	} else {
		p.app.Say("%s", line)
	}
}

func (p *progress) clear() {
	if p.app.ErrTTY && p.line != "" {
		_, _ = fmt.Fprint(p.app.Err, "\r\x1b[K")
		p.line = ""
	}
}

// news prints the items that the previous call did not have, apart from those that only wait for the copy.
func (p *progress) news(items link.Items) {
	known := map[link.Item]bool{}
	for _, i := range items {
		if i.State == link.Pending && !i.Unknown {
			continue
		}
		known[i] = true
		if !p.known[i] && (!p.app.Quiet || i.State == link.Failed) {
			p.clear()
			p.app.Say("%s: %s", words(i.State), display.Visible(i.String()))
		}
	}
	p.known = known
}

func (p *progress) status(s *migrate.Status) { p.show(summary(s)) }

func (p *progress) verifying(done, total int64) {
	if p.time.IsZero() {
		p.time = time.Now() // a short verification shows nothing
	}
	if p.due() {
		p.show("verifying " + bar(done, total))
	}
}

func (p *progress) waiting(items link.Items) {
	if !strings.HasPrefix(p.line, "waiting") {
		p.time = time.Time{}
	}
	p.show("waiting: " + display.Visible(items[0].String()))
}

// bar is full only when everything is done.
func bar(done, total int64) string {
	const width = 20
	percent := 100
	if done < total {
		percent = min(99, int(100*float64(max(0, done))/float64(total)))
	}
	full := percent * width / 100
	return fmt.Sprintf("%s%s %3d%%", strings.Repeat("█", full), strings.Repeat("░", width-full), percent)
}

func summary(s *migrate.Status) string {
	out := fmt.Sprintf("%s of %s", bar(s.Offsets-s.Lag, s.Offsets), display.Bytes(s.Bytes))
	switch {
	case s.Unknown:
		out = "the lag of some partitions is unknown"
	case s.BytesLeft > 0:
		out = fmt.Sprintf("%s of %s", bar(s.Bytes-s.BytesLeft, s.Bytes), display.Bytes(s.Bytes))
	}
	if s.Running {
		out += fmt.Sprintf(", %s/s", display.Bytes(s.BytesPerSecond))
	} else {
		out += ", the copy is not running"
	}
	if s.SecondsLeft != nil && s.Lag > 0 {
		out += ", about " + display.Age(s.SecondsLeft) + " left"
	}
	if n := len(s.Items.In(link.Failed)); n > 0 {
		out += fmt.Sprintf(", %d failed", n)
	}
	return out
}
