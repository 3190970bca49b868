package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

// Report is the result of apply and diff.
type Report struct {
	Changes   []Change `json:"changes" doc:"in the order in which they are applied"`
	Unchanged int      `json:"unchanged" doc:"declared resources without a change"`
	Unchecked []string `json:"unchecked" doc:"secrets that could not be compared, with the reason"`
	Warnings  []string `json:"warnings"`

	applied    bool
	impossible bool
}

// Change is one operation on one resource.
type Change struct {
	Action plan.Action   `json:"action" doc:"create, update or delete"`
	Kind   manifest.Kind `json:"kind"`
	Name   string        `json:"name"`
	File   string        `json:"file,omitempty" doc:"that declares it"`
	Line   int           `json:"line,omitempty"`
	Fields []plan.Field  `json:"fields"`
	Risks  []string      `json:"risks,omitempty"`
	Status string        `json:"status" doc:"planned, done, failed, or skipped after a failure"`
	Error  string        `json:"error,omitempty"`
}

const planned, done, failed, skipped = "planned", "done", "failed", "skipped"

func newReport(want *manifest.Manifest, p plan.Plan) *Report {
	r := &Report{
		Changes: []Change{}, Unchecked: append([]string{}, p.Unchecked...), Unchanged: len(want.Declared),
		Warnings: append(append([]string{}, want.Warnings...), p.Warnings...), impossible: len(p.Errors) > 0,
	}
	changed := map[manifest.ID]bool{}
	for _, c := range p.Changes {
		r.Changes = append(r.Changes, Change{
			Action: c.Action, Kind: c.Kind, Name: c.Name, File: c.At.File, Line: c.At.Line,
			Fields: append([]plan.Field{}, c.Fields...), Risks: c.Risks, Status: planned,
		})
		if want.Declares(c.ID) && !changed[c.ID] {
			changed[c.ID] = true
			r.Unchanged--
		}
	}
	return r
}

// record takes the results of the first changes. The others were not tried.
func (r *Report) record(results []error, want *manifest.Manifest) {
	r.applied = true
	for i := range r.Changes {
		switch c := &r.Changes[i]; {
		case i >= len(results):
			c.Status = skipped
		case results[i] != nil:
			c.Status, c.Error = failed, redact(results[i].Error(), want)
		default:
			c.Status = done
		}
	}
}

var signs = map[plan.Action]string{plan.Create: "+", plan.Update: "~", plan.Delete: "-"}

// Table lays the changes out like a diff. Successive changes of one resource share a heading.
func (r *Report) Table() (rows [][]string) {
	heading := ""
	for _, c := range r.Changes {
		next := signs[c.Action] + " " + manifest.ID{Kind: c.Kind, Name: c.Name}.String()
		if c.Status == failed || c.Status == skipped {
			next += " (" + c.Status + ")"
		}
		if next != heading {
			heading, rows = next, append(rows, []string{next})
		}
		for _, f := range c.Fields {
			for _, line := range fieldLines(c.Kind, f) {
				rows = append(rows, []string{"    " + line})
			}
		}
		for _, risk := range c.Risks {
			rows = append(rows, []string{"    ! " + risk})
		}
	}
	if len(rows) == 0 && r.impossible {
		return nil
	} else if len(rows) > 0 {
		rows = append(rows, nil)
	}
	return append(rows, []string{r.summary()})
}

func fieldLines(kind manifest.Kind, f plan.Field) []string {
	text := func(value *string) string {
		if *value == "" || strings.TrimSpace(*value) != *value {
			return fmt.Sprintf("%q", *value)
		}
		return *value
	}
	switch {
	case kind == manifest.KindSchema && f.Field == "schema":
		if f.Old == nil {
			return []string{"+ schema: " + display.Count(strings.Count(*f.New, "\n"), "line")}
		}
		lines := strings.Split(schemas.Diff([2]string{}, [2]string{*f.Old, *f.New}).Diff, "\n")
		lines = slices.DeleteFunc(lines[min(2, len(lines)):], func(line string) bool { return line == "" })
		for i, line := range lines {
			lines[i] = "    " + strings.ReplaceAll(line, "\t", "  ")
		}
		return append([]string{"+ schema: a new version"}, lines...)
	case f.Old == nil:
		return []string{"+ " + f.Field + ": " + text(f.New)}
	case f.New == nil:
		return []string{"- " + f.Field + ": " + text(f.Old)}
	}
	return []string{"~ " + f.Field + ": " + text(f.Old) + " -> " + text(f.New)}
}

func (r *Report) summary() string {
	counts := map[string]int{}
	counted := map[[3]string]bool{}
	for _, c := range r.Changes {
		id := [3]string{string(c.Action), string(c.Kind), c.Name}
		counts[c.Status]++
		if (c.Status == planned || c.Status == done) && !counted[id] {
			counted[id] = true
			counts[string(c.Action)]++
		}
	}
	unchanged := display.Count(r.Unchanged, "resource")
	if len(r.Changes) == 0 {
		return "No changes in " + unchanged + "."
	}
	format := "Plan: %d to create, %d to update, %d to delete"
	if r.applied {
		format = "Applied: %d created, %d updated, %d deleted"
	}
	text := fmt.Sprintf(format, counts[string(plan.Create)], counts[string(plan.Update)], counts[string(plan.Delete)])
	if counts[failed]+counts[skipped] > 0 {
		text += fmt.Sprintf(", %d failed, %d skipped", counts[failed], counts[skipped])
	}
	return text + "; " + unchanged + " unchanged."
}
