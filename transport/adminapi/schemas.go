package adminapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

func schemaRoutes() []route {
	const subject = "/schemas/{subject}"
	return []route{
		get("/schemas", "List subjects", inRegistry(listSubjects)),
		get(subject, "Show a subject and one of its schemas", inRegistry(getSubject)),
		get(subject+"/diff", "Compare two versions", inRegistry(diffSchemas)),
		post(subject+"/check", "Check a schema's compatibility", inRegistry(checkSchema)).changesNothing(),
		post(subject, "Register a schema", changesRegistry(registerSchema)),
		put(subject+"/compatibility", "Set a subject's compatibility level", changesRegistry(setCompatibility)),
		del(subject, "Delete a subject or one version", changesRegistry(deleteSubject)),
	}
}

type registryHandler[I, O any] func(context.Context, *sr.Client, *I) (O, error)

// inRegistry gives a handler the user's registry client, and explains that client's errors.
func inRegistry[I, O any](h registryHandler[I, O]) handler[I, O] {
	return func(ctx context.Context, c *caller, in *I) (out O, _ error) {
		address, client, err := c.registry()
		if err != nil {
			return out, err
		}
		registry, err := sr.NewClient(sr.URLs(address), sr.HTTPClient(client))
		if err == nil {
			out, err = h(ctx, registry, in)
		}
		return out, explainRegistry(err)
	}
}

func changesRegistry[I, O any](h registryHandler[I, O]) handler[I, O] {
	return func(ctx context.Context, c *caller, in *I) (out O, _ error) {
		if err := c.mayChangeRegistry(ctx); err != nil {
			return out, err
		}
		return inRegistry(h)(ctx, c, in)
	}
}

func explainRegistry(err error) error {
	if errors.As(err, new(*url.Error)) {
		return &problem.Error{What: "cannot reach the schema registry", Why: problem.Innermost(err), Cause: err}
	}
	response, ok := errors.AsType[*sr.ResponseError](err)
	switch {
	case !ok:
		return err
	case response.StatusCode == http.StatusUnauthorized: // 401 would end the console's session
		return refuse(http.StatusForbidden, "the schema registry does not accept your credentials", "")
	case response.ErrorCode == 0: // the body may be a web page
		return refuse(http.StatusBadGateway, fmt.Sprint("the schema registry responded ", response.StatusCode), "")
	}
	return refuse(response.StatusCode, response.Error(), "")
}

// subjectName is a path parameter that is safe in the registry's paths.
type subjectName string

func (s subjectName) Resolve(huma.Context) []error {
	if err := schemas.CheckSubject(string(s)); err != nil {
		return []error{err}
	}
	return nil
}

func (s subjectName) at(version int) sr.SubjectVersion {
	return sr.SubjectVersion{Subject: string(s), Version: version}
}

type subjectSummary struct {
	schemas.Subject
	Compatibility string   `json:"compatibility,omitempty" doc:"The level in effect."`
	Missing       []string `json:"missing,omitempty" doc:"What could not be read, and why."`
}

func (s *subjectSummary) note(field string, err error) {
	if err != nil {
		s.Missing = append(s.Missing, fmt.Sprintf("%s of %s: %v", field, s.Subject.Subject, explainRegistry(err)))
	}
}

// mayOnSubject is false if the registry is known to deny the request's user.
func mayOnSubject(ctx context.Context, what protocol.ACLOperation, subject string) bool {
	c := ctx.Value(callerKey{}).(*caller)
	return !c.registryHasACLs() || c.May(ctx, what, protocol.ACLTopic, acl.SubjectPrefix+subject)
}

func describeVersions(ctx context.Context, registry *sr.Client, name string) (schemas.Subject, error) {
	all, live, err := schemas.Versions(ctx, registry, name)
	deleted := slices.DeleteFunc(all, func(version int) bool { return slices.Contains(live, version) })
	return schemas.Subject{Subject: name, Versions: append([]int{}, live...), Deleted: deleted}, err
}

// summarizeSubject leaves out the fields whose requests fail. It also returns the error if the versions are unknown.
func summarizeSubject(ctx context.Context, registry *sr.Client, name string) (s subjectSummary, err error) {
	describe := schemas.Describe
	if !mayOnSubject(ctx, protocol.ACLRead, name) {
		describe = describeVersions
	}
	s.Subject, err = describe(ctx, registry, name)
	if err != nil && len(s.Versions) > 0 {
		s.note("the latest schema", err)
		s.Type, err = "", nil
	} else if err != nil {
		s.note("the versions", err)
		s.Deleted = nil
	}
	if !mayOnSubject(ctx, protocol.ACLDescribeConfigs, name) {
		return s, err
	}
	config := registry.Compatibility(sr.WithParams(ctx, sr.DefaultToGlobal), name)[0]
	s.Compatibility = config.Level.String()
	s.note("the compatibility level", config.Err)
	return s, err
}

func listSubjects(ctx context.Context, registry *sr.Client, in *struct {
	Paging
	Deleted bool `query:"deleted" doc:"Include soft-deleted subjects."`
}) (out page[subjectSummary], _ error) {
	all, err := schemas.Subjects(ctx, registry, in.Deleted)
	if err != nil {
		return out, err
	}
	names, err := paginate(in.Paging, all, strings.Clone, nil)
	if err != nil {
		return out, err
	}
	items, err := schemas.ReadEach(ctx, names.Items, func(ctx context.Context, name string) (subjectSummary, error) {
		s, _ := summarizeSubject(ctx, registry, name) // the error is in s.Missing
		return s, nil
	})
	return page[subjectSummary]{Items: items, Total: names.Total}, err
}

