package manifest

import (
	"errors"
	"io"
	"regexp"
	"sort"
	"strings"

	"go.yaml.in/yaml/v3"
)

// node is a YAML node with its aliases and merge keys resolved. Nodes of anchors are shared.
type node struct {
	at      Pos
	kind    yaml.Kind
	text    string
	plain   bool // a scalar without quotes
	null    bool
	items   []*node
	entries []entry
	size    int // with aliases expanded, in nodes and 16 bytes of text
}

type entry struct {
	key   string
	at    Pos
	value *node
}

// get returns the value of a key, or nil if there is none or it is null. n may be nil.
func (n *node) get(key string) *node {
	if n != nil {
		for _, e := range n.entries {
			if e.key == key && !e.value.null {
				return e.value
			}
		}
	}
	return nil
}

// str returns the text of a scalar, and "" for anything else.
func (n *node) str() string {
	if n == nil {
		return ""
	}
	return n.text
}

// Aliases may expand a file to expansionFixed nodes, and expansionPerByte more for each of its bytes.
const expansionFixed, expansionPerByte = 2000, 8

type resolver struct {
	file    string
	anchors map[*yaml.Node]*node // nil while the anchor's own content is resolved
	sizeMax int
}

// documents parses a file. It leaves out empty documents.
func documents(file, text string) (out []*node, _ error) {
	raw, err := decode(text)
	if err != nil {
		return nil, syntaxError(file, text, err)
	}
	r := resolver{file, map[*yaml.Node]*node{}, expansionFixed + expansionPerByte*len(text)}
	for _, doc := range raw {
		n, err := r.resolve(doc.Content[0])
		if err != nil {
			return nil, err
		}
		r.sizeMax -= n.size
		if !n.null {
			out = append(out, n)
		}
	}
	return out, nil
}

func decode(text string) (out []*yaml.Node, _ error) {
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		doc := new(yaml.Node)
		if err := decoder.Decode(doc); errors.Is(err, io.EOF) {
			return out, nil
		} else if err != nil {
			return nil, err
		}
		if len(doc.Content) > 0 {
			out = append(out, doc)
		}
	}
}

var libraryPrefix = regexp.MustCompile(`^yaml: (line \d+: )?`)

// syntaxError finds the first line with which the error appears. The library reports where the enclosing block
// starts, or no line at all.
func syntaxError(file, text string, err error) error {
	lines := strings.SplitAfter(text, "\n")
	first := sort.Search(len(lines)-1, func(i int) bool {
		_, partial := decode(strings.Join(lines[:i+1], ""))
		return partial != nil && partial.Error() == err.Error()
	})
	message, line := libraryPrefix.ReplaceAllString(err.Error(), ""), lines[first]
	switch {
	case strings.HasPrefix(message, "unknown anchor"): // the name may be a password that starts with *
		message = "an alias has no anchor; quote a value that starts with *"
	case strings.HasPrefix(strings.TrimLeft(line, " "), "\t"):
		message += "; indent with spaces, not tabs"
	case strings.Contains(strings.Join(lines[:first+1], ""), ":\u00a0"):
		message += "; a colon here or above is followed by a no-break space: replace it with a space"
	case strings.HasPrefix(line, "```"):
		message += "; remove the Markdown fence"
	case strings.Contains(line, "{{"):
		message += "; render the template first"
	case strings.Contains(line, " *"), strings.Contains(line, "[*"):
		message += `; write * in quotes: "*"`
	}
	return Pos{file, first + 1}.Errorf("invalid YAML: %s", message)
}

func (r *resolver) resolve(y *yaml.Node) (n *node, err error) {
	at := Pos{r.file, y.Line}
	if y.Kind == yaml.AliasNode {
		if n = r.anchors[y.Alias]; n == nil {
			return nil, at.Errorf("an alias refers to the node that contains it")
		}
		return n, nil
	}
	if tag := y.ShortTag(); !strings.HasPrefix(tag, "!!") || tag == "!!binary" {
		return nil, at.Errorf("YAML tags are not supported; quote a value that starts with !")
	}
	n = &node{at: at, kind: y.Kind, size: 1 + len(y.Value)/16}
	switch y.Kind {
	case yaml.MappingNode:
		err = r.mapping(n, y.Content)
	case yaml.SequenceNode:
		for _, child := range y.Content {
			item, err := r.child(n, child)
			if err != nil {
				return nil, err
			}
			n.items = append(n.items, item)
		}
	default:
		n.text, n.plain, n.null = y.Value, y.Style == 0, y.ShortTag() == "!!null"
	}
	if y.Anchor != "" {
		r.anchors[y] = n
	}
	return n, err
}

// child resolves a node, and adds its size to that of parent.
func (r *resolver) child(parent *node, y *yaml.Node) (*node, error) {
	n, err := r.resolve(y)
	if err != nil {
		return nil, err
	}
	parent.size += n.size
	if parent.size > r.sizeMax {
		return nil, Pos{r.file, y.Line}.Errorf("aliases expand this file too much; use fewer nested aliases")
	}
	return n, nil
}

func (r *resolver) mapping(n *node, pairs []*yaml.Node) error {
	seen := map[string]int{}
	var merged []*node
	for i := 0; i+1 < len(pairs); i += 2 {
		key, err := r.child(n, pairs[i])
		if err != nil {
			return err
		}
		value, err := r.child(n, pairs[i+1])
		switch {
		case err != nil:
			return err
		case key.kind != yaml.ScalarNode:
			return key.at.Errorf("a key must be text; if this is a template, render it first")
		case key.plain && key.text == "<<" && value.kind == yaml.SequenceNode:
			merged = append(merged, value.items...)
		case key.plain && key.text == "<<":
			merged = append(merged, value)
		case seen[key.text] > 0 && key.text == "kind":
			return key.at.Errorf("kind is also on line %d; separate documents with ---", seen[key.text])
		case seen[key.text] > 0:
			return key.at.Errorf("duplicate key %q, also on line %d", key.text, seen[key.text])
		default:
			seen[key.text] = key.at.Line
			n.entries = append(n.entries, entry{key.text, key.at, value})
		}
	}
	for _, source := range merged {
		if source.kind != yaml.MappingNode {
			return source.at.Errorf("<< can only merge mappings")
		}
		for _, e := range source.entries {
			if seen[e.key] == 0 {
				seen[e.key] = e.at.Line
				n.entries = append(n.entries, e)
			}
		}
	}
	return nil
}
