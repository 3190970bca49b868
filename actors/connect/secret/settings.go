package secret

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Resolution is the value that a reference in a setting stands for.
type Resolution struct{ Setting, Reference, Value string }

const (
	providersKey = "config.providers"
	kafkaPackage = "org.apache.kafka.common.config.provider."
	// strimziEnvironment is the provider that Kafka's EnvVarConfigProvider replaced.
	strimziEnvironment = "io.strimzi.kafka.EnvVarConfigProvider"
)

// ResolveSettings replaces the references in the settings of a broker or a client, with the providers that those
// settings name. It returns the other settings and what it replaced, in order of setting. Errors quote no value.
//
// It is stricter than Resolve, which also sees the templates of connectors: a reference to an unknown provider can be
// an error in any setting, and so is a class or parameter that Kafka would refuse or ignore.
//
// Source: AbstractConfig.resolveConfigVariables.
func ResolveSettings(settings map[string]string) (map[string]string, []Resolution, error) {
	providers, err := strictProviders(settings)
	if err != nil {
		return nil, nil, err
	}
	resolved, wrong := map[string]string{}, Unresolved{}
	var all []Resolution
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if IsProviderSetting(name) {
			continue
		}
		resolved[name] = reference.ReplaceAllStringFunc(settings[name], func(whole string) string {
			parts := reference.FindStringSubmatch(whole)
			look, listed := providers[parts[1]]
			_, builtIn := makers[parts[1]]
			_, hasClass := settings[providersKey+"."+parts[1]+".class"]
			switch {
			case listed:
				value, err := look(parts[2], parts[3])
				if err != nil {
					wrong[name] = fmt.Sprintf("%s: %v", whole, err)
				}
				all = append(all, Resolution{name, whole, value})
				return value
			case builtIn || hasClass:
				wrong[name] = fmt.Sprintf("provider %s is not enabled: add it to %s", parts[1], providersKey)
			case javaProvider.MatchString(whole), standsAlone(settings[name], whole),
				len(providers) > 0 && !secretName.MatchString(name):
				// The reference is not quoted, since it may be part of a password.
				wrong[name] = "it has a ${PROVIDER:...} reference to a provider that is not in " + providersKey
			}
			return whole
		})
	}
	if len(wrong) > 0 {
		return nil, nil, wrong
	}
	return resolved, all, nil
}

// IsProviderSetting reports whether a setting configures the providers themselves.
func IsProviderSetting(name string) bool {
	return name == providersKey || strings.HasPrefix(name, providersKey+".")
}

// NewHider returns a Hider for the values of resolutions, and for the items of those that are lists.
func NewHider(resolutions []Resolution) Hider {
	references := map[string]string{}
	for _, r := range resolutions {
		for _, value := range append(connect.SplitList(r.Value), r.Value) {
			if len(value) >= hiddenMin && value != "true" && value != "false" {
				references[value] = r.Reference
			}
		}
	}
	return newHider(references)
}

func strictProviders(settings connect.Config) (Providers, error) {
	all := Providers{}
	for _, name := range settings.List(providersKey) {
		if name == "" {
			return nil, errors.New(providersKey + " has an empty name: remove the extra comma")
		}
		prefix := providersKey + "." + name + "."
		own := settings.Under(prefix)
		kind, known := kindOf(name, strings.TrimSpace(own.Text("class")))
		if !known {
			return nil, fmt.Errorf("%sclass must be FileConfigProvider, DirectoryConfigProvider or "+
				"EnvVarConfigProvider, after %q: other classes cannot be loaded", prefix, kafkaPackage)
		}
		m := makers[kind]
		for _, key := range slices.Sorted(maps.Keys(own)) {
			if key != "class" && key != "param."+m.param {
				return nil, fmt.Errorf("%s%s is unknown: use %[1]sparam.%[3]s", prefix, key, m.param)
			}
		}
		err := checkAllowedPaths(own.Text("param.allowed.paths"))
		if err == nil {
			all[name], err = m.make(own.Under("param."), true)
		}
		if err != nil {
			return nil, fmt.Errorf("%s%w", prefix, err)
		}
	}
	return all, nil
}

// kindOf returns the key in makers for a provider's class, or for its name if it has no class.
func kindOf(name, class string) (kind string, known bool) {
	for kind, m := range makers {
		if class == kafkaPackage+m.class || class == "" && name == kind {
			return kind, true
		}
	}
	return "env", class == strimziEnvironment
}

// checkAllowedPaths refuses what Kafka's AllowedPaths refuses.
func checkAllowedPaths(list string) error {
	if list == "" {
		return nil
	}
	for path := range strings.SplitSeq(strings.TrimRight(list, ","), ",") {
		if !filepath.IsAbs(path) {
			return fmt.Errorf("param.allowed.paths: %q does not begin with /", path)
		}
		if _, err := os.Stat(filepath.Clean(path)); err != nil {
			return fmt.Errorf("param.allowed.paths: %w: create the path or remove it from the list", err)
		}
	}
	return nil
}
