//go:build !noconnect

package plugins

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/file"
	"github.com/troupe-broker/troupe/actors/connect/generator"
	"github.com/troupe-broker/troupe/actors/connect/iceberg"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/mysql"
	"github.com/troupe-broker/troupe/actors/connect/postgres"
	"github.com/troupe-broker/troupe/actors/connect/registry"
	"github.com/troupe-broker/troupe/actors/connect/s3"
	"github.com/troupe-broker/troupe/actors/connect/sql"
	"github.com/troupe-broker/troupe/actors/connect/transform"
	"github.com/troupe-broker/troupe/actors/connect/web"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// All returns the plugins that the configurations of a worker can name. The first match of a name is used.
func All(a *shell.App) connect.Plugins {
	return connect.Plugins{
		Connectors: slices.Concat(
			a.ExtraPlugins.Connectors,
			[]connect.Plugin{postgres.Plugin, mysql.Plugin, sql.Source, sql.Sink, s3.Source, s3.Sink},
			[]connect.Plugin{file.Source, file.Sink, generator.Source, web.Source, web.Sink},
			[]connect.Plugin{iceberg.Sink},
			mirror.Login(a.Login).Plugins(),
		),
		Converters: append(slices.Concat(a.ExtraPlugins.Converters, convert.All),
			registry.Avro, registry.Protobuf, registry.JSONSchema),
		Transforms: slices.Concat(a.ExtraPlugins.Transforms, transform.All),
		Predicates: slices.Concat(a.ExtraPlugins.Predicates, transform.Predicates),
	}
}
