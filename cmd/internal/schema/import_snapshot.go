package schema

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

// globalContext holds the settings that all contexts inherit.
const globalContext = ":.__GLOBAL:"

// snapshot is the content of a registry.
type snapshot struct {
	versions map[sr.SubjectVersion]*version
	configs  map[string]config // by scope: a subject, ":.context:", or "" for the default context
	lastIDs  map[string]int    // by context
	aliases  []string          // of its subjects
}

// config holds the fields of /config that are set.
type config map[string]any

type version struct {
	sr.SubjectSchema
	Rules    json.RawMessage `json:"ruleSet"` // hides the typed field, which would drop newer kinds of rules
	Aliases  []string        `json:"aliases"`
	deleted  bool
	previous *version // of the same subject
}

func (v *version) at() sr.SubjectVersion {
	return sr.SubjectVersion{Subject: v.Subject, Version: v.Version}
}

func contextOf(subject string) string { return codec.Qualify(subject, "") }

func scopePath(resource, scope string) string {
	if scope == "" {
		return resource
	}
	return resource + "/" + url.PathEscape(scope)
}

func scopeName(scope string) string { return cmp.Or(scope, "the registry") }

func readSnapshot(ctx context.Context, c *sr.Client, wanted func(subject string) bool) (*snapshot, error) {
	subjects, err := schemas.Subjects(ctx, c, true)
	if err != nil {
		return nil, err
	}
	subjects = slices.DeleteFunc(subjects, func(subject string) bool { return !wanted(subject) })
	histories, err := schemas.ReadEach(ctx, subjects, func(ctx context.Context, subject string) (*version, error) {
		return readHistory(ctx, c, subject)
	})
	s := &snapshot{versions: map[sr.SubjectVersion]*version{}}
	for _, v := range histories {
		for ; v != nil; v = v.previous {
			s.versions[v.at()] = v
		}
	}
	if err == nil {
		err = s.readLastIDs(ctx, c)
	}
	return s, err
}

// readHistory returns the newest version of a subject, which links to the others.
func readHistory(ctx context.Context, c *sr.Client, subject string) (v *version, err error) {
	all, live, err := schemas.Versions(ctx, c, subject)
	if schemas.HasCode(err, sr.ErrSubjectNotFound) {
		return readHidden(ctx, c, subject)
	}
	for _, number := range all {
		at := sr.SubjectVersion{Subject: subject, Version: number}
		v = &version{deleted: !slices.Contains(live, number), previous: v}
		err := c.Do(sr.WithParams(ctx, sr.ShowDeleted), http.MethodGet, schemas.VersionPath(at), nil, v)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", schemas.Label(at), err)
		}
		if v.Subject != "" && v.Subject != subject {
			return readHidden(ctx, c, subject)
		}
		v.Subject, v.Version = subject, number
	}
	return v, err
}

// scopes lists the subjects, their aliases and their contexts.
func (s *snapshot) scopes() []string {
	out := slices.Clone(s.aliases)
	for at := range s.versions {
		out = append(out, at.Subject)
	}
	for _, subject := range out {
		out = append(out, contextOf(subject))
		if contextOf(subject) != "" {
			out = append(out, globalContext)
		}
	}
	return display.Distinct(out)
}

// readConfigs leaves out the scopes that have no settings of their own.
func readConfigs(ctx context.Context, c *sr.Client, scopes []string) (map[string]config, error) {
	list, err := schemas.ReadEach(ctx, scopes, func(ctx context.Context, scope string) (found config, err error) {
		err = c.Do(ctx, http.MethodGet, scopePath("/config", scope), nil, &found)
		if schemas.HasCode(err, sr.ErrSubjectNotFound, sr.ErrSubjectLevelCompatibilityNotConfigured) {
			return nil, nil
		}
		maps.DeleteFunc(found, func(name string, value any) bool {
			return isEmpty(value) || value == false && !slices.Contains(inheritedFlags, name)
		})
		return found, err
	})
	out := map[string]config{}
	for i, found := range list {
		if len(found) > 0 {
			out[scopes[i]] = found
		}
	}
	return out, err
}

// isEmpty reports whether a JSON value is null, "", or objects and arrays that hold nothing else.
func isEmpty(value any) bool {
	switch value := value.(type) {
	case map[string]any:
		return isEmpty(slices.Collect(maps.Values(value)))
	case []any:
		return !slices.ContainsFunc(value, func(item any) bool { return !isEmpty(item) })
	}
	return value == nil || value == ""
}

// parse resolves the references of v within the snapshot.
func (s *snapshot) parse(v *version) (*codec.Schema, error) {
	return codec.Parse(v.Subject, v.Schema, func(at sr.SubjectVersion) (sr.Schema, error) {
		if found := s.versions[at]; found != nil {
			return found.Schema, nil
		}
		return sr.Schema{}, fmt.Errorf("%s is not among the versions to import", schemas.Label(at))
	})
}

// referenced returns the versions in the snapshot that v refers to directly.
func (s *snapshot) referenced(v *version) (out []*version) {
	for _, ref := range v.References {
		at := sr.SubjectVersion{Subject: codec.Qualify(v.Subject, ref.Subject), Version: ref.Version}
		if found := s.versions[at]; found != nil {
			out = append(out, found)
		}
	}
	return out
}

// ordered lists each version after the earlier ones of its subject and after its references.
func (s *snapshot) ordered() (out []*version) {
	seen := map[*version]bool{nil: true}
	var visit func(*version)
	visit = func(v *version) {
		if seen[v] {
			return
		}
		seen[v] = true
		for _, before := range append(s.referenced(v), v.previous) {
			visit(before)
		}
		out = append(out, v)
	}
	for _, v := range slices.SortedFunc(maps.Values(s.versions), func(x, y *version) int {
		return cmp.Or(cmp.Compare(x.Subject, y.Subject), cmp.Compare(x.Version, y.Version))
	}) {
		visit(v)
	}
	return out
}
