package schema

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/sr"
)

// placeholder is the subject that holds a reserved ID for a moment.
const placeholder = "troupe-import-reserved-id"

// readLastIDs notes the highest ID that each of the snapshot's contexts has used. A registry that does not report it
// has used at least those of the snapshot.
func (s *snapshot) readLastIDs(ctx context.Context, c *sr.Client) error {
	s.lastIDs = map[string]int{}
	newest := map[string]*version{}
	for _, v := range s.ordered() {
		if context := contextOf(v.Subject); newest[context] == nil || v.ID > newest[context].ID {
			newest[context] = v
		}
	}
	for context, v := range newest {
		var found struct {
			MaxID int `json:"maxId"`
		}
		query := sr.WithParams(ctx, sr.RawParams(url.Values{"fetchMaxId": {"true"}, "subject": {v.Subject}}))
		err := c.Do(query, http.MethodGet, "/schemas/ids/"+strconv.Itoa(v.ID), nil, &found)
		if err != nil && !isUnsupported(err) {
			return fmt.Errorf("reading the highest ID: %w", err)
		}
		s.lastIDs[context] = max(v.ID, found.MaxID)
	}
	return nil
}

// planReservations finds the contexts in which the source has used a higher ID than the target will have seen: for a
// version that is deleted permanently or not copied. Records may have that ID, so the target must not assign it.
func (p *importPlan) planReservations() {
	p.reserved = maps.Clone(p.source.lastIDs)
	maps.DeleteFunc(p.reserved, func(context string, id int) bool {
		return id <= p.target.lastIDs[context] || slices.ContainsFunc(p.copies, func(v *version) bool {
			return contextOf(v.Subject) == context && v.ID == id
		})
	})
}

// reserve imports a schema with each reserved ID, and deletes it permanently.
func (p *importPlan) reserve(ctx context.Context, c *sr.Client) error {
	for _, context := range slices.Sorted(maps.Keys(p.reserved)) {
		id, subject := p.reserved[context], context+placeholder
		text := fmt.Sprintf(`{"type":"fixed","name":"Reserved%d","size":1}`, id)
		_, err := c.RegisterSchema(ctx, subject, sr.Schema{Schema: text}, id, 1)
		for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
			if err == nil {
				_, err = c.DeleteSubject(ctx, subject, how)
			}
		}
		if err != nil {
			return fmt.Errorf("reserving the IDs up to %d with the subject %s: %w", id, subject, err)
		}
	}
	return nil
}
