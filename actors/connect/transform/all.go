package transform

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

// All are the transforms that configurations can name.
var All = slices.Concat(
	castPlugins, extractFieldPlugins, flattenPlugins, headerFromPlugins, hoistFieldPlugins, insertFieldPlugins, maskFieldPlugins,
	withKeys(replaceFieldKeys, replaceFieldPlugins),
	setSchemaMetadataPlugins, timestampConverterPlugins,
	[]connect.TransformPlugin{dropHeadersPlugin, filterPlugin, insertHeaderPlugin, regexRouterPlugin, timestampRouterPlugin, valueToKeyPlugin, unwrapPlugin, outboxPlugin, celPlugin, jqPlugin},
	logicalRouterPlugins, []connect.TransformPlugin{timezonePlugin},
)

const kafkaClasses = "org.apache.kafka.connect.transforms."
