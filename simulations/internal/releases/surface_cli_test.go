package releases

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// commandLine explores the commands of a binary. Every run asks for help, so no command takes effect.
type commandLine struct {
	version
	t            *testing.T
	known, found facts
	types        map[string]string // the type of a flag, by its line in the help
}

var (
	subcommandLine = regexp.MustCompile(`(?m)^  ([a-z][\w-]*) +[A-Z]`)
	aliasLine      = regexp.MustCompile(`\nAliases:\n  \S+, (.*)`)
	flagLine       = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[\w.-]+)( \S+)?.*`)
	shapeLine      = regexp.MustCompile(`(?m)^( +)"([^"]*)": (.*?)(  #.*)?$`)
)

// flagTypes pairs each type with a value that the types after it reject. The help often shows a placeholder where the
// type would be, so the type of a flag is the first one whose value it accepts.
var flagTypes = [][2]string{
	{"text", "x"}, {"bool", "true"}, {"duration", "1s"}, {"number", "1.5"}, {"integers", "1,2"},
	{"int64", "4294967296"}, {"integer", "2"},
}

// walk adds a command and its subcommands. For an unknown command the binary prints the help of the parent.
func (c commandLine) walk(path, parentHelp string) {
	help, err := output(c.command(c.t.Context(), path+" --help"))
	if err != nil || help == parentHelp {
		return
	}
	c.found.add("command troupe", path)
	if m := aliasLine.FindStringSubmatch(help); m != nil {
		for alias := range strings.SplitSeq(m[1], ", ") {
			c.found.add("command troupe", path, "alias", alias)
		}
	}
	_, usage, _ := strings.Cut(help, "Usage:\n")
	commands, flags, _ := strings.Cut(usage, "\nFlags:\n")
	flags, _, _ = strings.Cut(flags, "\nGlobal Flags:\n")
	c.flags(path, flags)
	if strings.Contains(flags, "|help") {
		c.shape(path)
	}
	names := facts{}
	for _, m := range subcommandLine.FindAllStringSubmatch(commands, -1) {
		names.add(m[1])
	}
	for _, name := range c.known.under("command troupe" + path + " ") {
		if !strings.Contains(name, " ") {
			names.add(name)
		}
	}
	for name := range names {
		c.walk(path+" "+name, help)
	}
}

// flags adds the shorthand and the type of each flag, and "bare" if it works without a value.
func (c commandLine) flags(path, help string) {
	prefix, shown := "flag troupe"+path, facts{}
	for _, m := range flagLine.FindAllStringSubmatch(help, -1) {
		line, shorthand, name, placeholder := strings.Join(strings.Fields(m[0]), " "), m[1], m[2], m[3]
		if name == "--help" {
			continue
		}
		shown.add(name)
		if shorthand != "" {
			c.found.add(prefix, name, shorthand)
		}
		if placeholder == "" || strings.Contains(placeholder, "[=") {
			c.found.add(prefix, name, "bare")
		}
		if placeholder != "" {
			if c.types[line] == "" {
				c.types[line] = c.typeOf(path, name)
			}
			c.found.add(prefix, name, c.types[line])
		}
	}
	for _, rest := range c.known.under(prefix + " --") { // hidden, inherited, or now of a wider type
		name, property, _ := strings.Cut("--"+rest, " ")
		if !c.found[prefix+" --"+rest] && c.has(path, name, property, shown[name]) {
			c.found.add(prefix, name, property)
		}
	}
}

func (c commandLine) typeOf(path, name string) string {
	for _, kind := range flagTypes {
		if c.accepts(path, name+"="+kind[1]) {
			return kind[0]
		}
	}
	return "custom"
}

func (c commandLine) has(path, name, property string, shown bool) bool {
	if property == "bare" {
		return c.accepts(path, name)
	}
	if strings.HasPrefix(property, "-") {
		return !shown && c.accepts(path, property+"=0")
	}
	return slices.ContainsFunc(flagTypes, func(kind [2]string) bool {
		return kind[0] == property && c.accepts(path, name+"="+kind[1])
	})
}

func (c commandLine) accepts(path, flag string) bool {
	return c.command(c.t.Context(), path+" --help "+flag).Run() == nil
}

// shape adds the path and the type of each field of a command's JSON output.
func (c commandLine) shape(path string) {
	var shape string
	var err error
	for args := range 5 { // the number of arguments is validated first
		line := path + strings.Repeat(" x", args) + " --output help"
		if shape, err = output(c.command(c.t.Context(), line)); err == nil {
			break
		}
	}
	check(c.t, err)
	c.found.add("output troupe", path, ".", lines(shape)[0])
	var field []string
	for _, m := range shapeLine.FindAllStringSubmatch(shape, -1) {
		field = append(field[:len(m[1])/2-1], m[2])
		c.found.add("output troupe", path, "."+strings.Join(field, "."), m[3])
	}
}
