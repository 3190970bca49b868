package adminapi

import (
	"testing"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestSchemaChangesFollowTheirPlan(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t)
	url := cluster.SchemaRegistry()
	api := serve(t, cluster, func(c *Config) { c.Registry.URL = func() string { return url } })
	const text, number = `{"type":"AVRO","schema":"\"string\""}`, `{"type":"AVRO","schema":"\"int\""}`
	api.want("POST /schemas/s", text, 200)
	api.want("POST /schemas/s", number, 409)
	api.want("POST /schemas/s/check", `{"type":"AVRO","schema":"{"}`, 400)
	api.want("PUT /schemas/s/compatibility", `{"level":"SOME"}`, 400)
	api.want("PUT /schemas/s/compatibility", `{"level":"NONE"}`, 200)
	api.want("DELETE /schemas/s?dry_run=true", "", 200, `"versions":[1]`)
	api.want("POST /schemas/s", number, 200)
	api.want("DELETE /schemas/s?planned=1", "", 409, "changed since the preview")
	api.want("DELETE /schemas/s?version=0", "", 422)
	api.want("DELETE /schemas/%2E%2E", "", 422, "invalid subject")
	api.want("DELETE /schemas/s?version=2", "", 200)
	api.want("PUT /schemas/s/compatibility", `{"level":""}`, 200)
	api.want("GET /schemas/s", "", 200, `"deleted_versions":[2]`, `"version":1`, "BACKWARD")
	api.want("DELETE /schemas/s?permanent=true&planned=1,2", "", 200)
	api.want("GET /schemas/s", "", 404)
}
