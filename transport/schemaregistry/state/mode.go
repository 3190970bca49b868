package state

import (
	"cmp"
	"slices"
	"strings"
)

const (
	modeReadWrite = "READWRITE"
	modeReadOnly  = "READONLY"
	modeOverride  = "READONLY_OVERRIDE" // read-only, whatever narrower scopes say
	modeImport    = "IMPORT"
)

var modes = []string{modeReadWrite, modeReadOnly, modeOverride, modeImport}

func (s *State) mode(scope string) (mode string) {
	for _, ancestor := range ancestry(scope) {
		if own, _ := treesOf(s).modes.Get(ancestor); mode == "" || own == modeOverride {
			mode = own
		}
	}
	return cmp.Or(mode, modeReadWrite)
}

// Mode returns the mode in effect. Unless inherit is set, the scope must have one of its own.
func (s *State) Mode(scope string, inherit bool) (string, *Error) {
	if _, own := treesOf(s).modes.Get(scope); !own && !inherit && !hasDefaults(scope) {
		return "", fail(codeNoMode, "Subject '%s' does not have subject-level mode configured", scope)
	}
	return s.mode(scope), nil
}

func (d *decision) setMode(c Command) *Error {
	if err := checkScope(c.Subject); err != nil {
		return err
	}
	if len(c.Unset) > 0 {
		d.write(d.tombstones(key{Type: keyMode, Subject: c.Subject})...)
		return nil
	}
	mode := strings.ToUpper(c.Mode)
	if !slices.Contains(modes, mode) {
		return fail(codeInvalidMode, "Invalid mode %.50q; use %s", c.Mode, strings.Join(modes, ", "))
	}
	if mode == modeImport && d.mode(c.Subject) != modeImport && !c.Force {
		for v := range d.inScope(c.Subject) {
			if !v.Deleted {
				return fail(codeNotPermitted, "Cannot import since found existing subjects; set force=true")
			}
		}
	}
	d.write(key{Type: keyMode, Subject: c.Subject}.record(smallValue{Subject: c.Subject, Mode: mode}))
	d.result.Mode = mode
	return nil
}

func (d *decision) deleteMode(c Command) (err *Error) {
	d.result.Mode, err = d.Mode(c.Subject, c.Recursive)
	if err != nil {
		return noSubject(c.Subject)
	}
	scopes := []string{c.Subject}
	if c.Recursive {
		scopes = append(scopes, d.SubjectsWithMode(c.Subject)...)
	}
	for _, scope := range scopes {
		d.write(d.tombstones(key{Type: keyMode, Subject: scope})...)
	}
	return nil
}

// SubjectsWithMode returns the subjects that have a mode of their own in the context of a scope.
func (s *State) SubjectsWithMode(scope string) []string {
	return slices.DeleteFunc(treesOf(s).modes.Keys(), func(subject string) bool {
		context, name := SplitSubject(subject)
		return name == "" || context != contextOf(scope)
	})
}
