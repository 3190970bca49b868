package points

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/partition/status"
)

// DamagedObjectsMax bounds the keys in a Damage.
const DamagedObjectsMax = 1000

// Damage says which restore points need objects that are missing, corrupt or archived. It is immutable, and nil if
// there are none.
type Damage struct {
	Points status.PointRanges `json:"points"`
	// Count is the number of those objects. Objects has their keys, first those that look intact in a listing.
	Count   int      `json:"count"`
	Objects []string `json:"objects"`
	// Until is the last restore point that may be the oldest while all of the objects are still needed.
	Until int64 `json:"until"`
	// Reason names one of them.
	Reason string `json:"reason"`
}

func (d *Damage) String() string {
	text := fmt.Sprintf("restore points are corrupt or incomplete (%v): %s", d.Points, d.Reason)
	if d.Count > 1 {
		text += fmt.Sprintf(", and %d more objects", d.Count-1)
	}
	return text
}

// From returns the damaged points that have not expired.
func (d *Damage) From(oldest int64) (retained status.PointRanges) {
	if d == nil {
		return nil
	}
	for _, r := range d.Points {
		if r.Last >= oldest {
			r.First = max(r.First, oldest)
			retained = append(retained, r)
		}
	}
	return retained
}

// Exceeds reports whether d has an object that an earlier finding does not have.
func (d *Damage) Exceeds(before *Damage) bool {
	if d == nil || before == nil {
		return d != nil
	}
	isNew := func(key string) bool { return !slices.Contains(before.Objects, key) }
	return d.Count > before.Count || before.Count == len(before.Objects) && slices.ContainsFunc(d.Objects, isNew)
}

// Alarm is the value of backup.damage, which fails the health check. The zero value is no alarm.
type Alarm struct {
	Series string
	// Until is the lowest Damage.Until since it was raised. Once that point has expired, the loss is final.
	Until int64
	Text  string
}

// ParseAlarm is the inverse of Encode. Any other value is an alarm that only an operator ends.
func ParseAlarm(value string) Alarm {
	fields := strings.SplitN(value, " ", 3)
	if len(fields) < 3 {
		return Alarm{Text: value}
	}
	until, _ := strconv.ParseInt(fields[1], 10, 64) // 0 is final
	return Alarm{fields[0], until, fields[2]}
}

// Encode returns the value of the setting.
func (a Alarm) Encode() string {
	if a.Series == "" {
		return a.Text
	}
	return fmt.Sprintf("%s %d %s", a.Series, a.Until, a.Text)
}

// After returns the alarm after an audit of a series, given what the previous audit had found. New damage raises it. It
// ends when all objects are back, but not because their restore points have expired.
func (a Alarm) After(series string, oldest int64, before, found *Damage) Alarm {
	switch {
	case found.Exceeds(before):
		raised := Alarm{series, found.Until, strings.TrimSpace(found.String())}
		if a.Series == series {
			raised.Until = min(a.Until, found.Until)
		} else if a.Text != "" {
			raised.Until = 0
		}
		return raised
	case found == nil && before != nil && a.Series == series && a.Until >= oldest:
		return Alarm{}
	}
	return a
}
