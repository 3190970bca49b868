package container

import (
	"regexp"
	"strings"
)

// format is the one for which a value was written.
type format int

const (
	asEither format = iota
	asLiteral
	asProperties
)

// syntax has the spellings that reveal the format of one kind of value. A nil expression matches nothing.
type syntax struct {
	literal    *regexp.Regexp // makes no sense as properties text
	properties *regexp.Regexp // makes no sense literally
	either     *regexp.Regexp // makes sense in both formats; counts only without the two above
	otherwise  format
}

// The expressions see each pair of backslashes as a NUL, which no variable has. So a backslash in them is a single one.
const (
	pair = `\x00`
	// needless is an escape that properties text drops, and that no tool for that format writes.
	needless = `\\[^tnrfu=:#! \r\n]`
	// control is a control character in the middle of a name.
	control = `[^;,\s]\\[tnrf][^;,\s\\]`
	// javaOnly is a continued line or a Unicode escape.
	javaOnly = `\\[\r\n]|\\u[[:xdigit:]]{4}`
	// dnSpecial are the characters that a distinguished name escapes (RFC 2253).
	dnSpecial = `,+"<>;=# `
)

func anyOf(spellings ...string) *regexp.Regexp {
	return regexp.MustCompile(strings.Join(spellings, "|"))
}

var (
	// patternSyntax is for regular expressions, most of which match distinguished names.
	patternSyntax = &syntax{
		literal: anyOf(`\\[wWdDsSbBpPAzQx]`,
			`[(:|]`+pair+`\.[|)]`), // (\\.|[^,]): any escaped character
		properties: anyOf(javaOnly,
			pair+`[^\]\\?*`+dnSpecial+`]`, // \\w: no name has a backslash before w
			`\\\$\d`),                     // \$1: all clients would be named $1
		either:    anyOf(pair, `\\\$/`),
		otherwise: asLiteral,
	}
	// nameSyntax is for principals and other names that are compared exactly.
	nameSyntax = &syntax{
		literal: anyOf(control,
			`\\[^tnrfu=:#! \r\n,;/]`,     // CORP\alice
			`\\,[^=,;]*([,;]|\\=|$)`,     // CN=Doe\, John: no attribute follows the comma
			`=[^;`+pair+`]*`+pair+`\pL`), // CN=CORP\\alice: a distinguished name doubles its backslashes
		properties: anyOf(javaOnly, `\\[:/]`,
			`:\w+\\=`,                   // User:CN\=alice
			`[;,]\s*\\[tnr]|\\[nr]$`,    // white space around names
			pair+`[`+pair+dnSpecial+`]`, // CN=Doe\\, John
			`(^|;)[^=;]*`+pair,          // CORP\\alice
			`\w\\ \w`),                  // CN=John\ Doe
	}
	// jaasSyntax has escapes of its own within quotes, so a backslash in a password is \\ or \\\\.
	jaasSyntax = &syntax{
		literal: anyOf(`[^`+pair+`]\\["']`, // "a\"b"
			`=\w+`+needless, // a\b, without quotes
			`[^`+pair+`]`+pair+`(`+pair+pair+`)*[^\\"'`+pair+`]`), // "a\\b"
		properties: anyOf(javaOnly, `=\\["']`),
	}
	passwordSyntax = &syntax{literal: anyOf(needless, control), properties: anyOf(javaOnly)}
	pathSyntax     = &syntax{literal: anyOf(needless, control), properties: anyOf(javaOnly)}
	// freeSyntax is for values that work in either format, such as a rack, or a secret that only the nodes share.
	freeSyntax = &syntax{}
)

var (
	patternKey  = regexp.MustCompile(`\.(rules|pattern)$`)
	pathKey     = regexp.MustCompile(`\.(dirs?|location|paths?|file|keytab|url)$`)
	passwordKey = regexp.MustCompile(`\.(password|client\.secret|username|user\.info)$`)
	accessKey   = anyOf(`\.(rules|allowlist\.pattern|users)$`, `\.allowed\.(paths|hosts)$`,
		`oauthbearer\.(expected\.|(sub|groups)\.claim\.)`, `ssl\.client\.auth$`, `sasl\.enabled\.mechanisms$`,
		`^(authorizer\.class\.name|allow\.everyone\.if\.no\.acl\.found|protected\.mode)$`)
)

// DecidesAccess reports whether a misread value of a setting could admit a client. A misread password only refuses one.
func DecidesAccess(key string) bool { return accessKey.MatchString(key) }

func syntaxOf(key string) *syntax {
	switch {
	case strings.HasSuffix(key, "sasl.jaas.config"):
		return jaasSyntax
	case patternKey.MatchString(key):
		return patternSyntax
	case pathKey.MatchString(key):
		return pathSyntax
	case passwordKey.MatchString(key):
		return passwordSyntax
	case DecidesAccess(key):
		return nameSyntax
	}
	return freeSyntax
}

// favors returns the format for which a text is spelled.
func (s *syntax) favors(text string) format {
	switch {
	case spelled(text, s.literal) && spelled(text, s.properties):
		return asEither
	case spelled(text, s.literal):
		return asLiteral
	case spelled(text, s.properties):
		return asProperties
	case spelled(text, s.either):
		return asEither
	}
	return s.otherwise
}

func spelled(text string, spelling *regexp.Regexp) bool {
	return spelling != nil && spelling.MatchString(strings.ReplaceAll(text, `\\`, "\x00"))
}
