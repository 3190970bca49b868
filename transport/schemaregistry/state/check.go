package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/schema"
)

// messagesMax bounds the incompatibilities in one response.
const messagesMax = 100

// Check returns why the command's schema is incompatible with its Version or, if that is 0, with the versions that
// a registration is checked against.
func (s *State) Check(c Command) ([]string, *Error) {
	earlier := slices.Collect(s.newestFirst(c.Subject, false))
	if c.Version == Latest {
		earlier = earlier[:min(1, len(earlier))]
	} else if c.Version != 0 {
		v, err := s.Version(c.Subject, c.Version, false)
		if err != nil {
			return nil, fail(codeNoVersion, "Version %d not found.", c.Version)
		}
		earlier = []*Version{v}
	}
	config := s.config(c.Subject)
	c.Content = s.complete(c.Subject, c.Content)
	v, err := s.candidate(c, !config.validatesNewSchemas())
	if err != nil {
		return nil, err
	}
	parsed, err := s.Parse(v)
	if err != nil {
		return nil, err
	}
	if err := config.validate(parsed); err != nil {
		return nil, err
	}
	return s.incompatibilities(v, parsed, earlier)
}

// validate applies the checks from which stored and imported schemas are exempt.
func (c Config) validate(parsed *schema.Schema) *Error {
	if c.validatesNewSchemas() {
		if err := parsed.CheckStrict(); err != nil {
			return fail(codeInvalidSchema, "Invalid schema: %v (the setting validateNewSchemas=false admits it)", err)
		}
	}
	if c.validatesFields() {
		if err := parsed.CheckFields(); err != nil {
			return fail(codeInvalidSchema, "Invalid schema: %v (validateFields is set)", err)
		}
	}
	return nil
}

// incompatibilities applies the subject's configuration to earlier versions, given newest first, up to the first that
// fails.
func (s *State) incompatibilities(v *Version, parsed *schema.Schema, earlier []*Version) ([]string, *Error) {
	config := s.config(v.Subject)
	var messages []string
	if config.validatesFields() {
		messages = reservedConflicts(v, parsed, earlier)
	}
	if config.Level == "NONE" {
		earlier = nil
	}
	direction, transitive := strings.CutSuffix(config.Level, "_TRANSITIVE")
	for _, v := range sameGroup(v, earlier, config.Group) {
		if was := cmp.Or(v.Type, schema.Avro); was != parsed.Type() {
			return []string{fmt.Sprintf("version %d is %s and the new schema is %s; use another subject or "+
				"compatibility NONE", v.Version, was, parsed.Type())}, nil
		}
		old, err := s.Parse(v)
		if err != nil {
			return nil, fail(err.Code, "Cannot compare with version %d; delete it or register with force=true. %v",
				v.Version, err)
		}
		compare := func(reader, writer *schema.Schema, format string) {
			for _, message := range schema.Incompatibilities(reader, writer, config.Policy == "LENIENT") {
				messages = append(messages, fmt.Sprintf(format, v.Version, message))
			}
		}
		if direction != "FORWARD" {
			compare(parsed, old, "the new schema (reader) cannot read version %d (writer): %s")
		}
		if direction != "BACKWARD" {
			compare(old, parsed, "version %d (reader) cannot read the new schema (writer): %s")
		}
		if len(messages) > 0 || !transitive {
			break
		}
	}
	return messages[:min(len(messages), messagesMax)], nil
}
