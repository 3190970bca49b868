package connect

// Converter turns values into the bytes of a topic and back.
type Converter interface {
	// Write answers nil for null. The bytes are the caller's.
	Write(topic string, d Data) ([]byte, error)
	// Read does not keep b, but its answer may refer to it.
	Read(topic string, b []byte) (Data, error)
}

// HeaderReader is a Converter that may need the headers of a record to read its key or value.
type HeaderReader interface {
	// ReadWithHeaders is Read. header returns the last header of a name, or nil.
	ReadWithHeaders(topic string, b []byte, header func(name string) []byte) (Data, error)
}

// Transform makes another record of a record, or none: then it answers false.
type Transform func(Record) (Record, bool, error)

// Predicate decides whether a transform is for a record.
type Predicate func(Record) bool

// ConverterPlugin is a converter that configurations can name.
type ConverterPlugin struct {
	Class    string // Kafka's; found by its last part too
	Aliases  []string
	Doc      string
	Settings Settings
	New      func(config Config, isKey bool) (Converter, error)
	Keys     Keys
}

// TransformPlugin is a transform that configurations can name. Those that exist for keys and for values are two, whose classes end in $Key and $Value.
type TransformPlugin struct {
	Class    string
	Aliases  []string
	Doc      string
	Settings Settings
	New      func(Config) (Transform, error)
	Keys     Keys
}

// PredicatePlugin is a predicate that configurations can name.
type PredicatePlugin struct {
	Class    string
	Aliases  []string
	Doc      string
	Settings Settings
	New      func(Config) (Predicate, error)
}
