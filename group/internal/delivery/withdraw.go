package delivery

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Withdraw undoes an Acquire whose result the member will never see. Its records are available again at once, with the
// delivery counts that they had before. rows is that result, and until is when its locks were to end. Records that have
// been acknowledged or acquired again since then do not change.
func (p *Partition) Withdraw(c *Config, member string, rows []protocol.ShareAcquired, until time.Duration) {
	var edits []edit
	for _, row := range rows {
		edits = append(edits, edit{row.First, row.Last, func(r *run) {
			if r.fate != acquired || r.member != member || r.until != until || r.count > row.Count {
				return
			}
			r.fate, r.member, r.until, r.final = available, "", 0, false
			r.count = row.Count - 1
			r.rested = r.count > 0 && c.Backoff > 0
		}})
	}
	p.edit(edits)
}
