package schemaregistry

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

type modeBody struct {
	Mode string `json:"mode"`
}

// inherits reports whether a scope without settings of its own responds with those in effect.
func (r *request) inherits() bool {
	return r.query.is("defaultToGlobal") || r.http.PathValue("subject") == ""
}

func getConfig(r *request) any { return orError(r.state.Config(r.subject, r.inherits())) }

func setConfig(r *request) any {
	var config state.Config
	var level string // under the name that GET uses
	_, err := r.decodeBody(fields{
		"compatibility": &config.Level, "compatibilityLevel": &level, "compatibilityPolicy": &config.Policy,
		"normalize": &config.Normalize,
	})
	if err != nil {
		return err
	}
	if config.Level = cmp.Or(config.Level, level); level != "" && level != config.Level {
		return fail(http.StatusUnprocessableEntity, `The fields "compatibility" and "compatibilityLevel" differ`)
	}
	result := r.write(state.Command{Config: config})
	return orError(struct {
		Level     string `json:"compatibility,omitzero"`
		Policy    string `json:"compatibilityPolicy,omitzero"`
		Normalize *bool  `json:"normalize,omitzero"`
	}{result.Config.Level, result.Config.Policy, result.Config.Normalize}, result.Error)
}

func deleteConfig(r *request) any {
	result := r.write(state.Command{})
	return orError(result.Config, result.Error)
}

func getMode(r *request) any {
	mode, err := r.state.Mode(r.subject, r.inherits())
	return orError(modeBody{mode}, err)
}

func setMode(r *request) any {
	c := state.Command{Force: r.query.is("force")}
	if _, err := r.decodeBody(fields{"mode": &c.Mode}); err != nil {
		return err
	}
	// An import chooses IDs, which all subjects of the context share.
	if c.Mode = strings.ToUpper(c.Mode); c.Mode == "IMPORT" {
		if err := r.authorize(protocol.ACLAlterConfigs, ""); err != nil {
			return err
		}
	}
	result := r.write(c)
	return orError(modeBody{result.Mode}, result.Error)
}

func deleteMode(r *request) any {
	result := r.write(state.Command{})
	return orError(modeBody{result.Mode}, result.Error)
}
