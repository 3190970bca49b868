package kerberos

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/pattern"
)

// rules map a Kerberos principal to a user name: sasl.kerberos.principal.to.local.rules. The first that applies wins.
//
//	DEFAULT                              the first component, for the default realm only
//	RULE:[n:format](match)s/from/to/g/L  for names of n components; every part after the brackets is optional
//
// In format, $0 is the realm, and $1 and $2 are the components.
type rules struct {
	realm string
	list  []rule
}

type rule struct {
	components  int // -1 for DEFAULT
	format      string
	match, from *regexp.Regexp // nil if absent
	to          string         // a template of Regexp.Expand
	global      bool
	fold        func(string) string
}

var (
	ruleSyntax = regexp.MustCompile(
		`^RULE:\[(?P<n>\d+):(?P<format>[^\]]*)\](?P<match>\([^)]*\))?(?P<s>s/[^/]*/[^/]*/g?)?/?(?P<case>[LU])?$`)
	parameter = regexp.MustCompile(`\$\d*`)
)

func parseRules(list []string, defaultRealm string) (*rules, error) {
	out := &rules{realm: defaultRealm}
	for _, text := range list {
		r, err := parseRule(text)
		if err != nil {
			return nil, fmt.Errorf("rule %q: %w", text, err)
		}
		out.list = append(out.list, r)
	}
	if len(out.list) == 0 {
		return nil, errors.New("there is no rule, so no client could authenticate: add DEFAULT")
	}
	return out, nil
}

func parseRule(text string) (r rule, err error) {
	if text == "DEFAULT" {
		return rule{components: -1}, nil
	}
	m := ruleSyntax.FindStringSubmatch(text)
	if m == nil {
		return r, errors.New("expected DEFAULT or RULE:[n:format](match)s/from/to/; commas separate rules, " +
			"match cannot contain ), and from and to cannot contain /")
	}
	part := func(name string) string { return m[ruleSyntax.SubexpIndex(name)] }
	r.components, err = strconv.Atoi(part("n"))
	if err != nil {
		return r, errors.New("the number of components is too large")
	}
	r.format = part("format")
	for _, p := range parameter.FindAllString(r.format, -1) {
		if n, err := strconv.Atoi(p[1:]); err != nil || n > r.components {
			return r, fmt.Errorf("%s in the format must be $0 to $%d", p, r.components)
		}
	}
	r.fold = map[string]func(string) string{"L": strings.ToLower, "U": strings.ToUpper}[part("case")]
	if strings.Contains(part("match")+part("s"), "&&") {
		return r, errors.New("intersections of character classes (&&) are not supported: list the characters")
	}
	if match := part("match"); match != "" {
		r.match, err = pattern.Whole(match[1 : len(match)-1])
		if err != nil {
			return r, fmt.Errorf("%w; expressions have RE2 syntax", err)
		}
	}
	if s := strings.Split(part("s"), "/"); len(s) > 1 {
		err = r.setSubstitution(s[1], s[2], s[3] == "g")
	}
	return r, err
}

// setSubstitution translates the replacement of Java's Matcher to a template.
func (r *rule) setSubstitution(from, to string, global bool) (err error) {
	if err = pattern.Check(from); err == nil {
		r.from, err = regexp.Compile(from)
	}
	if err != nil {
		return fmt.Errorf("%w; expressions have RE2 syntax", err)
	}
	literal := false
	for i := 0; i < len(to); i++ {
		if to[i] == '$' {
			group, length := groupAt(to[i+1:], r.from)
			if length == 0 {
				return errors.New(`a $ in the replacement names no group of the expression; write \$ for the character`)
			}
			r.to, i = r.to+"${"+strconv.Itoa(group)+"}", i+length
			continue
		}
		if to[i] == '\\' {
			i++
			if i == len(to) {
				return errors.New("the replacement ends with a backslash")
			}
		}
		r.to, literal = r.to+strings.ReplaceAll(to[i:i+1], "$", "$$"), true
	}
	// Java also replaces an empty match right after another match, and Go does not.
	r.global = global
	if global && literal && r.from.MatchString("") {
		return errors.New("with g, Kafka would repeat the replacement where the expression matches nothing: remove g")
	}
	return nil
}

// groupAt reads a group reference after its $: {name}, or as many digits as name a group. The length is 0 if there is
// none.
func groupAt(text string, re *regexp.Regexp) (group, length int) {
	if name, _, ok := strings.Cut(text, "}"); ok && strings.HasPrefix(name, "{") && re.SubexpIndex(name[1:]) > 0 {
		return re.SubexpIndex(name[1:]), len(name) + 1
	}
	for ; length < len(text) && text[length] >= '0' && text[length] <= '9'; length++ {
		next := group*10 + int(text[length]-'0')
		if next > re.NumSubexp() {
			break
		}
		group = next
	}
	return group, length
}

// user returns the user name of a principal that has passed check.
func (all *rules) user(p principal) (string, error) {
	for _, r := range all.list {
		name, ok := r.apply(p, all.realm)
		switch {
		case !ok:
		case name == "" || strings.ContainsAny(name, "/@"):
			return "", errors.New("sasl.kerberos.principal.to.local.rules gives a name that is empty or has / or @")
		case r.fold != nil:
			return r.fold(name), nil
		default:
			return name, nil
		}
	}
	return "", errors.New("no rule in sasl.kerberos.principal.to.local.rules applies to the principal")
}

func (r rule) apply(p principal, defaultRealm string) (name string, applies bool) {
	if r.components < 0 {
		return p.parts[0], p.realm == defaultRealm
	}
	if len(p.parts) != r.components {
		return "", false
	}
	name = parameter.ReplaceAllStringFunc(r.format, func(reference string) string {
		if n, _ := strconv.Atoi(reference[1:]); n > 0 {
			return p.parts[n-1]
		}
		return p.realm
	})
	switch {
	case r.match != nil && !r.match.MatchString(name):
		return "", false
	case r.global:
		name = r.from.ReplaceAllString(name, r.to)
	case r.from != nil:
		if at := r.from.FindStringSubmatchIndex(name); at != nil {
			name = name[:at[0]] + string(r.from.ExpandString(nil, r.to, name, at)) + name[at[1]:]
		}
	}
	return name, true
}
