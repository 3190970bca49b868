package state

import (
	"cmp"
	"encoding/base64"
	"math"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/schema"
)

const recordSizeMax = 4 << 20

func (d *decision) register(c Command, importing bool) *Error {
	if err := cmp.Or(checkScope(c.Subject), checkRules(c.Content.RuleSet)); err != nil {
		return err
	}
	config := d.config(c.Subject)
	if !importing {
		c.Content = d.annotated(c)
	}
	if !importing && config.completes() { // a version that lacks the configured metadata or rules does not count
		c.Content = d.complete(c.Subject, c.Content)
	}
	switch _, name := SplitSubject(c.Subject); {
	case name == "":
		return fail(codeInvalidSubject, "The subject name is empty")
	case c.Version < Latest:
		return fail(codeInvalidVersion, "Version %d is invalid", c.Version)
	case (!importing || c.ID == nil) && d.findRegistered(c, d.find):
		return nil
	case importing && (c.ID == nil || *c.ID < 0):
		return fail(codeNotPermitted, `Subject '%s' is in IMPORT mode: a new schema needs an "id"`, c.Subject)
	case !importing && c.ID != nil:
		return fail(codeNotPermitted, `Subject '%s' is not in import mode: omit "id" or set mode IMPORT`, c.Subject)
	}
	v, err := d.candidate(c, importing || !config.validatesNewSchemas())
	if err != nil {
		return err
	}
	parsed, err := d.Parse(v)
	if err != nil {
		return err
	}
	switch {
	case c.Normalize || !importing && d.normalizes(c):
		v.Text = parsed.Normalized()
		slices.SortStableFunc(v.References, compareNames)
	case !importing || isDescriptor(v.Content):
		v.Text = parsed.Canonical()
	}
	if v.Text != c.Content.Text { // printing can exceed the size limit, and what is stored must parse
		if _, err := d.Parse(v); err != nil {
			return err
		}
	}
	if importing {
		return d.importVersion(c, v)
	}
	return d.addVersion(c, v, parsed)
}

func isDescriptor(c Content) bool {
	_, err := base64.StdEncoding.DecodeString(c.Text)
	return c.Type == schema.Protobuf && err == nil
}

// annotated returns the command's content. If that has metadata or rules but no schema, it gets the latest one.
func (s *State) annotated(c Command) Content {
	content, latest := c.Content, first(s.newestFirst(c.Subject, false))
	if latest != nil && strings.TrimSpace(content.Text) == "" && (content.Metadata != nil || content.RuleSet != nil) {
		content.Type, content.Text, content.References = latest.Type, latest.Text, latest.References
	}
	return content
}

// findRegistered responds with the existing version if the command repeats a registration. With the version Latest,
// only the latest version counts.
func (d *decision) findRegistered(c Command, find func(Command, bool) (*Version, *Error)) bool {
	if latest := first(d.newestFirst(c.Subject, false)); latest != nil && c.Version == Latest {
		c.Version = latest.Version
	}
	if v, _ := find(c, false); v != nil && (c.ID == nil || *c.ID == v.ID) {
		d.result.Registered = v
	}
	return d.result.Registered != nil
}

// nextVersion follows the highest version, soft-deleted and unreadable ones included.
func (s *State) nextVersion(subject string) (int32, *Error) {
	var version int32
	if latest := first(s.newestFirst(subject, true)); latest != nil {
		version = latest.Version
	}
	for version < math.MaxInt32 {
		version++
		if _, used := treesOf(s).spellings.Get(schemaKey(subject, version).String()); !used {
			return version, nil
		}
	}
	return 0, fail(codeInvalidVersion, "Subject '%s' has no version numbers left", subject)
}

func (d *decision) addVersion(c Command, v *Version, parsed *schema.Schema) (err *Error) {
	v.Version, err = d.nextVersion(v.Subject)
	if err != nil {
		return err
	}
	if c.Version > 0 && c.Version != v.Version {
		return fail(codeInvalidSchema, "Version %d is not the next version, which is %d", c.Version, v.Version)
	}
	v.Content = d.complete(v.Subject, v.Content)
	if _, numbered := v.Metadata.property(versionProperty); numbered || c.Version != 0 {
		v.Metadata = v.Metadata.withVersion(v.Version)
	}
	if err := d.admit(v, parsed, c.Force); err != nil {
		return err
	}
	contents := []Content{v.Content}
	if !d.normalizes(c) { // another registry may have stored the text as it was sent
		contents = append(contents, v.Content)
		contents[1].Text = c.Content.Text
	}
	for _, content := range contents {
		for same := range d.WithGUID(content.guid()) {
			v.ID, v.Content = same.ID, content
			if same.context == v.context && !d.idContested(v) {
				return d.writeVersion(v)
			}
		}
	}
	v.Content = contents[0]
	v.ID, err = d.nextID(v.context)
	if err != nil {
		return err
	}
	return d.writeVersion(v)
}

// admit validates a new version and, unless force is set, checks its compatibility.
func (d *decision) admit(v *Version, parsed *schema.Schema, force bool) *Error {
	config := d.config(v.Subject)
	if err := config.validate(parsed); err != nil || force {
		return err
	}
	messages, err := d.incompatibilities(v, parsed, slices.Collect(d.newestFirst(v.Subject, false)))
	if err != nil || len(messages) == 0 {
		return err
	}
	return fail(codeIncompatible, "Schema being registered is incompatible with an earlier schema for subject "+
		"%q (compatibility %s): %s", v.Subject, config.Level, strings.Join(messages, "; "))
}

func (d *decision) importVersion(c Command, v *Version) (err *Error) {
	v.ID, v.Version = *c.ID, c.Version
	if d.idTaken(v) {
		return fail(codeNotPermitted, "Overwrite new schema with id %d is not permitted: the ID is in use", v.ID)
	}
	if v.Version <= 0 {
		for old := range d.newestFirst(v.Subject, false) {
			if old.ID == v.ID {
				d.result.Registered = old
				return nil
			}
		}
		v.Version, err = d.nextVersion(v.Subject)
		if err != nil {
			return err
		}
	}
	switch old := d.get(v.Subject, v.Version); {
	case old != nil && old.ID != v.ID:
		return fail(codeIDMismatch, "Version %d of '%s' has ID %d, not %d", v.Version, v.Subject, old.ID, v.ID)
	case old != nil && !old.Deleted:
		d.result.Registered = old
		return nil
	}
	return d.writeVersion(v)
}

func (d *decision) writeVersion(v *Version) *Error {
	invariant.Check(v.Version > 0 && !d.idTaken(v), "writing version %d of %q with ID %d", v.Version, v.Subject, v.ID)
	v.GUID = v.guid()
	record := v.record()
	if len(record.Value) > recordSizeMax {
		return fail(codeTooLarge, "The schema with its metadata exceeds %d bytes as JSON", recordSizeMax)
	}
	if _, known := treesOf(d.State).contexts.Get(v.context); !known && v.context != DefaultContext {
		d.write(key{Type: keyContext, Context: v.context}.record(smallValue{Tenant: "default", Context: v.context}))
	}
	d.write(record)
	d.result.Registered = v
	return nil
}
