package node

import (
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// startSchemas spawns the store of the schema registry, and gives the server its validator. The store is nil without
// Config.Schemas.
func startSchemas(h *serviceHost, c *Config, server *api.Server) (*store.Store, error) {
	if c.Schemas == nil {
		return nil, nil
	}
	wiring := store.Config{
		Empty: c.Schemas, Node: h.id.node, Table: h.table, Images: h.images, Controller: h.controller,
	}
	if h.settings.Peer.Listener != "" {
		wiring.Reach = h.reach
	}
	schemas, err := store.Spawn(h.system, wiring)
	if err != nil {
		return nil, err
	}
	if c.SchemaValidator != nil {
		server.Admission.Validator = c.SchemaValidator(schemas)
		server.Admission.Rejections = &server.Metrics.SchemaRejections
	}
	return schemas, nil
}
