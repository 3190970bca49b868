package server

import (
	"encoding/json"
	"net/http"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/httpauth"
	"github.com/troupe-broker/troupe/transport/icebergcatalog"
	"github.com/troupe-broker/troupe/transport/schemaregistry"
)

const (
	registrySetting = "schema.registry.listeners"
	catalogSetting  = "iceberg.catalog.listeners"
)

// services returns the schema registry and the Iceberg catalog, if they are enabled.
func (b *broker) services() []node.Service {
	return append(b.registryServices(), b.catalogServices()...)
}

func (b *broker) catalogServices() []node.Service {
	s := b.settings
	if len(s.CatalogListeners()) == 0 {
		return nil
	}
	s3 := s.Connection(config.TablesConnection).Resolve("s3://")
	return []node.Service{{
		Setting: catalogSetting, Listeners: s.CatalogListeners(), AnyPort: b.catalogAnyPort,
		Anonymous: s.CatalogAllowsAnonymous(), Refuse: icebergcatalog.Refuse,
		Handler: func(n *node.Node) http.Handler {
			return icebergcatalog.NewHandler(icebergcatalog.Config{
				Namespace: s.String(config.IcebergNamespace), Image: n.Images().Load, Load: b.loadTable, Logger: b.log,
				List: b.listTables, S3Endpoint: s3[connection.Endpoint].Text, S3Region: s3[connection.Region].Text,
			})
		},
	}}
}

func (b *broker) registryServices() []node.Service {
	listeners := b.settings.RegistryListeners()
	if len(listeners) == 0 {
		return nil
	}
	return []node.Service{{
		Setting: registrySetting, Listeners: listeners, AnyPort: b.registryAnyPort,
		Anonymous: b.settings.RegistryAllowsAnonymous(), Handler: b.registryHandler, Refuse: refuseRegistryRequest,
	}}
}

func (b *broker) registryHandler(n *node.Node) http.Handler {
	return schemaregistry.NewHandler(schemaregistry.Config{
		Store: n.Schemas(), Guard: registryGuard{}, ClusterID: n.ClusterID(), Version: shell.Version, Logger: b.log,
	})
}

func registryURL(l config.Listener) string {
	if l.Encrypts() {
		return "https://" + l.Address()
	}
	return "http://" + l.Address()
}

func refuseRegistryRequest(w http.ResponseWriter, status int, message string) {
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"error_code": status*100 + 1, "message": message})
}

// registryGuard gives the registry the client that the node has authenticated.
type registryGuard struct{}

func (registryGuard) Authenticate(r *http.Request) (schemaregistry.Caller, error) {
	return registryCaller{httpauth.CallerOf(r)}, nil
}

type registryCaller struct{ caller *httpauth.Caller }

func (c registryCaller) Allowed(op protocol.ACLOperation, subject string) bool {
	return c.caller.Allowed(registryAction(op, subject))
}

func (c registryCaller) Audit(request string, op protocol.ACLOperation, subject string, status int) {
	c.caller.Audit(request, registryAction(op, subject), status)
}

// registryAction maps the empty subject, which stands for the whole registry, to the cluster resource.
func registryAction(op protocol.ACLOperation, subject string) acl.Action {
	if subject == "" {
		return acl.Action{Operation: op, Resource: protocol.ACLCluster, Name: protocol.ACLClusterName}
	}
	return acl.Action{Operation: op, Resource: protocol.ACLTopic, Name: acl.SubjectPrefix + subject}
}
