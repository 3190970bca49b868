package convert

import "github.com/troupe-broker/troupe/actors/connect"

// All are the converters that configurations can name.
var All = withCommonKeys([]connect.ConverterPlugin{
	jsonPlugin,
	stringPlugin,
	headerPlugin,
	bytesPlugin, booleanPlugin, shortPlugin, integerPlugin, longPlugin, floatPlugin, doublePlugin,
	cloudEventsPlugin,
})
