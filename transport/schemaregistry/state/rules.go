package state

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"
)

// Serializers execute rule sets. The registry stores them as they were sent, and knows only how to merge them.

func rulesAt(set *jsontext.Value) jsontext.Value {
	if set == nil {
		return nil
	}
	return *set
}

func checkRules(raw jsontext.Value) *Error {
	var set ruleSet
	if raw != nil && json.Unmarshal(raw, &set, json.MatchCaseInsensitiveNames(true)) != nil {
		return fail(codeInvalidRuleSet, "Invalid rule set: migrationRules, domainRules and encodingRules must be "+
			"arrays of rules, whose fields are strings apart from tags, params and disabled")
	}
	return nil
}

// HasRule reports whether the content has a rule of a type, such as ENCRYPT.
func (c Content) HasRule(typ string) bool {
	var set ruleSet
	_ = json.Unmarshal(c.RuleSet, &set, json.MatchCaseInsensitiveNames(true)) // absent or unreadable: no rules
	return slices.ContainsFunc(slices.Concat(set.MigrationRules, set.DomainRules, set.EncodingRules),
		func(r rule) bool { return r.Type == typ })
}

// rulesMatch reports whether a lookup with the wanted rules finds the stored ones. nil finds all.
func rulesMatch(wanted, stored jsontext.Value) bool {
	return wanted == nil || bytes.Equal(appendRules(nil, wanted), appendRules(nil, stored))
}

// overlayRules appends the rules of top to those of base that have other names. Source: RuleSet.mergeRuleSets.
func overlayRules(base, top jsontext.Value) jsontext.Value {
	var merged, added map[string]jsontext.Value
	if json.Unmarshal(base, &merged) != nil || merged == nil {
		return top
	}
	if json.Unmarshal(top, &added) != nil {
		return base
	}
	for name, value := range added {
		var old, rules []jsontext.Value
		if json.Unmarshal(value, &rules) == nil && json.Unmarshal(merged[name], &old) == nil {
			replaced := map[string]bool{}
			for _, r := range rules {
				replaced[ruleName(r)] = true
			}
			old = slices.DeleteFunc(old, func(r jsontext.Value) bool { return replaced[ruleName(r)] })
			value = encode(append(old, rules...))
		}
		if value.Kind() != 'n' {
			merged[name] = value
		}
	}
	return encode(merged)
}

func ruleName(raw jsontext.Value) string {
	var r rule
	_ = json.Unmarshal(raw, &r, json.MatchCaseInsensitiveNames(true))
	return r.Name
}
