package schemaregistry

import (
	"cmp"
	"encoding/json/jsontext"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

// The compatibility level has one name in PUT requests and their responses, and another elsewhere.
const levelInRequest, levelInConfig = "compatibility", "compatibilityLevel"

type modeBody struct {
	Mode string `json:"mode"`
}

// inherits reports whether a scope without settings of its own responds with those in effect.
func (r *request) inherits() bool {
	return r.query.is("defaultToGlobal") || r.http.PathValue("subject") == ""
}

// configBody warns of the settings that have no effect.
func (r *request) configBody(config state.Config) map[string]jsontext.Value {
	for _, name := range config.Unhonoured() {
		r.warn("the setting %.100s is stored but has no effect", name)
	}
	return config.Fields()
}

func getConfig(r *request) any {
	config, err := r.state.Config(r.subject, r.inherits())
	return orError(r.configBody(config), err)
}

func setConfig(r *request) any {
	c, err := r.decodeConfig()
	if err != nil {
		return err
	}
	// Validation on produce follows an alias, and its errors describe the target's schemas.
	if context, _ := state.SplitSubject(r.subject); c.Config.Alias != "" {
		if err := r.authorize(protocol.ACLRead, state.Qualify(context, c.Config.Alias)); err != nil {
			return err
		}
	}
	result := r.write(c)
	body := r.configBody(result.Config)
	if level := body[levelInConfig]; level != nil {
		body[levelInRequest] = level
		delete(body, levelInConfig)
	}
	return orError(body, result.Error)
}

// decodeConfig decodes an update. A null removes a setting, and so does an empty alias, group, metadata or rule set.
func (r *request) decodeConfig() (c state.Command, err *state.Error) {
	var level string
	var alias, group, aliasForDeks *string
	var validateRules *bool
	var defaultMetadata, overrideMetadata, defaultRules, overrideRules jsontext.Value
	config := &c.Config
	c.Unset, err = r.decodeBody(fields{
		levelInRequest: &config.Level, levelInConfig: &level, "compatibilityPolicy": &config.Policy,
		"normalize": &config.Normalize, "alias": &alias, "compatibilityGroup": &group,
		"validateFields": &config.ValidateFields, "validateNewSchemas": &config.ValidateNewSchemas,
		"defaultMetadata": &defaultMetadata, "overrideMetadata": &overrideMetadata,
		"defaultRuleSet": &defaultRules, "overrideRuleSet": &overrideRules,
		"aliasForDeks": &aliasForDeks, "validateRules": &validateRules,
	})
	config.Level = cmp.Or(config.Level, level)
	if err == nil && level != "" && level != config.Level {
		err = fail(http.StatusUnprocessableEntity, "The fields %q and %q differ", levelInRequest, levelInConfig)
	}
	if i := slices.Index(c.Unset, levelInRequest); i >= 0 {
		c.Unset[i] = levelInConfig
	}
	given := func(name string, value jsontext.Value) bool {
		if value != nil && isEmpty(value) {
			c.Unset = append(c.Unset, name)
		}
		return err == nil && !isEmpty(value)
	}
	if alias != nil && given("alias", marshal(alias)) {
		config.Alias = *alias
	}
	if group != nil && given("compatibilityGroup", marshal(group)) {
		config.Group = *group
	}
	if given("defaultMetadata", defaultMetadata) {
		config.DefaultMetadata, err = r.decodeMetadata(defaultMetadata, "defaultMetadata")
	}
	if given("overrideMetadata", overrideMetadata) {
		config.OverrideMetadata, err = r.decodeMetadata(overrideMetadata, "overrideMetadata")
	}
	if given("defaultRuleSet", defaultRules) {
		config.DefaultRuleSet, err = &defaultRules, checkRuleSet(defaultRules, "defaultRuleSet")
	}
	if given("overrideRuleSet", overrideRules) {
		config.OverrideRuleSet, err = &overrideRules, checkRuleSet(overrideRules, "overrideRuleSet")
	}
	if aliasForDeks != nil || validateRules != nil {
		config.Other = string(marshal(struct {
			AliasForDeks  *string `json:"aliasForDeks,omitzero"`
			ValidateRules *bool   `json:"validateRules,omitzero"`
		}{aliasForDeks, validateRules}))
	}
	return c, err
}

func deleteConfig(r *request) any {
	result := r.write(state.Command{})
	return orError(result.Config.Fields(), result.Error)
}

func getMode(r *request) any {
	mode, err := r.state.Mode(r.subject, r.inherits())
	return orError(modeBody{mode}, err)
}

func setMode(r *request) any {
	c := state.Command{Force: r.query.is("force")}
	nulls, err := r.decodeBody(fields{"mode": &c.Mode})
	if err != nil {
		return err
	}
	if len(nulls) > 0 {
		c.Unset = nulls
		return orError(struct{}{}, r.write(c).Error)
	}
	// An import chooses IDs, which all subjects of the context share.
	c.Mode = strings.ToUpper(c.Mode)
	if c.Mode == "IMPORT" {
		if err := r.authorize(protocol.ACLAlterConfigs, ""); err != nil {
			return err
		}
	}
	result := r.write(c)
	return orError(modeBody{result.Mode}, result.Error)
}

func deleteMode(r *request) any {
	c := state.Command{Recursive: r.query.is("recursive") && resource(r.subject) == ""}
	if c.Recursive {
		if err := r.sync(); err != nil {
			return err
		}
		for _, subject := range r.state.SubjectsWithMode(r.subject) {
			if err := r.authorize(r.route.op, subject); err != nil {
				return err
			}
		}
	}
	result := r.write(c)
	return orError(modeBody{result.Mode}, result.Error)
}
