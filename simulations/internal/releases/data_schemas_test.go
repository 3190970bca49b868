package releases

import (
	"fmt"
	"slices"
	"strings"
)

// schemaTypes are registered in this order. Each is incompatible with the one before it.
var schemaTypes = []string{`"string"`, `"long"`, `"boolean"`, `"double"`, `"null"`}

// schemas leaves a soft-deleted version, a live one and a subject's configuration. A new schema must get a new ID.
var schemas = fixture{
	level: 3,
	store: func(d *deployment) {
		d.registerSchema()
		d.expectOfRegistry("PUT", "/config/orders", `{"compatibility": "NONE"}`, `{"compatibility": "NONE"}`)
		d.registerSchema()
		d.expectOfRegistry("DELETE", "/subjects/orders/versions/1", "", "1")
	},
	verify: func(d *deployment) {
		live := strings.Fields(numbers(len(d.stored.Schemas)))[2:]
		d.expectOfRegistry("GET", "/subjects/orders/versions", "", "["+strings.Join(live, ",")+"]")
		for i, id := range d.stored.Schemas {
			d.expectOfRegistry("GET", fmt.Sprintf("/schemas/ids/%d/schema", id), "", schemaTypes[i])
		}
		d.registerSchema()
	},
}

func (d *deployment) expectOfRegistry(method, path, body, want string) {
	d.await(method+" "+path, decode[any](d.t, want), func() (any, error) {
		_, got := d.request(method, registryPort, path, body)
		return decode[any](d.t, got), nil
	})
}

func (d *deployment) registerSchema() {
	var id int
	body := fmt.Sprintf(`{"schema": %q}`, schemaTypes[len(d.stored.Schemas)])
	d.await("status of a registration", 200, func() (any, error) {
		response, got := d.request("POST", registryPort, "/subjects/orders/versions", body)
		id = decode[struct{ ID int }](d.t, got).ID
		return response.StatusCode, nil
	})
	if slices.ContainsFunc(d.stored.Schemas, func(earlier int) bool { return earlier >= id }) {
		d.t.Errorf("a new schema got ID %d, after the IDs %d", id, d.stored.Schemas)
	}
	d.stored.Schemas = append(d.stored.Schemas, id)
}
