package adminapi

import (
	"encoding/json"
	"net/http"
	"path"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/troupe-broker/troupe/partition/status"
)

// OpenAPI returns the document that /api/v1/openapi.json serves.
func OpenAPI() ([]byte, error) {
	return json.Marshal((&Server{mux: http.NewServeMux()}).registerRoutes())
}

func (s *Server) registerRoutes() *huma.OpenAPI {
	config := huma.DefaultConfig("troupe", "1")
	config.DocsPath, config.SchemasPath, config.CreateHooks = "", "", nil
	config.RejectUnknownQueryParameters = true // a misspelled dry_run must not delete anything
	config.Transformers = []huma.Transformer{explainValidation}
	config.Components.Schemas = huma.NewMapRegistry("#/components/schemas/", openAPIName)
	config.Components.Schemas.RegisterTypeAlias(reflect.TypeFor[huma.ErrorModel](), reflect.TypeFor[apiError]())
	config.Components.SecuritySchemes = map[string]*huma.SecurityScheme{
		"basic": {Type: "http", Scheme: "basic"}, "bearer": {Type: "http", Scheme: "bearer"},
	}
	config.Security = []map[string][]string{{"basic": {}}, {"bearer": {}}, {}}
	api := humago.NewWithPrefix(s.mux, apiPrefix, config)
	for _, r := range allRoutes() {
		op := r.operation
		op.Extensions = map[string]any{"x-changes": r.changes, "x-record-contents": r.contents}
		op.Middlewares = huma.Middlewares{s.admit(r)}
		r.register(api, op)
	}
	s.mux.HandleFunc("/api/", func(w http.ResponseWriter, r *http.Request) {
		refuse(http.StatusNotFound, "no route "+r.Method+" "+r.URL.Path, "GET "+apiPrefix+"/openapi.json").write(w)
	})
	return api.OpenAPI()
}

// releasedNames keeps the schema names of types that were released in other packages.
var releasedNames = map[reflect.Type]string{
	reflect.TypeFor[status.RestorePoint]():    "PointsRef",
	reflect.TypeFor[status.RestorePlan]():     "BackupPlan",
	reflect.TypeFor[status.PlannedTopic]():    "BackupPlannedTopic",
	reflect.TypeFor[status.Newer]():           "BackupNewer",
	reflect.TypeFor[status.NewerTopic]():      "BackupNewerTopic",
	reflect.TypeFor[status.RestoreProgress](): "BackupProgress",
	reflect.TypeFor[status.Damage]():          "BackupDamage",
}

// openAPIName prefixes the types of other packages with the package name, which keeps the names unique.
func openAPIName(t reflect.Type, hint string) string {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if name, ok := releasedNames[t]; ok {
		return name
	}
	name := huma.DefaultSchemaNamer(t, hint)
	if pkg := path.Base(t.PkgPath()); pkg != "." && pkg != "adminapi" {
		return strings.ToUpper(pkg[:1]) + pkg[1:] + name
	}
	return name
}
