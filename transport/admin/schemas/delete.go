package schemas

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Deletion deletes a subject or one version: set Permanent, then call Plan and Apply.
type Deletion struct {
	Subject   string `json:"subject"`
	Versions  []int  `json:"versions"`
	Permanent bool   `json:"permanent"`
	DryRun    bool   `json:"dry_run"`

	whole bool // the subject, not one version
	live  bool // a version is not soft-deleted yet
}

// Plan finds the versions to delete. The version may be Latest or AllVersions. Errors refer to them as target.
func (d *Deletion) Plan(ctx context.Context, c *sr.Client, at sr.SubjectVersion, target string) error {
	all, live, err := Versions(ctx, c, at.Subject)
	if err != nil {
		return err
	}
	if len(all) > 0 {
		if err := checkNoAlias(ctx, c, sr.SubjectVersion{Subject: at.Subject, Version: all[0]}); err != nil {
			return err
		}
	}
	if at.Version == Latest && len(live) > 0 {
		at.Version = slices.Max(live)
	}
	d.Subject, d.whole = at.Subject, at.Version == AllVersions
	for _, version := range all {
		isLive := slices.Contains(live, version)
		if !d.whole && version != at.Version || !isLive && !d.Permanent {
			continue
		}
		d.Versions, d.live = append(d.Versions, version), d.live || isLive
		if isLive {
			if err := checkUnreferenced(ctx, c, sr.SubjectVersion{Subject: at.Subject, Version: version}); err != nil {
				return err
			}
		}
	}
	if len(d.Versions) == 0 {
		return &problem.Error{What: target + " does not exist or is soft-deleted", Kind: problem.NotFound,
			Next: "troupe schema list --deleted; --permanent removes soft-deleted versions"}
	}
	return nil
}

// checkNoAlias keeps a plan from naming one subject and deleting another.
func checkNoAlias(ctx context.Context, c *sr.Client, at sr.SubjectVersion) error {
	found, err := c.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), at.Subject, at.Version)
	// The registry's URL may select a context, which the response then names.
	if err != nil || found.Subject == "" ||
		codec.Qualify(found.Subject, at.Subject) == found.Subject || at.Subject == ":.:"+found.Subject {
		return err
	}
	return &problem.Error{What: "cannot delete " + at.Subject, Why: "it is an alias of " + found.Subject,
		Next: "name that subject to delete its versions, or remove the alias from the subject's configuration"}
}

func checkUnreferenced(ctx context.Context, c *sr.Client, at sr.SubjectVersion) error {
	var ids []int
	if err := c.Do(ctx, http.MethodGet, VersionPath(at)+"/referencedby", nil, &ids); err != nil || len(ids) == 0 {
		return err
	}
	return &problem.Error{What: "cannot delete " + Label(at), Why: "it is referenced by schema id " + Numbers(ids),
		Next: "delete the schemas that refer to it first"}
}

// Summary describes the plan in a phrase.
func (d *Deletion) Summary() string {
	what := fmt.Sprintf("%s of %s (%s)", display.Count(len(d.Versions), "version"), d.Subject, Numbers(d.Versions))
	if d.Permanent {
		return "permanently delete " + what + ", which can make existing records unreadable"
	}
	return "soft-delete " + what
}

// Apply soft-deletes first, which a permanent delete requires.
func (d *Deletion) Apply(ctx context.Context, c *sr.Client) error {
	remove := func(how sr.DeleteHow) error {
		if !d.whole {
			return c.DeleteSchema(ctx, d.Subject, d.Versions[0], how)
		}
		deleted, err := c.DeleteSubject(ctx, d.Subject, how)
		unplanned := slices.DeleteFunc(deleted, func(version int) bool { return slices.Contains(d.Versions, version) })
		if how == sr.SoftDelete && d.Permanent && len(unplanned) > 0 {
			return fmt.Errorf("version %s is new, so %s was only soft-deleted", Numbers(unplanned), d.Subject)
		}
		d.Versions = append(d.Versions, unplanned...)
		return err
	}
	if d.live {
		if err := remove(sr.SoftDelete); err != nil || !d.Permanent {
			return err
		}
	}
	return remove(sr.HardDelete)
}
