package live

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

// errPending is the error of a reference to a declared version that is not registered yet.
var errPending = errors.New("a schema that it refers to is not registered")

func (c *Cluster) readSubjects(ctx context.Context, q Query, s *plan.State) (err error) {
	s.Subjects, c.versions = map[string]plan.Subject{}, map[string][]int{}
	names := []string{sr.GlobalSubject}
	pruned := q.All[manifest.KindSchema]
	if pruned { // also those out of scope, which may refer to one in it
		listed, err := schemas.Subjects(ctx, c.Registry, false)
		if err != nil {
			return shell.RegistryProblem(err)
		}
		names = append(names, listed...)
	}
	for _, declared := range q.Want.Schemas {
		names = append(names, declared.Subject)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	subjects, err := schemas.ReadEach(ctx, names, func(ctx context.Context, name string) (plan.Subject, error) {
		subject, err := c.readSubject(ctx, name, pruned)
		id := manifest.Schema{Subject: name}.ID()
		if name == sr.GlobalSubject && denied(err) && !q.Needs(manifest.KindRegistry) {
			return subject, nil
		}
		return subject, about(q.Want.Declared[id], id, err)
	})
	if err != nil {
		return err
	}
	for i, name := range names {
		s.Subjects[name] = subjects[i]
	}
	for _, declared := range q.Want.Schemas {
		s.Subjects[declared.Subject], err = c.findVersions(ctx, declared, s.Subjects[declared.Subject])
		if err != nil {
			return err
		}
	}
	return nil
}

// findVersions adds to a subject which of the declared versions it has.
func (c *Cluster) findVersions(ctx context.Context, declared manifest.Schema, s plan.Subject,
) (_ plan.Subject, err error) {
	s.Found = make([]int, len(declared.Versions))
	c.versions[declared.Subject] = s.Found
	if s.Latest == 0 {
		return s, nil
	}
	for i, v := range declared.Versions {
		s.Found[i], err = c.lookUp(ctx, declared.Subject, v)
		if err != nil {
			return s, about(v.At, declared.ID(), shell.RegistryProblem(err))
		}
	}
	if slices.Contains(s.Found, 0) {
		var latest sr.SubjectSchema
		latest, err = c.Registry.SchemaByVersion(ctx, declared.Subject, s.Latest)
		s.Text = plan.SchemaText(latest.Schema.Schema, latest.References)
	}
	return s, shell.RegistryProblem(err)
}

func (c *Cluster) readSubject(ctx context.Context, name string, withUses bool) (s plan.Subject, _ error) {
	level := c.Registry.Compatibility(ctx, name)[0]
	if level.Err == nil {
		s.Compatibility = level.Level.String()
	} else if !schemas.HasCode(level.Err, sr.ErrSubjectLevelCompatibilityNotConfigured, sr.ErrSubjectNotFound) {
		return s, shell.RegistryProblem(level.Err)
	}
	if name == sr.GlobalSubject {
		return s, nil
	}
	versions, err := c.Registry.SubjectVersions(ctx, name)
	if schemas.HasCode(err, sr.ErrSubjectNotFound) || err == nil && len(versions) == 0 {
		return s, nil
	} else if err != nil {
		return s, shell.RegistryProblem(err)
	}
	s.Latest = slices.Max(versions)
	if !withUses {
		return s, nil
	}
	for _, version := range slices.Sorted(slices.Values(versions)) {
		found, err := c.Registry.SchemaByVersion(ctx, name, version)
		if err != nil {
			return s, shell.RegistryProblem(err)
		}
		v := manifest.VersionDocument{Version: version, Type: found.Type.String(), Schema: found.Schema.Schema}
		for _, r := range found.References {
			s.Uses = append(s.Uses, codec.Qualify(name, r.Subject))
			v.References = append(v.References, manifest.ReferenceDocument(r))
		}
		s.Versions = append(s.Versions, v)
		s.HasContract = s.HasContract || found.SchemaMetadata != nil || found.SchemaRuleSet != nil
	}
	return s, nil
}

// resolve returns a version with the registry's numbers in its references. A declared version that is not registered
// gets a negative number, -1 for its subject's first, and the error errPending.
func (c *Cluster) resolve(ctx context.Context, subject string, v manifest.Version) (s sr.Schema, pending error) {
	s.Schema = v.Text
	if err := s.Type.UnmarshalText([]byte(v.Type)); err != nil {
		return s, err
	}
	for _, r := range v.References {
		target, version := codec.Qualify(subject, r.Subject), r.Version
		if r.Index >= 0 {
			if version = c.versions[target][r.Index]; version == 0 {
				version, pending = -1-r.Index, errPending
			}
		} else if version == 0 {
			latest, err := c.Registry.SchemaByVersion(ctx, target, schemas.Latest)
			if err != nil {
				return s, about(r.At, "the reference to "+r.Subject, shell.RegistryProblem(err))
			}
			version = latest.Version
		}
		s.References = append(s.References, sr.SchemaReference{Name: r.Name, Subject: r.Subject, Version: version})
	}
	return s, pending
}

// lookUp returns the number of a version, or 0. The registry decides which spellings are the same schema.
func (c *Cluster) lookUp(ctx context.Context, subject string, v manifest.Version) (int, error) {
	s, err := c.resolve(ctx, subject, v)
	if errors.Is(err, errPending) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	for _, ctx := range []context.Context{ctx, sr.WithParams(ctx, sr.Normalize)} {
		found, err := c.Registry.LookupSchema(ctx, subject, s)
		if !schemas.HasCode(err, sr.ErrSchemaNotFound, sr.ErrSubjectNotFound) {
			return found.Version, err
		}
	}
	return 0, nil
}

func (c *Cluster) alterSubject(ctx context.Context, change plan.Change) (err error) {
	switch op := change.Op.(type) {
	case plan.SetCompatibility:
		err = c.setLevel(ctx, change.Name, op.Level)
	case plan.Register:
		err = c.register(ctx, op)
	case plan.DeleteSubject:
		_, err = c.Registry.DeleteSubject(ctx, change.Name, sr.SoftDelete)
	}
	return shell.RegistryProblem(err)
}

// setLevel sets the compatibility level of a subject. An empty one removes it.
func (c *Cluster) setLevel(ctx context.Context, subject, level string) error {
	if level == "" {
		return c.Registry.ResetCompatibility(ctx, subject)[0].Err
	}
	var set sr.SetCompatibility
	if err := set.Level.UnmarshalText([]byte(level)); err != nil {
		return err
	}
	return c.Registry.SetCompatibility(ctx, set, subject)[0].Err
}

func (c *Cluster) register(ctx context.Context, op plan.Register) (err error) {
	subject := op.Schema.Subject
	if op.History {
		if err := c.setLevel(ctx, subject, "NONE"); err != nil {
			return err
		}
		defer func() {
			if failed := c.setLevel(context.WithoutCancel(ctx), subject, op.Level); failed != nil {
				err = errors.Join(err, fmt.Errorf("its compatibility level remains NONE: %w", failed))
			}
		}()
	}
	for _, i := range op.Versions {
		v := op.Schema.Versions[i]
		s, err := c.resolve(ctx, subject, v)
		if err == nil {
			_, err = c.Registry.RegisterSchema(ctx, subject, s, -1, -1)
		}
		if err == nil {
			c.versions[subject][i], err = c.lookUp(ctx, subject, v)
		}
		if err != nil {
			return about(v.At, op.Schema.ID(), shell.RegistryProblem(err))
		}
	}
	return nil
}
