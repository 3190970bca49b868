package shell

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

const (
	HighlightOn  = "\x1b[1;33m"
	HighlightOff = "\x1b[0m"
)

// highlight marks words in a text, by any case.
func highlight(text string, words []string) string {
	if len(words) == 0 {
		return text
	}
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = regexp.QuoteMeta(w)
	}
	return regexp.MustCompile("(?i)"+strings.Join(quoted, "|")).ReplaceAllString(text, HighlightOn+"$0"+HighlightOff)
}

func FindingsTable(all diagnose.Findings) (out [][]string) {
	for i, f := range all {
		if i == 0 || all[i-1].Where != f.Where {
			if i > 0 {
				out = append(out, nil)
			}
			out = append(out, []string{f.Where})
		}
		detail := f.Detail
		if f.Millis > 0 {
			detail += fmt.Sprintf(" (%.1f ms)", f.Millis)
		}
		out = append(out, []string{"  " + f.Status, f.Check, detail})
		if f.Next != "" {
			out = append(out, []string{"", "", "-> " + f.Next})
		}
	}
	return out
}

const TopicPartHelp = "only this topic, or some of its partitions: `TOPIC[:P,P...]`; may be repeated"

func Maybe(n *int64) string {
	if n == nil {
		return "-"
	}
	return display.Decimal(*n)
}

const AllConfigsHelp = "show all settings, not only those that differ from the default"

func ConfigRowShown(c admin.Setting) string {
	switch {
	case c.Sensitive:
		return "(secret)"
	case c.Value == nil:
		return "(none)"
	}
	return *c.Value
}

// ConfigLines are settings as lines of a description.
func ConfigLines(rows []admin.Setting) (out [][]string) {
	for _, c := range rows {
		out = append(out, []string{c.Key, ConfigRowShown(c) + "  (" + c.Source + ")"})
	}
	return out
}

func ChangeRowsTable(rows admin.Changes) [][]string {
	out := [][]string{{"NAME", "RESULT"}}
	for _, r := range rows {
		out = append(out, []string{r.Name, Outcome(r.Done, r.Error, r.DryRun)})
		for risk := range strings.Lines(r.Risk) {
			out = append(out, []string{"", "risk: " + strings.TrimSpace(risk)})
		}
	}
	return out
}

// Outcome is what a table says of one row. Why it failed is said on standard error, with what to do, and not twice.
func Outcome(done, failure string, dry bool) string {
	if failure != "" {
		return "failed"
	}
	return display.WouldBe(done, dry)
}
