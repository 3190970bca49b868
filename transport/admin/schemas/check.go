package schemas

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Compatibility is the result of Check.
type Compatibility struct {
	Subject    string   `json:"subject"`
	Compatible bool     `json:"compatible"`
	Messages   []string `json:"messages"`
}

// Check tests s against one version, or with AllVersions as registration does. An incompatible schema gives a result
// and an error of kind problem.Unhealthy.
func Check(ctx context.Context, c *sr.Client, at sr.SubjectVersion, name string, s sr.Schema,
) (v Compatibility, err error) {
	// Registries differ on a new subject and on an invalid schema, so both are decided here.
	parsed, err := parse(ctx, c, at.Subject, name, s)
	if err != nil {
		return v, err
	}
	_, err = c.SubjectVersions(ctx, at.Subject)
	if HasCode(err, sr.ErrSubjectNotFound) && at.Version == AllVersions {
		if err := parsed.CheckStrict(); err != nil && validatesNewSchemas(ctx, c, at.Subject) {
			return v, problem.Usage("", "%s: %v", name, err)
		}
		return Compatibility{at.Subject, true, []string{"the subject has no versions yet"}}, nil
	} else if err != nil {
		return v, err
	}
	result, err := c.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), at.Subject, at.Version, s)
	if err != nil {
		return v, err
	}
	if !result.Is {
		err = &problem.Error{What: fmt.Sprintf("%s is incompatible with %s", name, at.Subject), Kind: problem.Unhealthy}
	}
	return Compatibility{at.Subject, result.Is, append([]string{}, result.Messages...)}, err
}

// validatesNewSchemas reports whether a subject refuses what CheckStrict does. If that is unknown, it is assumed.
func validatesNewSchemas(ctx context.Context, c *sr.Client, subject string) bool {
	config := struct {
		Validate bool `json:"validateNewSchemas"`
	}{true}
	ctx = sr.WithParams(ctx, sr.DefaultToGlobal)
	err := c.Do(ctx, http.MethodGet, "/config/"+url.PathEscape(subject), nil, &config)
	return err != nil || config.Validate
}

// parse reports an invalid schema under name.
func parse(ctx context.Context, c *sr.Client, subject, name string, s sr.Schema) (*codec.Schema, error) {
	parsed, err := codec.New(c).Parse(ctx, subject, s)
	if err != nil && !errors.Is(err, codec.ErrRegistry) {
		err = problem.Usage("", "%s: %v", name, err)
	}
	return parsed, err
}
