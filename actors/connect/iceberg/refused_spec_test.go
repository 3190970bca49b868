package iceberg

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// withoutTransforms refuses every partition field.
type withoutTransforms struct{ catalog.Catalog }

func (c withoutTransforms) Commit(ctx context.Context, name catalog.Name, base catalog.Version, change format.Change,
) (catalog.Version, error) {
	if change.Spec != nil && len(change.Spec.Fields) > 0 {
		return catalog.Version{}, catalog.ErrTransforms
	}
	return c.Catalog.Commit(ctx, name, base, change)
}

func TestACatalogWithoutTransformsStopsOnlyAChosenPartitioning(t *testing.T) {
	w := newWorld(t, 1, formatSetting+"=string")
	w.lake.catalog = withoutTransforms{w.lake.catalog}
	w.produce(0, "", []byte("a"))
	w.sync()
	w.expect("a")
	w.config[partitionBy] = "day(_kafka_timestamp)"
	expectStop(t, w.try(), "refuses this partitioning")
}

func TestASecretNeedsNoClientID(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.FormValue("client_secret") == "s" && !r.Form.Has("client_id"):
			_, _ = fmt.Fprint(w, `{"access_token":"t"}`)
		case r.Header.Get("Authorization") == "Bearer t":
			_, _ = io.WriteString(w, "{}")
		default:
			t.Errorf("%s has the form %v", r.URL, r.Form)
		}
	}))
	defer server.Close()
	for _, credential := range []string{"s", ":s"} {
		config := connect.Config{restURL: server.URL, storageURL: "file:///lake", "iceberg.rest.credential": credential}
		if problems := check(t.Context(), config); problems != nil {
			t.Errorf("%q: %v", credential, problems)
		}
	}
}
