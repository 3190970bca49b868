package catalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
)

func oneColumn(name string) format.Schema {
	return format.Schema{
		Type: format.Struct, Fields: []format.Field{{ID: 1, Name: name, Type: format.Type{Kind: format.Long}}},
	}
}

// serveREST returns a client of a catalog for which respond returns a status and a body.
func serveREST(t *testing.T, own objectstore.Config, respond func(*http.Request, object) (int, any)) *REST {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request object
		_ = json.NewDecoder(r.Body).Decode(&request) // most have none
		status, body := http.StatusOK, any(object{"defaults": object{"page-size": 100}})
		if r.URL.Path != "/v1/config" {
			status, body = respond(r, request)
		}
		if status >= 400 {
			body = object{"error": object{"message": body}}
		}
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body)
	}))
	t.Cleanup(server.Close)
	c := &REST{URL: server.URL, Client: server.Client(), Files: NewFiles(own), Vended: true}
	t.Cleanup(c.Files.Close)
	return c
}

func TestCreateMeetsTheRulesOfEachCatalog(t *testing.T) {
	const versionsMax = "write.metadata.previous-versions-max"
	located := func(r object) string {
		if r["location"] == nil {
			return "Location information cannot be null"
		}
		return ""
	}
	untuned := func(r object) string {
		if r["properties"].(object)[versionsMax] != nil {
			return "unsupported property"
		}
		return ""
	}
	anything := func(object) string { return "" }
	for _, c := range []struct {
		vendor             Vendor
		refusal            func(object) string
		namespace, storage string
		want               string // the name, the location, whether it is tuned and the attempts; or an error
	}{
		{Generic, anything, "s3://n", "s3://s", "_Order-events <nil> true 1"},
		{Generic, located, "s3://n/", "s3://s", "_Order-events s3://n/_Order-events true 2"},
		{Generic, located, "", "", "set iceberg.storage.url"},
		{Generic, untuned, "s3://n", "", "_Order-events <nil> false 2"},
		{Generic, func(r object) string { return untuned(r) + located(r) }, "", "s3://s", "/_Order-events false 3"},
		{Generic, func(object) string { return "invalid schema" }, "", "", "400 Bad Request: invalid schema"},
		{Glue, located, "", "s3://s", "_order_events s3://s/kafka/_order_events true 1"},
		{Glue, func(object) string { return "InvalidInputException" }, "", "", "set iceberg.storage.url"},
		{S3Tables, anything, "", "s3://s", "t_order_events <nil> true 1"},
		{Unity, anything, "", "", "_Order-events <nil> false 1"},
	} {
		var got string
		attempts := 0
		rest := serveREST(t, objectstore.Config{}, func(r *http.Request, request object) (int, any) {
			if r.Method == http.MethodGet {
				return http.StatusOK, object{"properties": object{"location": c.namespace}}
			}
			attempts++
			if message := c.refusal(request); message != "" || request["stage-create"] != false {
				return http.StatusBadRequest, message
			}
			tuned := request["properties"].(object)[versionsMax] != nil
			got = fmt.Sprintf("%v %v %v %d", request["name"], request["location"], tuned, attempts)
			return http.StatusOK, object{}
		})
		rest.Vendor, rest.Storage = c.vendor, c.storage
		if err := rest.Create(t.Context(), Name{"kafka", "_Order-events"}, oneColumn("a"), nil); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("vendor %d: got %q, want %q", c.vendor, got, c.want)
		}
	}
}

func TestVendorsAreRecognized(t *testing.T) {
	for given, want := range map[[3]string]Vendor{
		{"https://polaris.test/api/catalog", "lake", ""}:                        Generic,
		{"https://seaweed.test", "", "s3"}:                                      Generic,
		{"https://glue.test/iceberg", "123456789012", "glue"}:                   Glue,
		{"https://glue.test/iceberg", "123456789012:s3tablescatalog/b", "glue"}: S3Tables,
		{"https://s3tables.test/iceberg", "", "s3tables"}:                       S3Tables,
		{"https://w.test/api/2.1/unity-catalog/iceberg-rest", "main", ""}:       Unity,
	} {
		if got := VendorOf(given[0], given[1], given[2]); got != want {
			t.Errorf("%q: got %d, want %d", given, got, want)
		}
	}
}

func TestUpdatesSuitIcebergsJavaLibrary(t *testing.T) {
	first, second, third := oneColumn("a"), oneColumn("b"), oneColumn("a")
	second.ID, third.ID = 1, 2
	m := format.NewMetadata("12345678", "s3://b/t", first, nil, 1).Apply(format.Change{Schema: &second}, "", 2)
	got, _ := json.Marshal(updates(m, format.Change{Schema: &third, Expired: []int64{7, 8}}))
	const want = `[{"action":"set-current-schema","schema-id":0},{"action":"remove-snapshots","snapshot-ids":[7]},` +
		`{"action":"remove-snapshots","snapshot-ids":[8]}]`
	if string(got) != want {
		t.Errorf("got %s", got)
	}
}

func TestOnlyTheRefusalOfATransformSaysSo(t *testing.T) {
	rest := serveREST(t, objectstore.Config{}, func(*http.Request, object) (int, any) { return 400, "no" })
	base := Version{Metadata: format.NewMetadata("12345678", "s3://b/t", oneColumn("a"), nil, 1)}
	for transform, want := range map[string]bool{"hour": true, "identity": false} {
		spec := format.Spec{ID: 1, Fields: []format.PartitionField{{SourceID: 1, ID: 1000, Transform: transform}}}
		_, err := rest.Commit(t.Context(), Name{"kafka", "t"}, base, format.Change{Spec: &spec})
		if err == nil || errors.Is(err, ErrTransforms) != want {
			t.Errorf("%s: %v", transform, err)
		}
	}
}

func TestBothCatalogsListTheirTables(t *testing.T) {
	want := []string{"a", "a-b", "a0", "a_b"}
	rest := serveREST(t, objectstore.Config{}, func(r *http.Request, _ object) (int, any) {
		page := len(r.URL.Query().Get("pageToken"))
		body := object{"identifiers": []object{{"name": want[page]}}, "next-page-token": nil}
		if page+1 < len(want) {
			body["next-page-token"] = strings.Repeat("&", page+1)
		}
		return http.StatusOK, body
	})
	store := &Store{Files: rest.Files, Warehouse: "file://" + t.TempDir()}
	for _, name := range want {
		err := errors.Join(store.Files.Root(store.Warehouse),
			store.Create(t.Context(), Name{"kafka", name}, oneColumn("a"), nil),
			store.Create(t.Context(), Name{"kafka_dlq", name + "x"}, oneColumn("a"), nil))
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []Catalog{rest, store} {
		if got, err := c.Tables(t.Context(), "kafka"); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
			t.Errorf("%T: %q, %v", c, got, err)
		}
	}
}
