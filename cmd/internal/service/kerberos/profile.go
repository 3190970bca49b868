package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/textfile"
)

const (
	fileMax     = 1 << 20 // bytes of a krb5.conf, a JAAS file or a keytab
	includesMax = 256     // files in one configuration
)

// profile is a krb5.conf: the values of each relation in file order, by its path of section, subsections and name.
type profile map[string][]string

func (p profile) all(path ...string) []string { return p[strings.Join(path, "\n")] }

// get returns the first value of a relation in [libdefaults].
func (p profile) get(name string) string { return cmp.Or(p.all("libdefaults", name)...) }

func (p profile) enabled(name string, otherwise bool) bool {
	if text := strings.ToLower(p.get(name)); text != "" {
		return !slices.Contains([]string{"n", "no", "false", "nil", "0", "off"}, text)
	}
	return otherwise
}

// loadProfile reads the configuration that Java or MIT Kerberos would use. Without any, the profile is empty.
func loadProfile(getenv func(string) string) (profile, error) {
	r := profileReader{values: profile{}}
	realm, kdcs := javaProperty(getenv, "java.security.krb5.realm"), javaProperty(getenv, "java.security.krb5.kdc")
	if realm != "" && kdcs != "" {
		r.values["libdefaults\ndefault_realm"] = []string{realm}
		r.values["realms\n"+realm+"\nkdc"] = strings.Split(kdcs, ":")
	}
	named := cmp.Or(javaProperty(getenv, "java.security.krb5.conf"), getenv("KRB5_CONFIG"))
	var missing error
	for _, file := range filepath.SplitList(cmp.Or(named, "/etc/krb5.conf")) {
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
			missing = err
		} else if err := r.readFile(file); err != nil {
			return nil, err
		}
	}
	if named != "" && r.files == 0 {
		return nil, fmt.Errorf("cannot read the Kerberos configuration: %w", missing)
	}
	return r.values, nil
}

// javaProperty returns a -D option from the variables that Kafka's scripts pass to the JVM. The last one wins.
func javaProperty(getenv func(string) string, name string) (value string) {
	option := regexp.MustCompile(`-D` + regexp.QuoteMeta(name) + `==?["']?(?:file:)?([^\s"']+)`)
	options := getenv("JAVA_TOOL_OPTIONS") + " " + getenv("KAFKA_OPTS") + " " + getenv("EXTRA_ARGS")
	for _, match := range option.FindAllStringSubmatch(options, -1) {
		value = match[1]
	}
	return value
}

func readText(file string) (string, error) {
	data, err := bounded.ReadFile(file, fileMax)
	if err != nil {
		return "", err
	}
	return textfile.DecodeLegacy(file, data)
}

type profileReader struct {
	values profile
	files  int
}

func (r *profileReader) readFile(file string) error {
	r.files++
	if r.files > includesMax {
		return fmt.Errorf("more than %d files are included: does one include itself?", includesMax)
	}
	text, err := readText(file)
	if err != nil {
		return fmt.Errorf("cannot read the Kerberos configuration: %w", err)
	}
	return r.values.parse(file, text, r.include)
}

// includedName matches the files that includedir reads.
var includedName = regexp.MustCompile(`^([\w-]+|[^.].*\.conf)$`)

func (r *profileReader) include(directive, path string) error {
	if directive == "include" {
		return r.readFile(path)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return fmt.Errorf("cannot read the Kerberos configuration: %w", err)
	}
	for _, entry := range entries {
		if !entry.IsDir() && includedName.MatchString(entry.Name()) {
			if err := r.readFile(filepath.Join(path, entry.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}

// parse adds the relations of one file. Text before the first section is ignored, as in MIT Kerberos and Java.
func (p profile) parse(file, text string, include func(directive, path string) error) error {
	var path []string // the section, then the open subsections
	opening := ""     // a name without a value: its brace may be on the next line
	for i, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n") {
		line = strings.TrimSpace(line)
		name, value, assigns := strings.Cut(line, "=")
		name, value = strings.TrimSuffix(strings.TrimSpace(name), "*"), strings.TrimSpace(value)
		previous := opening
		opening = ""
		switch words := strings.Fields(line); {
		case line == "" || line[0] == '#' || line[0] == ';':
			opening = previous
		case len(words) > 1 && !assigns && (words[0] == "include" || words[0] == "includedir"):
			if err := include(words[0], strings.TrimSpace(line[len(words[0]):])); err != nil {
				return err
			}
		case line[0] == '[' && strings.Contains(line, "]") && len(path) <= 1:
			path = []string{strings.TrimSpace(line[1:strings.IndexByte(line, ']')])}
		case len(path) == 0:
		case line[0] == '}' && len(path) > 1:
			path = path[:len(path)-1]
		case line == "{" && previous != "" && len(path) < depthMax:
			path = append(path, previous)
		case !assigns || name == "" || len(name) > nameMax || len(path) >= depthMax:
			return fmt.Errorf("%s:%d: expected NAME = VALUE", file, i+1)
		case value == "":
			opening = name
		case value[0] == '{':
			path = append(path, name)
			if strings.TrimSpace(value[1:]) != "" {
				return fmt.Errorf("%s:%d: continue on a new line after {", file, i+1)
			}
		default:
			key := strings.Join(path, "\n") + "\n" + name
			p[key] = append(p[key], strings.Trim(value, `"'`))
		}
	}
	if len(path) > 1 {
		return fmt.Errorf("%s: the { of %s is not closed", file, path[len(path)-1])
	}
	return nil
}

const (
	depthMax = 8    // of subsections
	nameMax  = 1024 // bytes of a relation's name or of a principal
)
