package state

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

const referencesMax = 1000 // direct and indirect

// Entry is a schema with everything needed to parse it.
type Entry struct {
	ID         int32
	GUID       [16]byte
	Type       schema.Type
	Text       string
	References []schema.Reference // the transitive closure, dependencies first
	Registered bool               // a version of the subject given to Lookup has it, even a soft-deleted one
	Err        error              // why the references cannot be resolved
}

// Parse parses the schema with its references.
func (e Entry) Parse() (*schema.Schema, error) {
	if e.Err != nil {
		return nil, e.Err
	}
	return schema.Parse(e.Type, e.Text, e.References)
}

// Lookup returns the schema that has the ID or GUID in the subject's context. An alias has the schemas of its target,
// and within one context also those that it had before it became an alias.
func (s *State) Lookup(subject string, id frame.ID) (Entry, bool) {
	subject = Qualify(DefaultContext, subject)
	if target := s.Target(subject); target != subject {
		if entry, found := s.lookup(target, id); entry.Registered || contextOf(target) != contextOf(subject) {
			return entry, found
		}
	}
	return s.lookup(subject, id)
}

func (s *State) lookup(subject string, id frame.ID) (Entry, bool) {
	context, index := contextOf(subject), &treesOf(s).byID
	if id.IsGUID {
		index = &treesOf(s).byGUID
	}
	matches := func(v *Version) bool {
		return v.context == context && (id.IsGUID && v.GUID == id.GUID || !id.IsGUID && v.ID == id.Number)
	}
	for _, from := range []string{subject, ""} {
		pivot := &Version{context: context, ID: id.Number, GUID: id.GUID, Subject: from}
		if v := first(ascend(index, pivot, matches)); v != nil {
			entry := s.entry(v)
			entry.Registered = v.Subject == subject
			return entry, true
		}
	}
	return Entry{}, false
}

// Parse parses a version with its references.
func (s *State) Parse(v *Version) (*schema.Schema, *Error) {
	parsed, err := s.entry(v).Parse()
	if errors.Is(err, schema.ErrTooLarge) {
		return nil, fail(codeTooLarge, "Invalid schema: %v", err)
	}
	if err != nil && v.Type == "" {
		return nil, fail(codeInvalidSchema, `Invalid schema: %v (read as Avro; other formats need "schemaType")`, err)
	}
	if err != nil {
		return nil, fail(codeInvalidSchema, "Invalid schema: %v", err)
	}
	return parsed, nil
}

func (s *State) entry(v *Version) Entry {
	r := s.resolver()
	err := r.visit(v)
	return Entry{
		ID: v.ID, GUID: v.GUID, Type: cmp.Or(v.Type, schema.Avro), Text: v.Text, References: r.closure, Err: err,
	}
}

// ReferencedSubjects returns the subjects that a version references directly or indirectly.
func (s *State) ReferencedSubjects(v *Version) (subjects []string) {
	r := s.resolver()
	_ = r.visit(v) // Parse reports what is missing
	for ref := range r.seen {
		subjects = append(subjects, ref.Subject)
	}
	return sortedSet(subjects)
}

// IgnoredReferences returns the direct and indirect references of a version that have no effect, because an earlier one
// binds their name to another schema.
func (s *State) IgnoredReferences(v *Version) []Reference {
	r := s.resolver()
	_ = r.visit(v) // Parse reports what is missing
	return r.ignored
}

// resolver walks references depth first, each once, so cycles in an adopted log end.
type resolver struct {
	state   *State
	seen    map[Reference]bool
	named   map[string]string // the text that each name is bound to
	closure []schema.Reference
	ignored []Reference
}

func (s *State) resolver() *resolver {
	return &resolver{state: s, seen: map[Reference]bool{}, named: map[string]string{}}
}

func (r *resolver) visit(v *Version) error {
	for _, ref := range v.References {
		ref.Subject = Qualify(contextOf(v.Subject), ref.Subject)
		if r.seen[ref] {
			continue
		}
		r.seen[ref] = true
		if len(r.seen) > referencesMax {
			return fmt.Errorf("%w: more than %d transitive references", schema.ErrTooLarge, referencesMax)
		}
		target, missing := r.state.Version(ref.Subject, ref.Version, true)
		if missing != nil {
			return fmt.Errorf("reference %q: subject %q has no version %d", ref.Name, ref.Subject, ref.Version)
		}
		if err := r.visit(target); err != nil {
			return err
		}
		if text, bound := r.named[ref.Name]; !bound { // as in Confluent's registry, the first binding of a name wins
			r.named[ref.Name] = target.Text
			r.closure = append(r.closure, schema.Reference{Name: ref.Name, Text: target.Text})
		} else if text != target.Text {
			r.ignored = append(r.ignored, ref)
		}
	}
	return nil
}
