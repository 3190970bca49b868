package state

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

var (
	levels = []string{
		"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE",
	}
	policies = []string{"STRICT", "LENIENT", policyLogical}
)

// policyLogical is stored, but checks no more than STRICT.
const policyLogical = "LOGICAL"

// Config is the configuration of a scope: a subject, a context or GlobalScope.
type Config struct {
	// These are inherited one by one.
	Level              string `json:"compatibilityLevel,omitzero"`
	Policy             string `json:"compatibilityPolicy,omitzero"` // STRICT or LENIENT, for JSON Schema
	Normalize          *bool  `json:"normalize,omitzero"`
	Group              string `json:"compatibilityGroup,omitzero"` // a metadata property; see sameGroup
	ValidateFields     *bool  `json:"validateFields,omitzero"`
	ValidateNewSchemas *bool  `json:"validateNewSchemas,omitzero"` // true unless set

	// These come from the nearest scope that has a configuration. Source: Config.mergeConfigs.
	DefaultMetadata  *Metadata       `json:"defaultMetadata,omitzero"`
	OverrideMetadata *Metadata       `json:"overrideMetadata,omitzero"`
	DefaultRuleSet   *jsontext.Value `json:"defaultRuleSet,omitzero"`
	OverrideRuleSet  *jsontext.Value `json:"overrideRuleSet,omitzero"`

	// Alias is the subject that this one stands for. It is not inherited.
	Alias string `json:"alias,omitzero"`
	// Other is a JSON object of further fields. They are stored and served, and have no effect.
	Other string `json:"other,omitzero"`
}

// Fields returns the fields that are set, as a CONFIG record and the REST API have them.
func (c Config) Fields() map[string]jsontext.Value {
	fields, other := map[string]jsontext.Value{}, c.Other
	c.Other = ""
	_ = json.Unmarshal([]byte(other), &fields) // empty, or written by decodeConfig
	_ = json.Unmarshal(encode(c), &fields)
	return fields
}

// Unhonoured lists the settings that have no effect.
func (c Config) Unhonoured() []string {
	names := slices.Sorted(maps.Keys(Config{Other: c.Other}.Fields()))
	if c.Policy == policyLogical {
		names = append(names, "compatibilityPolicy="+policyLogical)
	}
	return names
}

// decodeConfig is the reverse of Fields.
func decodeConfig(data []byte) (config Config, _ error) {
	var fields map[string]jsontext.Value
	if err := cmp.Or(json.Unmarshal(data, &config), json.Unmarshal(data, &fields)); err != nil {
		return config, err
	}
	config.Other = ""
	known := config.Fields()
	maps.DeleteFunc(fields, func(name string, value jsontext.Value) bool {
		return known[name] != nil || slices.Contains([]string{"subject", "offset", "ts"}, name) ||
			slices.Contains([]string{"null", "false", `""`}, string(value))
	})
	if len(fields) > 0 {
		config.Other = string(encode(fields))
	}
	return config, nil
}

func (c Config) or(parent Config) Config {
	c.Level, c.Policy = cmp.Or(c.Level, parent.Level), cmp.Or(c.Policy, parent.Policy)
	c.Normalize, c.Group = cmp.Or(c.Normalize, parent.Normalize), cmp.Or(c.Group, parent.Group)
	c.ValidateFields = cmp.Or(c.ValidateFields, parent.ValidateFields)
	c.ValidateNewSchemas = cmp.Or(c.ValidateNewSchemas, parent.ValidateNewSchemas)
	return c
}

func (c Config) validatesFields() bool { return c.ValidateFields != nil && *c.ValidateFields }

func (c Config) validatesNewSchemas() bool {
	return c.ValidateNewSchemas == nil || *c.ValidateNewSchemas
}

func (c Config) check() *Error {
	if c.Level != "" && !slices.Contains(levels, c.Level) {
		return fail(codeInvalidLevel, "Invalid compatibility level %.50q; use %s", c.Level, strings.Join(levels, ", "))
	}
	if c.Policy != "" && !slices.Contains(policies, c.Policy) {
		return fail(codeInvalidLevel, "Invalid compatibilityPolicy %.50q; use STRICT or LENIENT", c.Policy)
	}
	return nil
}

// ancestry lists the scopes whose settings apply to a scope, nearest first.
func ancestry(scope string) []string {
	return []string{scope, Qualify(contextOf(scope), ""), GlobalScope}
}

// hasDefaults reports whether the scope has settings even if none were stored.
func hasDefaults(scope string) bool { return scope == "" || scope == GlobalScope }

func (s *State) config(scope string) (config Config) {
	found := false
	for _, ancestor := range ancestry(scope) {
		own, exists := treesOf(s).configs.Get(ancestor)
		if found {
			config = config.or(own)
		} else {
			config, found = own, exists
			if ancestor != scope {
				config.Alias = ""
			}
		}
	}
	return config.or(Config{Level: "BACKWARD"})
}

// Config returns the configuration in effect. Unless inherit is set, the scope must have one of its own.
func (s *State) Config(scope string, inherit bool) (Config, *Error) {
	if _, own := treesOf(s).configs.Get(scope); !own && !inherit && !hasDefaults(scope) {
		return Config{}, fail(codeNoConfig, "Subject '%s' does not have subject-level compatibility configured", scope)
	}
	return s.config(scope), nil
}

// setConfig changes the fields that the command names, and keeps the others.
func (d *decision) setConfig(c Command) *Error {
	scope, update := c.Subject, c.Config
	update.Level, update.Policy = strings.ToUpper(update.Level), strings.ToUpper(update.Policy)
	if err := cmp.Or(checkScope(scope), update.check(), checkAlias(scope, update.Alias),
		checkRules(rulesAt(update.DefaultRuleSet)), checkRules(rulesAt(update.OverrideRuleSet))); err != nil {
		return err
	}
	old, exists := treesOf(d.State).configs.Get(scope)
	fields := old.Fields()
	for _, name := range c.Unset {
		delete(fields, name)
	}
	maps.Copy(fields, update.Fields())
	var err error
	d.result.Config, err = decodeConfig(encode(fields))
	if err != nil {
		return fail(codeInvalidLevel, "Invalid configuration")
	}
	k := key{Type: keyConfig, Subject: scope}
	if len(fields) == 0 { // an empty configuration would hide the inherited metadata and rules
		if exists {
			d.write(d.tombstones(k)...)
		}
		return nil
	}
	if scope != "" {
		fields["subject"] = encode(scope)
	}
	record := k.record(fields)
	if len(record.Value) > recordSizeMax {
		return fail(codeTooLarge, "The configuration exceeds %d bytes as JSON", recordSizeMax)
	}
	d.write(record)
	return nil
}

func (d *decision) deleteConfig(scope string) (err *Error) {
	d.result.Config, err = d.Config(scope, false)
	if err != nil {
		return noSubject(scope)
	}
	d.write(d.tombstones(key{Type: keyConfig, Subject: scope})...)
	return nil
}

func (s *State) applyConfig(k key, r store.Record) error {
	config, err := decodeConfig(r.Value)
	if err != nil {
		return err
	}
	if err := config.check(); err != nil {
		return err
	}
	if names := config.Unhonoured(); len(names) > 0 {
		s.report(r, "these settings have no effect: "+strings.Join(names, ", "))
	}
	treesOf(s).configs.Set(k.Subject, config)
	return nil
}
