package server

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/container"
	"github.com/troupe-broker/troupe/cmd/internal/providers"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// BrokerSettings reads a properties file (none if empty), the environment (nil for none) and KEY=VALUE flags, under Kafka's names; later ones
// win. A key that does not exist, and may be a misspelt one, is refused: a broker that ignores a setting runs with another one than its
// owner believes.
func BrokerSettings(file string, environ, flags []string) (*config.Broker, error) {
	return readSettings(hostOf(environ), file, environ, flags, new(container.Deployment))
}

// CheckStart returns why troupe start would refuse a file and KEY=VALUE flags, or nil. Of the environment it
// reads only the JVM options, which can name a JAAS file.
func CheckStart(file string, flags []string) error {
	var d container.Deployment
	var options []string
	for _, name := range []string{"JAVA_TOOL_OPTIONS", "KAFKA_OPTS", "EXTRA_ARGS"} {
		options = append(options, name+"="+os.Getenv(name))
	}
	settings, err := readSettings(hostOf(options), file, nil, flags, &d)
	if err != nil {
		return err
	}
	return cmp.Or(checkPeerSecret(d), settings.ProtectPeers())
}

// readSettings is BrokerSettings on a given host. It stores what the translation found in d.
func readSettings(h container.Host, file string, environ, flags []string, d *container.Deployment,
	defaults ...protocol.ConfigEntry,
) (_ *config.Broker, err error) {
	mounted := h.ConfigFiles()
	file = cmp.Or(file, cmp.Or(mounted...))
	pinnedDirs := h.Variables["TROUPE_LOG_DIRS"] != ""
	var entries []protocol.ConfigEntry
	if file != "" {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, &problem.Error{What: "cannot read the settings", Why: err.Error(), Next: "--config FILE, or none: every setting has a default", Cause: err}
		}
		if entries, err = config.ParseProperties(string(text)); err != nil {
			return nil, &problem.Error{What: "cannot read " + file, Why: err.Error(), Kind: problem.Invalid}
		}
	}
	var overrides []protocol.ConfigEntry
	for _, f := range flags {
		key, value, found := strings.Cut(f, "=")
		if !found || key == "" {
			return nil, problem.Usage("--set KEY=VALUE", "%q is not KEY=VALUE", f)
		}
		overrides = append(overrides, protocol.ConfigEntry{Key: key, Value: value})
		pinnedDirs = pinnedDirs || key == "log.dirs"
	}
	variables := ReadEnvironment(environ)
	if variables.err != nil {
		return nil, variables.err
	}
	entries, resolved, err := providers.Resolve(slices.Concat(defaults, entries, variables.settings, overrides))
	if err != nil {
		return nil, err
	}
	if *d, err = container.Translate(h, entries, pinnedDirs); err != nil {
		return nil, resolved.Hide(deploymentFailure(err))
	}
	if d.Settings, err = configrules.PlainSettings(d.Settings); err != nil {
		return nil, resolved.Hide(badSetting(err))
	}
	d.Warnings = append(d.Warnings, variables.warnings...)
	for _, other := range mounted {
		if other != filepath.Clean(file) {
			d.Warnings = append(d.Warnings, config.Warning{Key: other, Text: other + " is ignored: using " + file})
		}
	}
	resolved = resolved.WithDerived(entries, d.Settings)
	b, err := config.NewBroker(config.Values{Static: d.Settings, Provided: resolved})
	if bad := checkSettings(d.Settings, resolved, err); bad != nil {
		return nil, resolved.Hide(bad)
	}
	misspelt, err := variables.checkListeners(b, h.Variables)
	if err != nil {
		return nil, err
	}
	d.Warnings = append(d.Warnings, misspelt...)
	if !withConnect && b.Bool("connect.enable") {
		return nil, ConnectMissing("connect.enable=true")
	}
	return b, nil
}

// checkSettings names all that is wrong at once, and together what is; it may be nil. What Kafka had once, and what belongs to others, is
// passed over with a warning.
func checkSettings(entries []protocol.ConfigEntry, resolved providers.Resolved, together error) error {
	var wrong, seen []error
	note := func(key string, err error) {
		if err != nil && !slices.ContainsFunc(seen, func(before error) bool { return before.Error() == err.Error() }) {
			seen, wrong = append(seen, err), append(wrong, resolved.HideValue(key, err))
		}
	}
	for _, e := range entries {
		err := config.ValidateBroker(e.Key, e.Value)
		var invalid *config.Invalid
		if errors.As(err, &invalid) && invalid.Unknown && (config.Removed(e.Key) || config.Foreign(e.Key)) {
			continue
		}
		note(e.Key, err)
	}
	note("", together)
	switch len(wrong) {
	case 0:
		return nil
	case 1:
		return badSetting(wrong[0])
	}
	var all strings.Builder
	for _, err := range wrong {
		all.WriteString("\n  " + err.Error())
	}
	return &problem.Error{What: fmt.Sprintf("%d bad settings:%s", len(wrong), all.String()), Next: "troupe config docs KEY", Kind: problem.Invalid, Cause: errors.Join(wrong...)}
}

// provided returns the references in a broker's settings, whose values must not be shown.
func provided(settings *config.Broker) providers.Resolved {
	return settings.Values().Provided
}

func badSetting(err error) error {
	p := &problem.Error{What: "bad setting: " + err.Error(), Next: "troupe config docs", Kind: problem.Invalid, Cause: err}
	var invalid *config.Invalid
	if errors.As(err, &invalid) && !invalid.Unknown {
		if k, ok := config.BrokerKey(invalid.Key); ok {
			p.Next = "troupe config docs " + k.Name
		}
		p.Next = cmp.Or(optIn(err), p.Next)
	} else if invalid != nil {
		p.Next += " lists the settings; correct or remove this one"
	}
	return p
}
