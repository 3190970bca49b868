package container

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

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

// ReadSetting is ReadText for the value of a setting. It also refuses text of which Kafka would silently lose a part
// that matters: further lines, or a backslash in a setting that decides access or locates data.
func ReadSetting(source, key, text string) (Text, error) {
	parsed, err := ReadText(source, text)
	if err != nil {
		return Text{}, err
	}
	if parsed.Stray {
		return Text{}, textError(source, "has several lines, of which Kafka reads only the first",
			`end each line but the last with a backslash, and write \n for a line break`)
	}
	if (DecidesAccess(key) || directoryKey.MatchString(key)) && losesBackslash(key, text) {
		return Text{}, textError(source, "has a single backslash that would be lost, which changes "+key,
			"double each backslash that belongs to the value, and remove the others")
	}
	return parsed, nil
}

var (
	accessKey = regexp.MustCompile(`\.(rules|allowlist\.pattern|users)$|\.allowed\.(paths|hosts)$|` +
		`oauthbearer\.(expected\.|(sub|groups)\.claim\.)|ssl\.client\.auth$|sasl\.enabled\.mechanisms$|` +
		`^(authorizer\.class\.name|allow\.everyone\.if\.no\.acl\.found|protected\.mode)$`)
	directoryKey = regexp.MustCompile(`^(metadata\.)?log\.dirs?$`)

	// intendedEscape matches the escapes that Properties.store writes, continued lines, and white space in lists.
	intendedEscape = regexp.MustCompile(`\\[\\=:#! \r\nu]|[;,]\s*(\\[tnr])+`)
	// shellEscape matches the \$ of a mapping rule that was quoted for a shell, as in RULE:^CN=(.*)\$/\$1/.
	shellEscape = regexp.MustCompile(`\\\$[\d/]`)
)

// DecidesAccess reports whether a misread value of a setting could admit a client. A misread password only refuses one.
func DecidesAccess(key string) bool { return accessKey.MatchString(key) }

// losesBackslash reports whether text has a backslash that was probably meant as part of the value, as in \w or
// CORP\alice.
func losesBackslash(key, text string) bool {
	text = intendedEscape.ReplaceAllString(text, " ")
	if strings.HasSuffix(key, ".rules") {
		text = shellEscape.ReplaceAllString(text, " ")
	}
	return strings.Contains(text, `\`)
}

// EncodingWarnings has a warning if Kafka's image would decode the text differently.
func EncodingWarnings(source, text string) []config.Warning {
	if utf8.RuneCountInString(text) == len(text) {
		return nil
	}
	return []config.Warning{{Key: source, Text: source + ": non-ASCII characters are read as UTF-8, but as Latin-1 " +
		`by Kafka's image; \uXXXX is the same in both`}}
}

// password reads the password of a key store, which the other images copy into server.properties.
func (t *translation) password(source, text string) string {
	parsed, err := ReadSetting(source, "ssl.keystore.password", text)
	if len(parsed.More) > 0 {
		err = textError(source, "has several lines", "keep only the password")
	}
	t.err = cmp.Or(t.err, err)
	t.Warnings = append(t.Warnings, EncodingWarnings(source, text)...)
	return parsed.Value
}
