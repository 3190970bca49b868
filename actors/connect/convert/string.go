package convert

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect"
)

// optional* are the schemas of what is read by converters that know the type but not whether null may come.
var optionalString = connect.StringSchema.OrNull()

var stringPlugin = connect.ConverterPlugin{
	Class: "org.apache.kafka.connect.storage.StringConverter",
	Doc:   "Text. Other values are formatted as by Java's toString.",
	Settings: connect.Settings{{
		Name: "converter.encoding", Type: connect.Text, Default: "UTF-8", Importance: connect.High, Valid: utf8Only,
		Doc: "Character encoding. Only UTF-8 is supported.",
	}},
	New: func(connect.Config, bool) (connect.Converter, error) { return text{}, nil },
}

func utf8Only(encoding string) error {
	switch encoding {
	case "UTF8", "UTF-8", "utf8", "utf-8":
		return nil
	}
	return fmt.Errorf("only UTF-8 is supported")
}

type text struct{}

func (text) Write(_ string, d connect.Data) ([]byte, error) {
	if d.Value == nil {
		return nil, nil
	}
	return connect.AppendText([]byte{}, d.Value), nil
}

func (text) Read(_ string, b []byte) (connect.Data, error) {
	if b == nil {
		return connect.Data{Schema: optionalString}, nil
	}
	return connect.Data{Schema: optionalString, Value: string(b)}, nil
}
