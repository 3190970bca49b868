package codec

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// registered is a version as the registry returns it. Package sr drops the rules that apply to the encoded payload.
type registered struct {
	sr.SubjectSchema
	Rules struct {
		Domain   []rule `json:"domainRules"`
		Encoding []rule `json:"encodingRules"`
	} `json:"ruleSet"`
}

type rule struct {
	Name     string `json:"name"`
	Kind     string `json:"kind"`
	Mode     string `json:"mode"`
	Type     string `json:"type"`
	Disabled bool   `json:"disabled"`
}

// checkEncryption refuses a version whose readers expect encrypted data, which would be written in cleartext.
func (r *registered) checkEncryption(subject string) error {
	encrypts := func(r rule) bool { return strings.HasPrefix(r.Type, "ENCRYPT") && !r.Disabled }
	if slices.ContainsFunc(slices.Concat(r.Rules.Domain, r.Rules.Encoding), encrypts) {
		return fmt.Errorf("subject %q has rules for encryption, which are not supported", subject)
	}
	return nil
}

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

// Version returns the schema to write with and its id. Version -1 is the latest; the result is not cached. A version
// with rules is refused, because writing without them could leave fields unencrypted.
func (c *Codec) Version(ctx context.Context, subject string, version int) (s *Schema, id int32, err error) {
	return c.version(ctx, subject, version, func(rule) bool { return false })
}

// LatestWithoutChecks is Version for the latest version, and also accepts rules that do not change what is written. It
// calls skipped with the name of each condition that a writer should check.
func (c *Codec) LatestWithoutChecks(ctx context.Context, subject string, skipped func(rule string),
) (*Schema, int32, error) {
	return c.version(ctx, subject, -1, func(r rule) bool {
		if r.Disabled || r.Mode == "READ" {
			return true
		}
		if r.Kind != "CONDITION" {
			return false
		}
		skipped(r.Name)
		return true
	})
}

func (c *Codec) version(ctx context.Context, subject string, version int, skip func(rule) bool,
) (s *Schema, id int32, err error) {
	path := subjectPath(subject) + "/versions/" + strconv.Itoa(version)
	if version == -1 {
		path = subjectPath(subject) + "/versions/latest"
	}
	err = c.retry.Do(ctx, func(ctx context.Context) (err error) {
		var found registered
		if err := c.client.Do(ctx, http.MethodGet, path, nil, &found); err != nil {
			return failed(err)
		}
		needed := slices.DeleteFunc(slices.Concat(found.Rules.Domain, found.Rules.Encoding), skip)
		if len(needed) > 0 {
			return fmt.Errorf("subject %q has rules, such as field encryption, which are not supported", subject)
		}
		id = int32(found.ID)
		s, err = c.Parse(ctx, subject, found.Schema)
		return err
	})
	return s, id, err
}

// Register adds s to subject unless it is there, and returns its id. An error is ErrRegistry, or says that the version
// has inherited rules for encryption.
func (c *Codec) Register(ctx context.Context, subject string, s sr.Schema) (int, error) {
	found, err := c.post(ctx, subject, "/versions", s)
	return found.ID, err
}

// Lookup finds s under subject, to write with it. The errors are those of Register.
func (c *Codec) Lookup(ctx context.Context, subject string, s sr.Schema) (sr.SubjectSchema, error) {
	return c.post(ctx, subject, "", s)
}

func (c *Codec) post(ctx context.Context, subject, route string, s sr.Schema) (sr.SubjectSchema, error) {
	var found registered
	err := c.retry.Do(ctx, func(ctx context.Context) error {
		return failed(c.client.Do(ctx, http.MethodPost, subjectPath(subject)+route, s, &found))
	})
	return found.SubjectSchema, cmp.Or(err, found.checkEncryption(subject))
}

func failed(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrRegistry, err)
}
