package manifest

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// The methods in this file read one field. They note an error and return the zero value, so that one run reports all
// faults. A nil node is an omitted field.

// fields checks that n is a mapping with known keys. Keys that start with x- are free, to hold anchors.
func (p *parser) fields(n *node, what string, known ...string) {
	for _, e := range p.entries(n, what) {
		if !slices.Contains(known, e.key) && !strings.HasPrefix(e.key, "x-") {
			p.fail(e.at, "unknown field %q in %s; %s", e.key, what, suggest(e.key, known))
		}
	}
}

func (p *parser) entries(n *node, what string) []entry {
	if n == nil {
		return nil
	}
	if n.kind != yaml.MappingNode {
		p.fail(n.at, "%s must be a mapping of KEY: VALUE", what)
	}
	return n.entries
}

// otherNames are what similar tools call our fields.
var otherNames = map[string]string{
	"replicas": "replication", "replicationfactor": "replication", "settings": "config", "acls": "rules",
	"quotas": "limits", "clientid": "client", "patterntype": "pattern", "transactionalid": "transaction",
}

func suggest(word string, known []string) string {
	folded := fold(word)
	for _, k := range known {
		if fold(k) == folded || otherNames[folded] == k {
			return fmt.Sprintf("did you mean %q?", k)
		}
	}
	if near := display.Nearest(word, known); near != "" {
		return fmt.Sprintf("did you mean %q?", near)
	}
	return "use one of " + strings.Join(known, ", ")
}

var separators = strings.NewReplacer("_", "", "-", "")

// fold makes DescribeConfigs, describe_configs and describe-configs equal.
func fold(word string) string { return strings.ToLower(separators.Replace(word)) }

func (p *parser) text(n *node, what string) string {
	if n != nil && n.kind != yaml.ScalarNode {
		p.fail(n.at, "%s must be a single value", what)
	}
	return n.str()
}

// name reads a name, which is neither empty nor padded by accident.
func (p *parser) name(n *node, what string) string {
	text := p.text(n, what)
	switch {
	case n == nil || n.kind != yaml.ScalarNode:
	case text == "" || n.null:
		p.fail(n.at, "%s is empty", what)
	case n.plain && textfile.Trim(text) != text:
		p.fail(n.at, "%s %+q starts or ends with an invisible character; remove it", what, text)
	}
	return text
}

// required returns a field that must be there.
func (p *parser) required(n *node, key, what string) *node {
	value := n.get(key)
	if value == nil && n != nil {
		p.fail(n.at, "%s needs the field %q", what, key)
	}
	return value
}

func (p *parser) requiredName(n *node, key, what string) string {
	return p.name(p.required(n, key, what), key)
}

// list returns the items of a sequence. Anything else is a list of one.
func list(n *node) []*node {
	switch {
	case n == nil:
		return nil
	case n.kind == yaml.SequenceNode:
		return n.items
	}
	return []*node{n}
}

// word returns the one of words that n spells, in any case.
func (p *parser) word(n *node, what string, words ...string) string {
	text := p.text(n, what)
	for _, w := range words {
		if fold(w) == fold(text) {
			return w
		}
	}
	if n != nil && n.kind == yaml.ScalarNode {
		p.fail(n.at, "invalid %s %q; %s", what, text, suggest(text, words))
	}
	return ""
}

func (p *parser) boolean(n *node, what string) bool {
	switch strings.ToLower(strings.TrimSpace(p.text(n, what))) {
	case "true", "yes", "on":
		return true
	case "false", "no", "off":
	default:
		if n != nil && n.kind == yaml.ScalarNode {
			p.fail(n.at, "%s must be true or false, not %q", what, n.text)
		}
	}
	return false
}

var (
	leadingZero = regexp.MustCompile(`^[-+]?0[0-9_]+$`)
	decimal     = regexp.MustCompile(`^[-+]?(\d+(_\d+)*(\.\d*)?|\.\d+)([eE][-+]?\d+)?$`)
	// 1.000 is a thousand in much of the world.
	grouped = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}\.\d{3}$`)
)

// withoutUnit converts a duration or a size to the plain number that a key takes.
func (p *parser) withoutUnit(n *node, key string) *node {
	if n == nil {
		return nil
	}
	text, err := configrules.Plain(key, n.text)
	if err != nil {
		p.fail(n.at, "%v", err)
		return nil
	}
	plain := *n
	plain.text = text
	return &plain
}

// number reads a decimal number.
func (p *parser) number(n *node, what string) (float64, bool) {
	text := strings.TrimSpace(p.text(n, what))
	f, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64)
	switch {
	case n == nil || n.kind != yaml.ScalarNode:
	case n.plain && leadingZero.MatchString(text):
		p.fail(n.at, "%s: %s is octal to some YAML readers and decimal to others; remove the leading zero", what, text)
	case !decimal.MatchString(text) || err != nil:
		p.fail(n.at, "%s must be a decimal number without separators, not %q", what, text)
	default:
		return f, true
	}
	return 0, false
}

// integer reads a whole number. It takes 1e9 and 6.048e+08, as Helm renders numbers, while no digit can be lost.
func (p *parser) integer(n *node, what string) (int64, bool) {
	f, ok := p.number(n, what)
	if !ok {
		return 0, false
	}
	text := strings.ReplaceAll(strings.TrimSpace(n.text), "_", "")
	exact, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err == nil:
		return exact, true
	case !strings.ContainsAny(text, ".eE"):
		p.fail(n.at, "%s: %s does not fit in 64 bits; the largest value is %d", what, text, int64(math.MaxInt64))
	case f != math.Trunc(f) || grouped.MatchString(text):
		p.fail(n.at, "%s must be a whole number without separators, not %s", what, text)
	case math.Abs(f) >= 1<<53:
		p.fail(n.at, "%s: %s may have lost digits; write all of them, in quotes", what, text)
	default:
		return int64(f), true
	}
	return 0, false
}

// count reads an integer in a range. An omitted one is 0.
func (p *parser) count(n *node, what string, least, most int64) int {
	value, ok := p.integer(n, what)
	if ok && (value < least || value > most) {
		p.fail(n.at, "%s must be from %d to %d, not %d", what, least, most, value)
		return 0
	}
	return int(value)
}
