package demo

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/transport/admin/connectors"
)

const workerUser = "demo"

func workerUsersPath(dir string) string { return filepath.Join(dir, "connect.users") }

// createWorkerUser writes the file with which the workers authenticate the console.
func (c *cluster) createWorkerUser() error {
	c.workerPassword = rand.Text()
	return os.WriteFile(workerUsersPath(c.dir), []byte(workerUser+": "+c.workerPassword+"\n"), 0o600)
}

// workerURL is that of a running worker, with the credentials.
func (c *cluster) workerURL() string {
	return c.live(c.ports.workers(workerUser + ":" + c.workerPassword + "@"))
}

const signupSchema = `{"title": "Signup", "type": "object", "additionalProperties": false,
	"required": ["id", "name", "email"], "properties": {
		"id": {"type": "integer"}, "name": {"type": "string"}, "email": {"type": "string"},
		"city": {"type": "string"}, "plan": {"enum": ["free", "plus"]}}}`

// connectorConfigs are a source connector that writes with a JSON Schema, and a mirror of the source cluster.
func connectorConfigs(p ports) map[string]connect.Config {
	return map[string]connect.Config{
		"signups": {
			"connector.class": "generator", "topic": signupsTopic, "rate": "2", "key": "user-{{seq}}",
			"value": `{"id": {{seq}}, "name": "{{name}}", "email": "user{{seq}}@example.com", "city": "{{city}}", ` +
				`"plan": "{{choice "free" "free" "plus"}}"}`,
			"key.converter": "StringConverter", "value.converter": "JsonSchemaConverter",
			"value.converter.schema.registry.url":   strings.Join(p.registries(), ","),
			"value.converter.auto.register.schemas": "false", "value.converter.use.latest.version": "true",
		},
		"store-mirror": {
			"connector.class": "MirrorSourceConnector", "topics": salesTopic, "replication.factor": "3",
			"source.cluster.alias": "store", "source.cluster.bootstrap.servers": p.source(),
			"target.cluster.bootstrap.servers": strings.Join(p.brokers(), ","),
			"offset-syncs.topic.location":      "target", "sync.topic.acls.enabled": "false",
		},
	}
}

func createConnectors(ctx context.Context, c *cluster) error {
	schema := sr.Schema{Type: sr.TypeJSON, Schema: signupSchema}
	if _, err := registerSchema(ctx, c.ports, signupsTopic, schema); err != nil {
		return err
	}
	for name, config := range connectorConfigs(c.ports) {
		if err := retryStep(ctx, func() error {
			worker := connectors.Worker{URL: c.workerURL(), HTTP: httpclient.New(httpclient.Options{Timeout: downtime})}
			return worker.Do(ctx, http.MethodPut, config, nil, "/connectors/%s/config", name)
		}); err != nil {
			return fmt.Errorf("creating the connector %s: %w", name, err)
		}
	}
	return nil
}
