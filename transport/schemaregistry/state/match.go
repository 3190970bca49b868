package state

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/schema"
)

// candidate validates the command's content, short of parsing it, and pins references to "latest".
// References may lead to soft-deleted versions only if deleted is set.
func (s *State) candidate(c Command, deleted bool) (*Version, *Error) {
	v := &Version{Subject: c.Subject, Content: c.Content, context: contextOf(c.Subject)}
	v.unify()
	switch {
	case strings.TrimSpace(v.Text) == "":
		return nil, fail(codeInvalidSchema, `Invalid schema: the field "schema" is missing or empty`)
	case len(v.References) > referencesMax:
		return nil, fail(codeTooLarge, "Invalid schema: more than %d references", referencesMax)
	}
	v.References = slices.Clone(v.References)
	for i, ref := range v.References {
		target, err := s.Version(Qualify(v.context, ref.Subject), ref.Version, deleted && ref.Version != Latest)
		switch {
		case err != nil:
			return nil, fail(codeInvalidSchema, "Invalid schema: reference %q: subject %q has no version %d",
				ref.Name, ref.Subject, ref.Version)
		case target.Type != v.Type:
			return nil, fail(codeInvalidSchema, "Invalid schema: reference %q has another schema type", ref.Name)
		}
		v.References[i].Version = target.Version
	}
	return v, nil
}

func (s *State) normalizes(c Command) bool {
	configured := s.config(c.Subject).Normalize
	return c.Normalize || configured != nil && *configured
}

// Find returns the version of the command's subject that has its schema, however spelled. A command without metadata
// or rules matches any. One with them also matches what the configured defaults and overrides made of them.
func (s *State) Find(c Command, deleted bool) (*Version, *Error) {
	v, err := s.find(c, deleted)
	if err != nil && err.Code == codeNoSchema && s.config(c.Subject).completes() {
		c.Content = s.complete(c.Subject, c.Content)
		return s.find(c, deleted)
	}
	return v, err
}

// find prefers equal text, which needs no parsing.
func (s *State) find(c Command, deleted bool) (*Version, *Error) {
	if first(s.newestFirst(c.Subject, deleted)) == nil {
		return nil, noSubject(c.Subject)
	}
	wanted, err := s.candidate(c, true)
	if err != nil {
		return nil, err
	}
	var similar, referring []*Version
	references, ignored := wanted.sortedReferences(), s.IgnoredReferences(wanted)
	for v := range s.newestFirst(c.Subject, deleted) {
		switch same := slices.Equal(v.sortedReferences(), references); {
		case v.Type != wanted.Type, c.Version > 0 && c.Version != v.Version, !wanted.Metadata.matches(v),
			!rulesMatch(wanted.RuleSet, v.RuleSet):
		case same && len(ignored) > 0 && !s.normalizes(c) && !slices.Equal(s.IgnoredReferences(v), ignored):
			// Their order decides which of two conflicting references counts.
		case same && v.Text == wanted.Text:
			return v, nil
		case same:
			similar = append(similar, v)
		case len(references) == 0:
			referring = append(referring, v)
		}
	}
	parsed, err := s.Parse(wanted)
	if err != nil {
		return nil, err
	}
	canonical := parsed.Canonical()
	if i := slices.IndexFunc(similar, func(v *Version) bool { return v.Text == canonical }); i >= 0 {
		return similar[i], nil
	}
	identity, normalize := parsed.Identity(), s.normalizes(c)
	for _, v := range similar {
		old, err := s.Parse(v)
		if err == nil && (old.Identity() == identity || normalize && old.Normalized() == parsed.Normalized()) {
			return v, nil
		}
	}
	for _, v := range referring { // Source: ParsedSchema.canLookup
		if old, err := s.Parse(v); err == nil && inlined(old, parsed.Type()) == identity {
			return v, nil
		}
	}
	return nil, fail(codeNoSchema, "Schema not found")
}

// inlined returns the identity that a schema has when it is sent without references, as generated Avro classes send it.
func inlined(parsed *schema.Schema, t schema.Type) string {
	if alone, err := schema.Parse(t, parsed.Resolved(), nil); err == nil {
		return alone.Identity()
	}
	return ""
}

func compareNames(a, b Reference) int { return strings.Compare(a.Name, b.Name) }

func (v *Version) sortedReferences() []Reference {
	references := slices.SortedStableFunc(slices.Values(v.References), compareNames)
	for i := range references {
		references[i].Subject = Qualify(v.context, references[i].Subject)
	}
	return slices.Compact(references)
}
