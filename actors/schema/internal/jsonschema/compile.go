package jsonschema

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/url"
	"path"
	"strings"

	library "github.com/santhosh-tekuri/jsonschema/v6"
)

const (
	baseURL = "schema:///"
	rootURL = baseURL + "(root)"
	// subschemasMax limits the objects and booleans of a schema with its references: compile time is quadratic.
	subschemasMax = 10_000
	// loadsMax limits the URLs under which one reference is loaded. A cycle of relative paths yields ever new ones.
	loadsMax = 16
)

var (
	errNoReference       = errors.New("add a reference with that name; URLs and files are never loaded")
	errTooManySubschemas = fmt.Errorf("more than %d subschemas, including those of references", subschemasMax)
)

// compile returns the schema, and the loader with what it found. A document that the library refuses is repaired.
func compile(text string, refs []struct{ Name, Text string }) (*node, *loader, error) {
	l := &loader{refs: refs}
	root, err := l.compile(text)
	if err != nil && l.subschemas <= subschemasMax {
		l = &loader{refs: refs, repairs: true, segments: pathSegments(text, refs)}
		root, err = l.compile(text)
	}
	return root, l, err
}

func (l *loader) compile(text string) (*node, error) {
	// The metaschema of 2020-12 declares the anchor "meta".
	l.loads, l.anchors = make([]int, len(l.refs)), map[string]bool{"meta": true}
	doc, err := l.read(text)
	if err != nil {
		return nil, err
	}
	patterns := &patternCompiler{compiled: map[string]*expression{}}
	defer patterns.finish()
	compiler := library.NewCompiler()
	compiler.DefaultDraft(library.Draft7)
	compiler.UseLoader(l) // the default loader reads files
	compiler.UseRegexpEngine(patterns.compile)
	if err := compiler.AddResource(rootURL, doc); err != nil {
		return nil, err
	}
	return compiler.Compile(rootURL)
}

// loader serves references to the compiler, and counts what they contain.
type loader struct {
	refs       []struct{ Name, Text string }
	loads      []int
	subschemas int
	anchors    map[string]bool
	dynamic    bool // a dynamic reference may have several targets

	repairs  bool
	segments map[string]bool // see pathSegments
	targets  []*url.URL      // of all $refs so far
	unloaded string          // a URL that has no reference
}

// Load returns the reference with the longest name that ends location. The compiler has resolved location against
// the $id of the referring schema, whereas names are as written in $ref.
func (l *loader) Load(location string) (any, error) {
	unescaped, _ := url.PathUnescape(location)
	best, longest := -1, 0
	for i, ref := range l.refs {
		name, _, _ := strings.Cut(ref.Name, "#")
		if name == location {
			best = i
			break
		}
		suffix := path.Clean("/" + name)
		if len(suffix) > longest && (strings.HasSuffix(location, suffix) || strings.HasSuffix(unescaped, suffix)) {
			best, longest = i, len(suffix)
		}
	}
	if best < 0 && l.repairs && (strings.HasPrefix(location, "http://") || strings.HasPrefix(location, "https://")) {
		l.subschemas += 1 + len(l.targets)/10
		if l.subschemas > subschemasMax {
			return nil, errTooManySubschemas
		}
		l.unloaded = cmp.Or(l.unloaded, location)
		return standIn(location, l.targets), nil
	}
	if best < 0 {
		return nil, errNoReference
	}
	l.loads[best]++
	if l.loads[best] > loadsMax {
		return nil, fmt.Errorf("reference %q is used under more than %d paths", l.refs[best].Name, loadsMax)
	}
	return l.read(l.refs[best].Text)
}

func (l *loader) read(text string) (any, error) {
	doc, err := decode([]byte(text), jsontext.AllowDuplicateNames(true))
	if err != nil {
		return nil, err
	}
	if l.repairs {
		repair(doc, l.segments)
	}
	l.scan(doc, false)
	if l.subschemas > subschemasMax {
		return nil, errTooManySubschemas
	}
	return doc, nil
}

// scan counts subschemas and dynamic anchors. It also makes a relative $ref absolute if the $id in scope is a URN,
// because the library would resolve it to the referring schema itself.
func (l *loader) scan(value any, underURN bool) {
	switch value := value.(type) {
	case bool:
		l.subschemas++
	case []any:
		for _, item := range value {
			l.scan(item, underURN)
		}
	case map[string]any:
		if name, ok := value["$dynamicAnchor"].(string); ok {
			l.dynamic = l.dynamic || l.anchors[name]
			l.anchors[name] = true
		}
		if id := cmp.Or(parseURL(value["$id"]), parseURL(value["id"])); id != nil && id.IsAbs() {
			underURN = id.Opaque != ""
		}
		if ref := parseURL(value["$ref"]); underURN && ref != nil && !ref.IsAbs() && ref.Path != "" {
			value["$ref"] = baseURL + ref.String()
		}
		if ref := parseURL(value["$ref"]); ref != nil && ref.Path != "" {
			l.targets = append(l.targets, ref)
		}
		isRoot := l.subschemas == 0
		l.dynamic = l.dynamic || value["$recursiveAnchor"] == true && !isRoot
		l.subschemas++
		for _, member := range value {
			l.scan(member, underURN)
		}
	}
}

func parseURL(value any) (parsed *url.URL) {
	if text, ok := value.(string); ok {
		parsed, _ = url.Parse(text) // the compiler reports invalid ones
	}
	return parsed
}
