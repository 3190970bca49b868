package state

import (
	"iter"
	"math"
	"slices"
	"strings"
)

func first(versions iter.Seq[*Version]) *Version {
	for v := range versions {
		return v
	}
	return nil
}

func (s *State) get(subject string, version int32) *Version {
	v, _ := treesOf(s).bySubject.Get(&Version{Subject: subject, Version: version})
	return v
}

// newestFirst yields the versions of a subject; soft-deleted ones only if deleted is set.
func (s *State) newestFirst(subject string, deleted bool) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		treesOf(s).bySubject.Descend(&Version{Subject: subject, Version: math.MaxInt32}, func(v *Version) bool {
			return v.Subject == subject && (v.Deleted && !deleted || yield(v))
		})
	}
}

func (s *State) versions(subject string, deleted bool) []*Version {
	versions := slices.Collect(s.newestFirst(subject, deleted))
	slices.Reverse(versions)
	return versions
}

// Versions returns the versions of a subject, oldest first; soft-deleted ones only if deleted is set.
func (s *State) Versions(subject string, deleted bool) ([]*Version, *Error) {
	if versions := s.versions(subject, deleted); len(versions) > 0 {
		return versions, nil
	}
	return nil, noSubject(subject)
}

// Version returns a version by its number or Latest; a soft-deleted one only if deleted is set.
func (s *State) Version(subject string, version int32, deleted bool) (*Version, *Error) {
	latest := first(s.newestFirst(subject, deleted))
	if latest == nil {
		return nil, noSubject(subject)
	}
	if version == Latest {
		return latest, nil
	}
	if v := s.get(subject, version); v != nil && (deleted || !v.Deleted) {
		return v, nil
	}
	return nil, fail(codeNoVersion, "Version %d not found.", version)
}

// WithPrefix yields all versions, in order, of the subjects that have the prefix and are in its context.
// The context ":*:" matches every context.
//
//go:noinline
func (s *State) WithPrefix(prefix string) iter.Seq[*Version] {
	start := prefix
	if strings.HasPrefix(prefix, anyContext) {
		start = ""
	}
	return func(yield func(*Version) bool) {
		treesOf(s).bySubject.Ascend(&Version{Subject: start}, func(v *Version) bool {
			return strings.HasPrefix(v.Subject, start) && (!hasPrefix(v.Subject, prefix) || yield(v))
		})
	}
}

const anyContext = ":*:"

func hasPrefix(subject, prefix string) bool {
	context, name := SplitSubject(subject)
	if namePrefix, ok := strings.CutPrefix(prefix, anyContext); ok {
		return strings.HasPrefix(name, namePrefix)
	}
	return context == contextOf(prefix) && strings.HasPrefix(subject, prefix)
}

// inScope yields all versions of a subject, of a context or of GlobalScope.
func (s *State) inScope(scope string) iter.Seq[*Version] {
	if scope == GlobalScope {
		return s.WithPrefix(anyContext)
	}
	if _, name := SplitSubject(scope); name == "" {
		return s.WithPrefix(scope)
	}
	return s.newestFirst(scope, true)
}

// WithID yields all versions that have the ID in the context, ordered by subject.
//
//go:noinline
func (s *State) WithID(context string, id int32) iter.Seq[*Version] {
	return ascend(&treesOf(s).byID, &Version{context: context, ID: id}, func(v *Version) bool {
		return v.ID == id && v.context == context
	})
}

// WithGUID yields all versions that have the GUID, ordered by context and subject.
//
//go:noinline
func (s *State) WithGUID(guid [16]byte) iter.Seq[*Version] {
	return ascend(&treesOf(s).byGUID, &Version{GUID: guid}, func(v *Version) bool { return v.GUID == guid })
}

// Locate returns a version of the subject that has the ID, or nil. A subject of the default context is also sought
// in the other contexts, for consumers that know nothing of contexts.
func (s *State) Locate(subject string, id int32) *Version {
	pivot := &Version{context: contextOf(subject), ID: id, Subject: subject}
	own := first(ascend(&treesOf(s).byID, pivot, func(v *Version) bool { return v.ID == id && v.Subject == subject }))
	if own != nil {
		return own
	}
	for v := range ascend(&treesOf(s).byID, &Version{ID: id}, func(v *Version) bool { return v.ID == id }) {
		if _, name := SplitSubject(v.Subject); name == subject {
			return v
		}
	}
	return nil
}

// Referrers yields all versions that reference the target directly.
//
//go:noinline
func (s *State) Referrers(target *Version) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		treesOf(s).links.Ascend(link{target.Subject, target.Version, &Version{}}, func(l link) bool {
			return l.subject == target.Subject && l.version == target.Version && yield(l.from)
		})
	}
}

// Contexts returns the names of the contexts, sorted.
func (s *State) Contexts() []string {
	contexts := append(treesOf(s).contexts.Keys(), DefaultContext)
	for _, context := range treesOf(s).lastID.Keys() { // not every registry writes CONTEXT records
		if context != everyContext && first(s.inScope(Qualify(context, ""))) != nil {
			contexts = append(contexts, context)
		}
	}
	return sortedSet(contexts)
}
