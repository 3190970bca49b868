package schema

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

const modeImport = "IMPORT"

// mode is the body of /mode. It is empty for a scope that inherits its mode.
type mode struct {
	Mode string `json:"mode"`
}

// apply writes in IMPORT mode, and restores the modes even after a failure or an interrupt. Whole contexts change mode,
// because a registration under any subject could take an id that the import needs.
func (p *importPlan) apply(ctx context.Context, a *shell.App, c *sr.Client) (err error) {
	scopes := p.changedScopes()
	modes, err := schemas.ReadEach(ctx, scopes, func(ctx context.Context, scope string) (m mode, err error) {
		err = c.Do(ctx, http.MethodGet, scopePath("/mode", scope), nil, &m)
		if schemas.HasCode(err, sr.ErrSubjectNotFound, sr.ErrSubjectLevelModeNotConfigured) {
			err = nil
		}
		return m, err
	})
	if err != nil {
		return err
	}
	steady := context.WithoutCancel(ctx) // an abandoned request could take effect after the restore
	for i, scope := range scopes {
		if modes[i].Mode == modeImport {
			a.Say("warning: %s was in IMPORT mode before, and stays in it", scopeName(scope))
			continue
		}
		if modes[i].Mode == "" && scope != contextOf(scope) {
			continue
		}
		err = setMode(steady, c, scope, mode{modeImport})
		if refused, ok := errors.AsType[*sr.ResponseError](err); !ok || refused.StatusCode >= 500 {
			defer func() { err = errors.Join(shell.RegistryProblem(err), restoreMode(steady, c, scope, modes[i])) }()
		}
		if err != nil {
			return fmt.Errorf("setting IMPORT mode on %s: %w", scopeName(scope), err)
		}
	}
	if err := p.write(ctx, c); err != nil {
		return err
	}
	return p.reserve(steady, c)
}

// changedScopes lists the subjects that the plan writes to, and their contexts.
func (p *importPlan) changedScopes() []string {
	scopes := slices.AppendSeq(slices.Collect(maps.Keys(p.configs)), maps.Keys(p.reserved))
	for _, v := range slices.Concat(p.copies, p.deletes) {
		scopes = append(scopes, v.Subject)
	}
	for _, scope := range scopes {
		scopes = append(scopes, contextOf(scope))
	}
	return slices.DeleteFunc(display.Distinct(scopes), func(scope string) bool { return scope == globalContext })
}

// setMode forces the change: otherwise Confluent's registry refuses IMPORT if it has subjects, and purges soft-deleted
// ones.
func setMode(ctx context.Context, c *sr.Client, scope string, m mode) error {
	if m.Mode == "" {
		return c.Do(ctx, http.MethodDelete, scopePath("/mode", scope), nil, nil)
	}
	return c.Do(sr.WithParams(ctx, sr.Force), http.MethodPut, scopePath("/mode", scope), m, nil)
}

func restoreMode(ctx context.Context, c *sr.Client, scope string, m mode) error {
	err := setMode(ctx, c, scope, m)
	if err == nil {
		return nil
	}
	request := fmt.Sprintf(`PUT %s with {"mode":%q}`, scopePath("/mode", scope), m.Mode)
	if m.Mode == "" {
		request = "DELETE " + scopePath("/mode", scope)
	}
	return &problem.Error{
		What: scopeName(scope) + " may still be in IMPORT mode", Why: err.Error(), Next: "send " + request,
	}
}

// write sets the configs last, because deleting a subject's last version removes its config.
func (p *importPlan) write(ctx context.Context, c *sr.Client) error {
	for _, v := range p.deletes {
		if p.target.versions[v.at()] != nil {
			if err := p.softDelete(ctx, c, v, true); err != nil {
				return err
			}
		}
	}
	for _, v := range p.copies {
		body := struct {
			sr.Schema
			ID      int             `json:"id"` // package sr would omit id 0
			Version int             `json:"version"`
			Rules   json.RawMessage `json:"ruleSet,omitzero"` // part of the GUID even if empty
		}{v.Schema, v.ID, v.Version, v.Rules}
		if err := c.Do(ctx, http.MethodPost, scopePath("/subjects", v.Subject)+"/versions", body, nil); err != nil {
			return fmt.Errorf("copying %s: %w", schemas.Label(v.at()), err)
		}
		if err := p.softDelete(ctx, c, v, true); err != nil {
			return err
		}
	}
	for _, v := range p.deletes {
		if err := p.softDelete(ctx, c, v, false); err != nil {
			return err
		}
	}
	for _, scope := range slices.Sorted(maps.Keys(p.configs)) {
		if err := c.Do(ctx, http.MethodPut, scopePath("/config", scope), p.configs[scope], nil); err != nil {
			return fmt.Errorf("configuring %s: %w", scopeName(scope), err)
		}
	}
	return nil
}

// softDelete deletes a version if this is its turn: early, or after all copies.
func (p *importPlan) softDelete(ctx context.Context, c *sr.Client, v *version, early bool) error {
	if p.early[v] != early {
		return nil
	}
	if err := c.DeleteSchema(ctx, v.Subject, v.Version, sr.SoftDelete); err != nil {
		return fmt.Errorf("soft-deleting %s: %w", schemas.Label(v.at()), err)
	}
	return nil
}
