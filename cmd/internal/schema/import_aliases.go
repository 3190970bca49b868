package schema

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

// listSchemas reads GET /schemas until a page has nothing new. Unlike the routes of a subject, it follows no alias.
func listSchemas(ctx context.Context, c *sr.Client, query url.Values) (all []*version, err error) {
	for seen := map[sr.SubjectVersion]bool{}; ; {
		var page []*version
		before := len(all)
		paged := sr.WithParams(ctx, sr.RawParams(query), sr.Offset(before))
		if err := c.Do(paged, http.MethodGet, "/schemas", nil, &page); err != nil {
			return nil, err
		}
		for _, v := range page {
			if v != nil && !seen[v.at()] {
				all, seen[v.at()] = append(all, v), true
			}
		}
		if len(all) == before {
			return all, nil
		}
	}
}

// isUnsupported reports the response of a registry that lacks a route or a parameter.
func isUnsupported(err error) bool {
	refused, ok := errors.AsType[*sr.ResponseError](err)
	return ok && slices.Contains(
		[]int{http.StatusBadRequest, http.StatusNotFound, http.StatusMethodNotAllowed}, refused.StatusCode)
}

// readAliases returns the aliases of the snapshot's subjects. No route lists an alias whose target has no versions.
func (s *snapshot) readAliases(ctx context.Context, c *sr.Client) (aliases []string, err error) {
	latest, err := listSchemas(ctx, c, url.Values{
		"aliases": {"true"}, "latestOnly": {"true"}, "deleted": {"true"}, "subjectPrefix": {":*:"},
	})
	if isUnsupported(err) {
		return nil, nil // a registry without aliases
	}
	for _, v := range latest {
		if s.versions[v.at()] != nil {
			aliases = append(aliases, v.Aliases...)
		}
	}
	return aliases, err
}

// readHidden is readHistory for a subject that became an alias. Records may still have the IDs of its versions.
func readHidden(ctx context.Context, c *sr.Client, subject string) (newest *version, _ error) {
	all, err := listSchemas(ctx, c, url.Values{"subjectPrefix": {subject}, "deleted": {"true"}})
	if err != nil {
		return nil, err
	}
	live, err := listSchemas(ctx, c, url.Values{"subjectPrefix": {subject}})
	slices.SortFunc(all, func(a, b *version) int { return a.Version - b.Version })
	for _, v := range all {
		if v.Subject == subject {
			v.deleted = !slices.ContainsFunc(live, func(other *version) bool { return other.at() == v.at() })
			v.previous, newest = newest, v
		}
	}
	if err == nil && newest == nil {
		err = fmt.Errorf("subject %s is listed, but its versions cannot be read", subject)
	}
	return newest, err
}

// checkAliases finds the writes that an alias at the target would send to another subject.
func (p *importPlan) checkAliases() {
	for _, v := range slices.Concat(p.copies, p.deletes) {
		if alias, ok := p.target.configs[v.Subject]["alias"]; ok {
			p.conflict("%s cannot be written: at the target, its subject is an alias of %v",
				schemas.Label(v.at()), alias)
		}
	}
}
