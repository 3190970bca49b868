package sql

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

var placeholders = regexp.MustCompile(`\$\{[^}]*\}`)

func validTableFormat(format string) error {
	for _, p := range placeholders.FindAllString(format, -1) {
		if !slices.Contains([]string{"${topic}", "${source.table}", "${source.schema}", "${source.db}",
			"${source.name}"}, p) {
			return fmt.Errorf(
				"%s is none of ${topic}, ${source.table}, ${source.schema}, ${source.db}, ${source.name}", p)
		}
	}
	return nil
}

// naming decides the table of a record and the fields that are written.
type naming struct {
	format           string // table.name.format
	underscores      bool   // dots of topics do not divide schemas from tables, as in Debezium's sink
	lower            bool   // names are folded as PostgreSQL folds unquoted ones
	include, exclude []string
}

func namingOf(config connect.Config, d *dialect) naming {
	debezium := config.Text("connector.class") == debeziumSink
	quoted := cmp.Or(config.Text("quote.identifiers"), strconv.FormatBool(!debezium))
	return naming{
		format: config.Text("table.name.format"), underscores: debezium, exclude: config.List("field.exclude.list"),
		include: append(config.List("fields.whitelist"), config.List("field.include.list")...),
		lower: d == postgres &&
			(strings.EqualFold(quoted, "false") || strings.EqualFold(config.Text("quote.sql.identifiers"), "never")),
	}
}

// bySource reports whether the table depends on the source of a change event.
func (n *naming) bySource() bool { return strings.Contains(n.format, "${source.") }

// expand returns the name of the table before folding. source returns a field of the event's source, or "".
func (n *naming) expand(topic string, source func(field string) string) (name string, err error) {
	name = placeholders.ReplaceAllStringFunc(n.format, func(p string) string {
		field, ok := strings.CutPrefix(p[:len(p)-1], "${source.")
		switch {
		case p == "${topic}" && n.underscores:
			return strings.ReplaceAll(topic, ".", "_")
		case p == "${topic}":
			return topic
		case ok && source(field) != "":
			return strings.ReplaceAll(source(field), ".", "_")
		}
		err = fmt.Errorf("the record has nothing for %s in table.name.format: it needs a whole change event", p)
		return p
	})
	return name, err
}

// sourceOf is the argument of expand for a record.
func sourceOf(r *connect.Record) func(string) string {
	return func(field string) (text string) {
		if envelope, ok := r.Value.Value.(*connect.Struct); ok {
			if source, ok := envelope.Get("source").(*connect.Struct); ok {
				text, _ = source.Get(field).(string)
			}
		}
		return text
	}
}

// resolve folds a name. Earlier releases did not fold, and replaced all dots: a table of that name stays in use.
func (n *naming) resolve(ctx context.Context, t *tables, name string) (string, error) {
	former := name
	if n.underscores {
		former = strings.ReplaceAll(name, ".", "_")
	}
	if name = n.fold(name); name != former {
		if there, err := t.there(ctx, former); there || err != nil {
			return former, err
		}
	}
	return name, nil
}

func (n *naming) fold(name string) string {
	if n.lower {
		return strings.ToLower(name)
	}
	return name
}

// writes reports whether a field of the value is written. The lists have FIELD or TOPIC:FIELD.
func (n *naming) writes(topic, field string) bool {
	has := func(list []string) bool {
		return slices.Contains(list, field) || slices.Contains(list, topic+":"+field)
	}
	return (len(n.include) == 0 || has(n.include)) && !has(n.exclude)
}
