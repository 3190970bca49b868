package rules

import (
	"fmt"
	"slices"
	"strings"
)

// Column is a column of a source table, as an event has it.
type Column struct {
	Name string `json:"name"`
	Type string `json:"type"` // equal for types whose values a change between them keeps
	// Filled says that rows get a value when the column is added: it has a default, or is never null.
	Filled bool `json:"filled,omitempty"`
}

// Columns are those of the latest events.
type Columns struct {
	List []Column `json:"list,omitempty"`
	// Since is the timestamp of the first such event, and Epoch that of the last.
	Since int64 `json:"since,omitempty"`
	Epoch int64 `json:"epoch,omitempty"`
}

// wider turns a type into one to which a database converts every value exactly.
var wider = strings.NewReplacer("float", "double", " in ms", " in µs")

// changeOf returns what may have changed the rows of a table whose columns went from older to newer, or "".
func changeOf(older, newer []Column) string {
	find := func(list []Column, name string) int {
		return slices.IndexFunc(list, func(c Column) bool { return c.Name == name })
	}
	for _, was := range older {
		i := find(newer, was.Name)
		if i < 0 {
			return fmt.Sprintf("the source table's column %.100s was dropped or renamed", was.Name)
		}
		if now := newer[i].Type; now != was.Type && now != wider.Replace(was.Type) {
			return fmt.Sprintf("the source table's column %.100s has changed its type", was.Name)
		}
	}
	for _, c := range newer {
		if c.Filled && find(older, c.Name) < 0 {
			return fmt.Sprintf("the source table's column %.100s was added with a default", c.Name)
		}
	}
	return ""
}

// ObserveColumns takes the columns of an event, and reports whether they are the latest. ordered says that the event
// is later than all before, as in a topic with one partition. Otherwise epochs decide, and then timestamps.
func (c *Copy) ObserveColumns(list []Column, epoch, timestamp int64, ordered bool, now int64) (latest bool) {
	was := c.Columns
	if slices.Equal(list, was.List) {
		c.Columns.Epoch = max(was.Epoch, epoch)
		return true
	}
	latest = was.List == nil || ordered || epoch > was.Epoch || epoch == was.Epoch && timestamp >= was.Since
	f := Fault{Reason: changeOf(list, was.List), Epoch: epoch, Time: now}
	if latest {
		c.Columns = Columns{List: list, Since: timestamp, Epoch: epoch}
		f.Reason, f.Epoch = changeOf(was.List, list), was.Epoch
	}
	if was.List == nil || f.Reason == "" {
		return latest
	}
	c.Exact = true
	for _, s := range c.Sources {
		if len(c.Sources) == 1 && s.Swept > f.Epoch { // no row has the earlier columns
			return latest
		}
	}
	// A column that only snapshots have, such as a generated one, goes missing again after each refresh.
	f.Manual = slices.Contains(c.Repaired, f.Reason)
	c.Add(f)
	return latest
}
