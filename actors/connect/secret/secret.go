package secret

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Providers resolve references, by their names. The zero value resolves none.
type Providers map[string]provider

// provider looks up one value.
type provider func(path, key string) (string, error)

// makers are the providers that there are, by the name under which they need no class.
var makers = map[string]struct {
	class, param string
	make         func(params connect.Config, strict bool) (provider, error) // strict: for ResolveSettings
}{
	"env":       {"EnvVarConfigProvider", "allowlist.pattern", environment},
	"file":      {"FileConfigProvider", "allowed.paths", propertiesFiles},
	"directory": {"DirectoryConfigProvider", "allowed.paths", directories},
}

// New has the providers that the settings of a worker ask for.
func New(worker connect.Config) (Providers, error) {
	all := Providers{}
	for _, name := range worker.List("config.providers") {
		params := worker.Under("config.providers." + name + ".")
		class := params.Text("class")
		kind := name
		for k, m := range makers {
			if class != "" && class[strings.LastIndexByte(class, '.')+1:] == m.class {
				kind = k
			}
		}
		m, known := makers[kind]
		if !known || class != "" && !strings.HasSuffix(class, m.class) {
			return nil, fmt.Errorf("config.providers: provider %q has unknown class %q; the built-in providers are %s", name, class, strings.Join(slices.Sorted(maps.Keys(makers)), ", "))
		}
		made, err := m.make(params.Under("param."), false)
		if err != nil {
			return nil, fmt.Errorf("config.providers.%s: %w", name, err)
		}
		all[name] = made
	}
	return all, nil
}

// reference is ${provider:path:key} or ${provider:key}.
var reference = regexp.MustCompile(`\$\{([^}:]*):(?:([^}:]*):)?([^}]*)\}`)

var (
	// loneReference matches a value, or a word of one, that is all reference, with a path or a name of some length.
	// It excludes a shell's ${NAME:-default}.
	loneReference = regexp.MustCompile(
		`(?:^|[\s"'])(\$\{[A-Za-z](?:[\w.-]{2,}:[^-}]|[\w.-]*:(?:[^-}][^}]*)?[:/])[^}]*\})(?:$|[\s"'])`)
	// javaProvider matches the usual names of providers that need a Java class.
	javaProvider = regexp.MustCompile(
		`(?i)^\$\{(secrets?|configmaps?|vault|keyvault|aws|ssm|secrets?manager|gcp|azure):`)
	secretName = regexp.MustCompile(`(?i)password|passwd|secret|token|credential|authorization|jaas|(access|api)\.key`)
)

// meansProvider reports whether an unknown reference in a connector's setting is no template or other text.
func meansProvider(setting, value, whole string) bool {
	return javaProvider.MatchString(whole) || secretName.MatchString(setting) && standsAlone(value, whole)
}

// standsAlone tells a reference from characters that a password happens to contain.
func standsAlone(value, whole string) bool {
	matches := loneReference.FindAllStringSubmatch(value, -1)
	return slices.ContainsFunc(matches, func(match []string) bool { return match[1] == whole })
}

// hiddenMin is how many bytes a value has that is hidden: shorter ones are in every sentence.
const hiddenMin = 4

// Resolve has values in the place of references. Its answer is for who does the work, and nobody else: hide makes references of the values again in
// what people are shown, errors of databases above all. An error is of type Unresolved.
func (p Providers) Resolve(config connect.Config) (resolved connect.Config, hide Hider, err error) {
	resolved, wrong := connect.Config{}, Unresolved{}
	hidden := map[string]string{} // references by their values
	for name, value := range config {
		resolved[name] = reference.ReplaceAllStringFunc(value, func(whole string) string {
			got, err := p.value(whole)
			if err == nil && got == whole && meansProvider(name, value, whole) {
				err = errors.New("it refers to a provider that is not in the worker's config.providers, and would be " +
					"used literally; use ${env:NAME}, ${file:PATH:KEY} or ${directory:PATH:FILE}")
			}
			if err != nil {
				wrong[name] = err.Error()
			} else if known, twice := hidden[got]; got != whole && len(got) >= hiddenMin && (!twice || whole < known) { // always the same: tasks are compared by it
				hidden[got] = whole
			}
			return got
		})
	}
	if len(wrong) > 0 {
		return nil, Hider{}, wrong
	}
	return resolved, newHider(hidden), nil
}

// value is what a reference stands for: itself, if it is none.
func (p Providers) value(whole string) (string, error) {
	parts := reference.FindStringSubmatch(whole)
	look, known := p[parts[1]]
	if !known {
		if _, could := makers[parts[1]]; could {
			return "", fmt.Errorf("%s is not allowed: set config.providers=%s in the worker configuration", whole, parts[1])
		}
		return whole, nil
	}
	got, err := look(parts[2], parts[3])
	if err != nil {
		return "", fmt.Errorf("%s: %w", whole, err)
	}
	return got, nil
}

// Refers reports whether a value has a reference.
func Refers(value string) bool { return reference.MatchString(value) }

// OnlyRefers reports whether a value has nothing beside references.
func OnlyRefers(value string) bool {
	return strings.TrimSpace(reference.ReplaceAllString(value, "")) == ""
}

// Unresolved says by the names of settings why their references have no value.
type Unresolved map[string]string

func (u Unresolved) Error() string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(u)) {
		out = append(out, name+": "+u[name])
	}
	return strings.Join(out, "; ")
}
