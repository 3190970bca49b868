package ssl

import (
	"crypto/x509"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/actors/pattern"
)

// nameMax bounds the names that rules are tried on, in bytes: a name ends up in logs and commands, and a certificate may have one of any length.
const nameMax = 4 << 10

// rules turn the name in a client's certificate into that of its principal: the first that fits decides. ssl.principal.mapping.rules is
//
//	DEFAULT                        the name as it is
//	RULE:pattern/replacement/      a name that fits the pattern as a whole, with $1 and so on for its groups; a slash is \/
//	RULE:pattern/replacement/L     the same in lower case; U in upper case
//
// separated by commas. Patterns are RE2's, which takes a time that is proportional to the name: those of Java that look ahead or back are refused.
// Where a pattern also fits the empty end of a name Java replaces that once more; here a name is replaced once. Source: SslPrincipalMapper.
type rules []rule

type rule struct {
	whole, part *regexp.Regexp // nil for DEFAULT
	replacement []piece
	fold        func(string) string // nil: as it is
}

// piece of a replacement is a text, or a group of the pattern.
type piece struct {
	text  string
	group int // -1: text
}

func parseRules(text string) (out rules, err error) {
	rest := strings.TrimSpace(text)
	for rest != "" {
		if after, ok := strings.CutPrefix(rest, ","); ok {
			rest = strings.TrimSpace(after)
			continue
		}
		var r rule
		if after, ok := strings.CutPrefix(rest, "DEFAULT"); ok {
			rest = after
		} else if r, rest, err = parseRule(rest); err != nil {
			return nil, err
		}
		if rest = strings.TrimSpace(rest); rest != "" && rest[0] != ',' {
			return nil, fmt.Errorf("unexpected %q after a rule", rest)
		}
		out = append(out, r)
	}
	return out, nil
}

// parseRule reads a RULE at the head of text, and returns what follows.
func parseRule(text string) (r rule, rest string, err error) {
	inner, ok := strings.CutPrefix(text, "RULE:")
	expression, inner, ok1 := cutSlash(inner)
	replacement, inner, ok2 := cutSlash(inner)
	if !ok || !ok1 || !ok2 {
		return r, "", fmt.Errorf("%q is neither DEFAULT nor RULE:pattern/replacement/", text)
	}
	if r.whole, err = pattern.Whole(expression); err != nil {
		return r, "", err
	}
	if r.part, err = regexp.Compile(expression); err != nil {
		return r, "", err
	}
	if r.replacement, err = parseReplacement(replacement, r.part.NumSubexp()); err != nil {
		return r, "", err
	}
	switch {
	case strings.HasPrefix(inner, "L"):
		r.fold, inner = strings.ToLower, inner[1:]
	case strings.HasPrefix(inner, "U"):
		r.fold, inner = strings.ToUpper, inner[1:]
	}
	return r, inner, nil
}

// cutSlash cuts at the first slash that has no backslash before it.
func cutSlash(text string) (before, after string, found bool) {
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '/':
			return text[:i], text[i+1:], true
		}
	}
	return text, "", false
}

// parseReplacement reads $1 as the first group. Of more digits as many count as there are groups for, and a group that there is not is text; a
// backslash makes text of what follows.
func parseReplacement(text string, groups int) (out []piece, err error) {
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && i+1 < len(text):
			i++
			out = append(out, piece{text[i : i+1], -1})
		case c == '\\':
			return nil, errors.New("a replacement ends with a backslash")
		case c != '$':
			out = append(out, piece{text[i : i+1], -1})
		case i+1 == len(text) || text[i+1] < '0' || text[i+1] > '9':
			return nil, fmt.Errorf("in the replacement %q a $ is not followed by a group number; use \\$ for a literal $", text)
		default:
			i++
			n := int(text[i] - '0')
			for i+1 < len(text) && text[i+1] >= '0' && text[i+1] <= '9' && n*10+int(text[i+1]-'0') <= groups {
				i++
				n = n*10 + int(text[i]-'0')
			}
			switch {
			case n > groups && groups == 0:
				return nil, fmt.Errorf("the replacement %q refers to a group, but its pattern has none", text)
			case n > groups:
				out = append(out, piece{fmt.Sprintf("$%d", n), -1})
			default:
				out = append(out, piece{group: n})
			}
		}
	}
	return out, nil
}

// apply returns the name by the first rule that fits.
func (all rules) apply(name string) (string, bool) {
	for _, r := range all {
		if r.part == nil {
			return name, true
		}
		if r.whole.MatchString(name) {
			return r.replace(name), true
		}
	}
	return "", false
}

func (r rule) replace(name string) string {
	var out strings.Builder
	at := 0
	for _, m := range r.part.FindAllStringSubmatchIndex(name, -1) {
		out.WriteString(name[at:m[0]])
		at = m[1]
		for _, p := range r.replacement {
			if p.group < 0 {
				out.WriteString(p.text)
			} else if from := m[2*p.group]; from >= 0 {
				out.WriteString(name[from:m[2*p.group+1]])
			}
		}
	}
	out.WriteString(name[at:])
	if r.fold != nil {
		return r.fold(out.String())
	}
	return out.String()
}

// Principal is who shows a certificate that is believed, as type:name. An error means that it is nobody.
func (s *Stores) Principal(c *x509.Certificate) (string, error) {
	name := Name(c)
	if len(name) > nameMax {
		return "", fmt.Errorf("the name in the client's certificate has %d bytes, more than %d", len(name), nameMax)
	}
	who, ok := s.rules.apply(name)
	if !ok {
		return "", fmt.Errorf("no rule in ssl.principal.mapping.rules matches the client certificate name %q: add DEFAULT to accept any name", name)
	}
	return "User:" + who, nil
}
