package refresh

import (
	"fmt"
	"hash/crc32"
	"maps"
	"regexp"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

// rowSetting matches the settings that decide which rows, columns and values the events have.
var rowSetting = regexp.MustCompile(`^(?:column\.(?:include|exclude|mask|truncate)|transforms|predicates|` +
	`snapshot\.select\.|message\.key\.|(?:key|value)\.converter(?:\.schemas\.enable)?$|` +
	`(?:decimal|binary|hstore|interval|bigint\.unsigned)\.handling\.mode|time\.precision\.mode|` +
	`field\.name\.adjustment\.mode|include\.unknown\.datatypes|replace\.null\.with\.default)`)

// followSettings suspects all tables if the connector now sends other rows than before. Unchanged rows keep their old
// form in a copy, as they do after DDL.
func (t *Tracker) followSettings() {
	was, now := t.Settings, rowSettings(t.task.Config, t.off)
	if was == now || was == 0 && t.off {
		return
	}
	t.Settings, t.dirty = now, true
	if was == 0 {
		return
	}
	for _, topic := range slices.Sorted(maps.Keys(t.tables)) {
		if tb := t.tables[topic]; tb.captured {
			t.Suspect(tb.name)
		}
	}
}

// rowSettings returns a checksum other than 0.
func rowSettings(c connect.Config, skipsChanges bool) uint32 {
	text := fmt.Appendln(nil, skipsChanges)
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if rowSetting.MatchString(name) && c[name] != "" {
			text = fmt.Appendf(text, "%q %q\n", name, c[name])
		}
	}
	return max(1, crc32.ChecksumIEEE(text))
}
