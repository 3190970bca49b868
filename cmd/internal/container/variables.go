package container

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/properties"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/cluster/config"
)

// notWritten are the KAFKA_ variables that the images keep out of server.properties.
// Source: KafkaDockerWrapper's ExcludeServerPropsEnv.
var notWritten = []string{"KAFKA_VERSION", "KAFKA_HEAP_OPTS", "KAFKA_LOG4J_OPTS", "KAFKA_OPTS", "KAFKA_JMX_OPTS",
	"KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_GC_LOG_OPTS", "KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_LOG4J_LOGGERS",
	"KAFKA_TOOLS_LOG4J_LOGLEVEL", "KAFKA_JMX_HOSTNAME"}

// IsPropertiesText reports whether the other images write a variable into server.properties, without escaping it.
func IsPropertiesText(variable string) bool {
	return strings.HasPrefix(variable, "KAFKA_") && !slices.Contains(notWritten, variable) && !Translates(variable)
}

// Text is a value as Kafka reads it after an image has written it into server.properties.
type Text struct {
	Value string
	// More are the settings on further lines of the text.
	More []protocol.ConfigEntry
	// Stray is set if a further line is no setting. Kafka ignores it, and so has only part of the value.
	Stray bool
}

// ReadText reads the properties text that follows "KEY=". The error is an *Error that names source and does not
// quote the text, which may be a secret.
func ReadText(source, text string) (Text, error) {
	// These keys stand for the variable's own and for that of the next variable, which a final backslash swallows.
	const own, next = "troupe-own-key", "troupe-next-key"
	entries, err := properties.Parse(own + "=" + text + "\n" + next + "=")
	switch {
	case errors.Is(err, textfile.ErrSurrogate):
		return Text{}, textError(source, `has half of a surrogate pair in a \uXXXX escape`, "add the other half")
	case err != nil:
		return Text{}, textError(source, `has a malformed \uXXXX escape`, "double the backslash")
	case len(entries) < 2 || entries[len(entries)-1].Key != next:
		return Text{}, textError(source, "ends with a backslash, which would join it to another variable",
			"double or remove the backslash")
	}
	out := Text{Value: entries[0].Value}
	for _, e := range entries[1 : len(entries)-1] {
		if config.Known(e.Key) {
			out.More = append(out.More, protocol.ConfigEntry{Key: e.Key, Value: e.Value})
		} else {
			out.Stray = true
		}
	}
	return out, nil
}

func textError(source, what, fix string) *Error {
	return &Error{source + " " + what, fix + ": the value is Java properties text, as in Kafka's image; " +
		"TROUPE_ variables are literal"}
}

// password reads the password of a key store, which the other images copy into server.properties.
func (t *translation) password(source, text string) string {
	reading, err := t.Read(source, "ssl.keystore.password", text)
	if len(reading.More) > 0 { // no release took settings from here
		return text
	}
	t.err = cmp.Or(t.err, err)
	t.Readings = append(t.Readings, reading)
	return reading.Value
}
