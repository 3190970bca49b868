package convert

import "github.com/troupe-broker/troupe/actors/connect"

// withCommonKeys classifies what many configurations set for every converter.
func withCommonKeys(plugins []connect.ConverterPlugin) []connect.ConverterPlugin {
	for i, p := range plugins {
		keys := "converter.type"
		if p.Class != jsonPlugin.Class && p.Class != cloudEventsPlugin.Class {
			keys += " schemas.enable"
		}
		plugins[i].Keys = append(p.Keys, connect.Classify(connect.KeyHarmless, "Java ignores it too.", keys)...)
	}
	return plugins
}
