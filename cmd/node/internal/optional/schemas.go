package optional

import (
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// StartSchemas spawns the store of the schema registry, and gives the server its validator. The store is nil without
// an empty state to begin with.
func StartSchemas(
	h *Host, empty store.Machine, validator func(*store.Store) partition.SchemaValidator, server *api.Server,
) (*store.Store, error) {
	if empty == nil {
		return nil, nil
	}
	wiring := store.Config{
		Empty: empty, Node: h.Node, Table: h.Table, Images: h.Images, Controller: h.Controller,
	}
	if h.Settings.Peer.Listener != "" {
		wiring.Reach = h.Reach
	}
	schemas, err := store.Spawn(h.System, wiring)
	if err != nil {
		return nil, err
	}
	if validator != nil {
		server.Admission.Validator = validator(schemas)
		server.Admission.Rejections = &server.Metrics.SchemaRejections
	}
	return schemas, nil
}
