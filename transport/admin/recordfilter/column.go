package recordfilter

import (
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"regexp"
	"strings"

	"github.com/tidwall/gjson"
)

const columnsMax = 16

const stepSyntax = `\.([^\s.,\[\]"]+)|\[(\d+)\]|\[("(?:[^"\\]|\\.)*")\]`

var (
	columnSyntax = regexp.MustCompile(`^\s*((key|value|headers)((?:` + stepSyntax + `)+))\s*(?:,|$)`)
	columnStep   = regexp.MustCompile(stepSyntax)
)

// Column is a field of a record's key, value or headers.
type Column struct {
	Path  string // as written
	root  string
	steps []string
}

// ParseColumns reads paths that are separated by commas, such as value.items[0].sku,headers["trace-id"].
func ParseColumns(text string) (columns []Column, _ error) {
	for strings.TrimSpace(text) != "" {
		parts := columnSyntax.FindStringSubmatch(text)
		if parts == nil {
			return nil, fmt.Errorf(`%.60q is not a field such as value.total, key.id or headers["trace-id"]`, text)
		} else if len(columns) == columnsMax {
			return nil, fmt.Errorf("more than %d columns", columnsMax)
		}
		c := Column{Path: parts[1], root: parts[2]}
		for _, step := range columnStep.FindAllStringSubmatch(parts[3], -1) {
			name := step[1] + step[2]
			if step[3] != "" && json.Unmarshal([]byte(step[3]), &name) != nil {
				return nil, fmt.Errorf("%s is not a valid string", step[3])
			}
			c.steps = append(c.steps, name)
		}
		columns, text = append(columns, c), text[len(parts[0]):]
	}
	return columns, nil
}

// Of returns the JSON of the field, or "" if the record lacks it.
func (c Column) Of(r *Record) string {
	data, steps := r.Value, c.steps
	switch c.root {
	case "key":
		data = r.Key
	case "headers":
		var found bool
		if data, found = r.header(steps[0]); !found {
			return ""
		} else if steps = steps[1:]; len(steps) == 0 {
			return headerJSON(data.Bytes)
		}
	}
	if !isJSON(data.document()) {
		return ""
	}
	value := gjson.ParseBytes(data.document())
	for _, step := range steps {
		value = member(value.Raw, step)
	}
	return value.Raw
}

func headerJSON(value []byte) string {
	if value == nil {
		return "null"
	}
	quoted, err := jsontext.AppendQuote(nil, value)
	if err != nil || strings.Contains(string(value), "\x00") {
		return fmt.Sprintf(`"%x"`, value)
	}
	return string(quoted)
}

// member returns a field of an object, or by its index an item of an array.
func member(doc, name string) (found gjson.Result) {
	if doc == "" || doc[0] != '{' && doc[0] != '[' {
		return found
	} else if isWord(name) {
		return gjson.Get(doc, name)
	}
	gjson.Parse(doc).ForEach(func(key, value gjson.Result) bool { // a path would give some characters a meaning
		if key.Type == gjson.String && key.Str == name {
			found = value
		}
		return !found.Exists()
	})
	return found
}

func isWord(name string) bool {
	for _, c := range []byte(name) {
		if c != '_' && (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'z') {
			return false
		}
	}
	return name != ""
}
