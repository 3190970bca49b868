package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/textfile"
)

// offsetFile holds the rows of an imported file and, for errors, the location of each.
type offsetFile struct {
	rows      CommittedOffsets
	locations []string
}

func (f *offsetFile) add(r CommittedOffset, unit string, number int) {
	f.rows, f.locations = append(f.rows, r), append(f.locations, unit+" "+strconv.Itoa(number))
}

func (f *offsetFile) parse(raw []byte) error {
	text, err := textfile.Decode("", raw)
	if err != nil {
		return err
	}
	if !textfile.IsJSON(text) {
		return f.parseCSV(text)
	}
	values, err := textfile.JSONValues("", raw)
	for _, v := range values {
		items, unit, first := []json.RawMessage{v.Raw}, "line", v.Line
		if v.Raw[0] == '[' {
			items, unit, first = nil, "row", len(f.rows)+1
			_ = json.Unmarshal(v.Raw, &items) // a valid array
		}
		for i, item := range items {
			var r CommittedOffset
			if err := json.Unmarshal(item, &r); err != nil {
				return fmt.Errorf("%s %d: %w", unit, first+i, explainJSON(err))
			}
			f.add(r, unit, first+i)
		}
	}
	return err
}

// explainJSON replaces the Go types in a decoding error.
func explainJSON(err error) error {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		return fmt.Errorf("the field %q cannot be a JSON %s", wrong.Field, wrong.Value)
	} else if ok {
		return fmt.Errorf("expected a JSON object, found: %s", wrong.Value)
	}
	return err
}

var offsetColumns = []string{"group", "topic", "partition", "offset"}

// parseCSV reads the columns that a header names, or else Kafka's [group,]topic,partition,offset.
func (f *offsetFile) parseCSV(text string) error {
	rows, err := textfile.CSV("", text, 3)
	if err != nil {
		return err
	}
	wide := slices.IndexFunc(rows, func(r textfile.Row) bool { return len(r.Fields) >= 3 })
	if wide > 0 && offsetHeader(rows[wide]) != nil {
		rows = rows[wide:] // a title above the header
	}
	var header []string
	for _, row := range rows {
		if names := offsetHeader(row); names != nil {
			header = names
			continue
		}
		r, err := offsetRow(row, header)
		switch {
		case row.Comment && err == nil:
			return fmt.Errorf("line %d may be a comment or a row: remove it, or quote the name with #", row.Line)
		case row.Comment:
		case err != nil:
			return err
		default:
			f.add(r, "line", row.Line)
		}
	}
	return nil
}

// offsetHeader returns the column names if the row is a header.
func offsetHeader(row textfile.Row) (names []string) {
	for _, field := range row.Fields {
		names = append(names, strings.ToLower(textfile.Trim(strings.TrimPrefix(field, "#"))))
	}
	if slices.ContainsFunc(offsetColumns[1:], func(name string) bool { return !slices.Contains(names, name) }) {
		return nil
	}
	return names
}

var (
	zeroFraction = regexp.MustCompile(`[.,]00?$`) // three zeros could be thousands
	scientific   = regexp.MustCompile(`^(\d)(?:[.,](\d+))?[eE]\+?(\d\d?)$`)
)

// plainDigits undoes a spreadsheet's formatting of an integer, unless digits may have been rounded away.
func plainDigits(cell string) string {
	if m := scientific.FindStringSubmatch(cell); m != nil {
		if n, _ := strconv.Atoi(m[3]); n <= len(m[2]) && strings.Trim(m[2][n:], "0") == "" {
			return m[1] + m[2][:n]
		}
	}
	return zeroFraction.ReplaceAllString(cell, "")
}

func offsetRow(row textfile.Row, header []string) (r CommittedOffset, err error) {
	columns := header
	if header == nil {
		columns = offsetColumns
		if len(row.Fields) == 3 {
			columns = columns[1:]
		}
	}
	if len(row.Fields) < 3 || len(row.Fields) > len(columns) {
		return r, fmt.Errorf("line %d is not %s", row.Line, strings.Join(columns, ","))
	}
	cells := map[string]string{}
	for i, field := range row.Fields {
		if header != nil { // Kafka's format has neither a header nor protected cells
			field = textfile.UnprotectCell(field)
		}
		if earlier, twice := cells[columns[i]]; twice && earlier != field && columns[i] != "" {
			return r, fmt.Errorf("line %d: two columns are named %q", row.Line, columns[i])
		}
		cells[columns[i]] = field
	}
	number := func(column string, bits int) int64 {
		n, bad := strconv.ParseInt(plainDigits(textfile.Trim(cells[column])), 10, bits)
		if bad != nil && err == nil {
			err = fmt.Errorf("line %d: %s %q is not a number in plain digits", row.Line, column, cells[column])
		}
		return n
	}
	r.Group, r.Topic, r.Metadata = cells["group"], textfile.Trim(cells["topic"]), cells["metadata"]
	r.Partition, r.Offset = int32(number("partition", 32)), number("offset", 64)
	return r, err
}
