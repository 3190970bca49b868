package schemaregistry

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

// bodySizeMax leaves room for the largest schema after JSON escaping.
const bodySizeMax = 4 << 20

// decodeBody returns the names of the fields that are null.
func (r *request) decodeBody(f fields) ([]string, *state.Error) {
	data, err := io.ReadAll(http.MaxBytesReader(r.w, r.http.Body, bodySizeMax))
	switch _, tooLarge := errors.AsType[*http.MaxBytesError](err); {
	case tooLarge:
		return nil, fail(http.StatusRequestEntityTooLarge, "The request body is larger than %d bytes", bodySizeMax)
	case err != nil:
		return nil, fail(http.StatusBadRequest, "Cannot read the request body: %v", err)
	case !utf8.Valid(data):
		return nil, fail(http.StatusBadRequest, "The request body is not valid UTF-8")
	}
	return r.decodeObject(bytes.TrimPrefix(data, []byte("\ufeff")), "", f)
}

// decodeSchema decodes a body that carries a schema, and authorizes its references.
func (r *request) decodeSchema() (state.Command, *state.Error) {
	c := state.Command{Subject: r.subject, Normalize: r.query.is("normalize")}
	var metadata, rules, tagsToAdd, tagsToRemove, propagateTags, origin jsontext.Value
	var references []jsontext.Value
	var typ string
	_, err := r.decodeBody(fields{
		"schema": &c.Content.Text, "schemaType": &typ, "references": &references,
		"metadata": &metadata, "ruleSet": &rules, "id": &c.ID, "version": &c.Version,
		"schemaTagsToAdd": &tagsToAdd, "schemaTagsToRemove": &tagsToRemove, "propagateSchemaTags": &propagateTags,
		// Clients send back what they have read; these fields only describe where it came from.
		"subject": &origin, "guid": &origin, "ts": &origin,
	})
	if err != nil {
		return c, err
	}
	if !isEmpty(tagsToAdd) || !isEmpty(tagsToRemove) || !isEmpty(propagateTags) {
		return c, fail(http.StatusUnprocessableEntity, "schemaTagsToAdd, schemaTagsToRemove and propagateSchemaTags "+
			`are not supported: write the tags in the schema, or in "metadata"`)
	}
	if c.ID != nil && (*c.ID < 0 || *c.ID == 0 && c.Version <= 0) { // clients' spellings of "no ID"
		c.ID = nil
	}
	// Empty metadata and rule sets are part of the GUID, so an import keeps them.
	if !isEmpty(rules) || c.ID != nil && rules.Kind() == '{' {
		if err := checkRuleSet(rules, "ruleSet"); err != nil {
			return c, err
		}
		c.Content.RuleSet = rules
	}
	if !isEmpty(metadata) || c.ID != nil && metadata.Kind() == '{' {
		c.Content.Metadata, err = r.decodeMetadata(metadata, "metadata")
		if err != nil {
			return c, err
		}
	}
	c.Content.Type = schema.Type(strings.ToUpper(typ))
	for i, data := range references {
		var ref state.Reference
		f := fields{"name": &ref.Name, "subject": &ref.Subject, "version": &ref.Version}
		if _, err := r.decodeObject(data, fmt.Sprintf("references[%d].", i), f); err != nil {
			return c, err
		}
		c.Content.References = append(c.Content.References, ref)
	}
	return c, r.authorizeReferences(c)
}

func (r *request) authorizeReferences(c state.Command) *state.Error {
	context, _ := state.SplitSubject(r.subject)
	for _, ref := range c.Content.References {
		if err := r.authorize(protocol.ACLRead, state.Qualify(context, ref.Subject)); err != nil {
			return err
		}
	}
	return nil
}

func (r *request) decodeMetadata(data jsontext.Value, name string) (*state.Metadata, *state.Error) {
	m := &state.Metadata{}
	_, err := r.decodeObject(data, name+".", fields{
		"tags": &m.Tags, "properties": &m.Properties, "sensitive": &m.Sensitive,
	})
	if len(m.Sensitive) > 0 {
		r.warn("%s.sensitive: the properties are stored without encryption", name)
	}
	return m, err
}

// checkRuleSet checks what a command needs to carry a rule set; package state checks the rest.
func checkRuleSet(data jsontext.Value, name string) *state.Error {
	if data.Kind() != '{' || !data.IsValid() {
		return fail(http.StatusBadRequest, "The field %q must be an object without repeated names", name)
	}
	return nil
}
