package protobuf

import (
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	// These register google/type/*.proto.
	_ "google.golang.org/genproto/googleapis/type/calendarperiod"
	_ "google.golang.org/genproto/googleapis/type/color"
	_ "google.golang.org/genproto/googleapis/type/date"
	_ "google.golang.org/genproto/googleapis/type/datetime"
	_ "google.golang.org/genproto/googleapis/type/dayofweek"
	_ "google.golang.org/genproto/googleapis/type/decimal"
	_ "google.golang.org/genproto/googleapis/type/expr"
	_ "google.golang.org/genproto/googleapis/type/fraction"
	_ "google.golang.org/genproto/googleapis/type/interval"
	_ "google.golang.org/genproto/googleapis/type/latlng"
	_ "google.golang.org/genproto/googleapis/type/localized_text"
	_ "google.golang.org/genproto/googleapis/type/money"
	_ "google.golang.org/genproto/googleapis/type/month"
	_ "google.golang.org/genproto/googleapis/type/phone_number"
	_ "google.golang.org/genproto/googleapis/type/postaladdress"
	_ "google.golang.org/genproto/googleapis/type/quaternion"
	_ "google.golang.org/genproto/googleapis/type/timeofday"
)

const (
	metaFile   = "confluent/meta.proto"
	metaOption = 1088 // the field number of its options
)

// confluentImports declares the names and numbers that Confluent's clients import without a reference.
var confluentImports = map[string]string{
	metaFile: `syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
		message Meta {
			string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4;
		}
		message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
		extend google.protobuf.FileOptions { Meta file_meta = 1088; }
		extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
		extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
		extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
		extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
	"confluent/type/decimal.proto": `syntax = "proto3"; package confluent.type;
		message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`,
	"confluent/type/variant.proto": `syntax = "proto3"; package confluent.type;
		message Variant { bytes metadata = 1; bytes value = 2; }`,
	// The path in older Python and JavaScript clients.
	"confluent/types/decimal.proto": `syntax = "proto3"; import public "confluent/type/decimal.proto";`,
}

var standardImports = protocompile.WithStandardImports(protocompile.CompositeResolver{})

// findSource resolves an import to a compiled file or to text. A reference replaces a built-in file, except those
// under google/protobuf.
func findSource(name string, refs []struct{ Name, Text string }) (protoreflect.FileDescriptor, string, error) {
	if file, err := standardImports.FindFileByPath(name); err == nil {
		return file.Desc, "", nil
	}
	text, found := confluentImports[name]
	for _, ref := range refs {
		if ref.Name == name {
			text, found = ref.Text, true
		}
	}
	if found {
		return nil, text, nil
	}
	file, err := protoregistry.GlobalFiles.FindFileByPath(name)
	if err != nil || !strings.HasPrefix(name, "google/type/") {
		return nil, "", fmt.Errorf("import %q not found: add a reference with that name", name)
	}
	return file, "", nil
}

func findImport(name string, refs []struct{ Name, Text string }) (protocompile.SearchResult, error) {
	compiled, text, err := findSource(name, refs)
	if err != nil || compiled != nil {
		return protocompile.SearchResult{Desc: compiled}, err
	}
	file, _, err := parseFile(name, text)
	return file, err
}
