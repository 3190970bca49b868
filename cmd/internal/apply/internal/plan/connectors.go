package plan

import (
	"cmp"

	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
)

func (p *planner) connectors() {
	for _, c := range p.want.Connectors {
		p.connector(c)
	}
	prunes := p.Prunes(p.want, manifest.KindConnector)
	for _, name := range sortedKeys(p.have.Connectors) {
		if id := (manifest.ID{Kind: manifest.KindConnector, Name: name}); p.orphan(id, prunes, name) {
			p.pruned[id] = true
			p.add(Change{Step: stepDeleteConnectors, Action: Delete, ID: id, Op: DeleteConnector{}})
		}
	}
}

// TargetState returns the state that a connector was given. One that has failed or is being assigned is meant to run.
func (c Connector) TargetState() string {
	if c.State == manifest.Paused || c.State == manifest.Stopped {
		return c.State
	}
	return manifest.Running
}

func (p *planner) connector(want manifest.Connector) {
	now, exists := p.have.Connectors[want.Name]
	c := Change{Step: stepConnectors, Action: Update, At: want.At}
	c.Kind, c.Name = manifest.KindConnector, want.Name
	op := PutConnector{Declared: want.Config}
	_, c.Fields = p.compare(c.ID, want.Config, now.Config)
	if len(c.Fields) > 0 {
		// A request replaces the whole configuration. A worker that hides a secret takes its placeholder back.
		op.Config = map[string]string{"name": want.Name}
		for key, stored := range now.Config {
			if _, declared := want.Config[key]; declared || p.ignored(c.Kind, key) {
				op.Config[key] = stored.Value
			}
		}
		for key, value := range want.Config {
			if value.Missing == "" {
				op.Config[key] = value.Text
			}
		}
	}
	switch {
	case !exists:
		c.Action, op.State = Create, cmp.Or(want.State, manifest.Running)
		c.Fields = append(c.Fields, Field{Field: "state", New: new(op.State)})
	case want.State != "" && want.State != now.TargetState():
		op.State, op.StateFirst = want.State, want.State != manifest.Running
		c.Fields = append(c.Fields, Field{"state", &now.State, &want.State})
	}
	c.Op = op
	if len(c.Fields) > 0 {
		p.add(c)
	} else if now.State == "failed" {
		p.warn(want.At, "connector %s is as declared, but has failed; 'troupe why %[1]s' shows the cause", want.Name)
	}
}