type schemaText struct {
	Type       string               `json:"type" enum:"AVRO,PROTOBUF,JSON"`
	Schema     string               `json:"schema" minLength:"1"`
	References []sr.SchemaReference `json:"references,omitempty"`
}

func (t schemaText) schema() sr.Schema {
	s := sr.Schema{Schema: t.Schema, References: t.References}
	_ = s.Type.UnmarshalText([]byte(t.Type)) // huma has checked it
	return s
}

type subjectDetail struct {
	Summary subjectSummary `json:"summary"`
	Version int            `json:"version,omitempty"`
	ID      int            `json:"id,omitempty"`
	Text    *schemaText    `json:"text,omitempty"`
}

func getSubject(ctx context.Context, registry *sr.Client, in *struct {
	Subject subjectName `path:"subject"`
	Version int         `query:"version" minimum:"1" doc:"Default: the latest."`
}) (out subjectDetail, err error) {
	out.Summary, err = summarizeSubject(ctx, registry, string(in.Subject))
	if err != nil {
		return out, err
	}
	versions := slices.Concat([]int{schemas.Latest}, out.Summary.Deleted, out.Summary.Versions)
	out.Version = cmp.Or(in.Version, versions[len(versions)-1])
	if !mayOnSubject(ctx, protocol.ACLRead, string(in.Subject)) {
		return out, nil
	}
	s, err := registry.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), string(in.Subject), out.Version)
	out.Summary.note(fmt.Sprint("version ", out.Version), err)
	if err == nil {
		out.ID, out.Text = s.ID, &schemaText{s.Type.String(), schemas.Indented(s.Schema.Schema), s.References}
	}
	return out, nil
}

func diffSchemas(ctx context.Context, registry *sr.Client, in *struct {
	Subject subjectName `path:"subject"`
	From    int         `query:"from" required:"true" minimum:"1"`
	To      int         `query:"to" required:"true" minimum:"1"`
}) (out schemas.Difference, _ error) {
	var names, texts [2]string
	for i, at := range []sr.SubjectVersion{in.Subject.at(in.From), in.Subject.at(in.To)} {
		s, err := registry.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), at.Subject, at.Version)
		if err != nil {
			return out, err
		}
		names[i] = schemas.Label(at)
		texts[i], err = schemas.DiffText(ctx, registry, at.Subject, names[i], s.Schema)
		if err != nil {
			return out, err
		}
	}
	return schemas.Diff(names, texts), nil
}

type schemaInput struct {
	Subject subjectName `path:"subject"`
	Body    schemaText
}

func checkSchema(ctx context.Context, registry *sr.Client, in *schemaInput) (schemas.Compatibility, error) {
	result, err := schemas.Check(ctx, registry, in.Subject.at(schemas.AllVersions), "the schema", in.Body.schema())
	if p, ok := errors.AsType[*problem.Error](err); ok && p.Kind == problem.Unhealthy {
		err = nil
	}
	return result, err
}

type registeredSchema struct {
	ID int `json:"id"`
}

func registerSchema(ctx context.Context, registry *sr.Client, in *schemaInput) (registeredSchema, error) {
	id, err := registry.RegisterSchema(ctx, string(in.Subject), in.Body.schema(), -1, -1)
	return registeredSchema{id}, err
}

type compatibilityLevel struct {
	Level string `json:"level" doc:"Such as BACKWARD. Empty removes the subject's own configuration."`
}

func setCompatibility(ctx context.Context, registry *sr.Client, in *struct {
	Subject subjectName `path:"subject"`
	Body    compatibilityLevel
}) (compatibilityLevel, error) {
	if in.Body.Level == "" {
		return in.Body, registry.ResetCompatibility(ctx, string(in.Subject))[0].Err
	}
	var set sr.SetCompatibility
	if err := set.Level.UnmarshalText([]byte(in.Body.Level)); err != nil {
		return in.Body, problem.Usage("NONE, BACKWARD, FORWARD or FULL, or such as FULL_TRANSITIVE", "%v", err)
	}
	return in.Body, registry.SetCompatibility(ctx, set, string(in.Subject))[0].Err
}

func deleteSubject(ctx context.Context, registry *sr.Client, in *struct {
	Destructive
	Subject   subjectName `path:"subject"`
	Version   int         `query:"version" minimum:"1" doc:"Default: all."`
	Permanent bool        `query:"permanent"`
	Planned   []int       `query:"planned" doc:"The versions of a dry run. The request fails if they have changed."`
}) (*schemas.Deletion, error) {
	d := &schemas.Deletion{Permanent: in.Permanent, DryRun: in.DryRun}
	at, name := in.Subject.at(schemas.AllVersions), string(in.Subject)
	if in.Version > 0 {
		at.Version = in.Version
		name = schemas.Label(at)
	}
	if err := d.Plan(ctx, registry, at, name); err != nil || d.DryRun {
		return d, err
	}
	if in.Planned != nil && !slices.Equal(in.Planned, d.Versions) {
		return nil, refuse(http.StatusConflict, "the versions have changed since the preview", "preview again")
	}
	return d, d.Apply(ctx, registry)
}
