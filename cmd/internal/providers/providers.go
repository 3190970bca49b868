// Package providers resolves config.providers references in the settings of a broker or a client, and keeps the
// resolved values out of errors and logs. It is only for settings from this machine: files, variables and flags.
package providers

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Resolved lists the references that were replaced.
type Resolved []config.Provided

// Resolve returns a broker's entries with values in place of references. Of several entries for one key, only the last
// is resolved and kept. The settings of an embedded Connect worker are left to it, unless only the broker has
// providers. Unknown settings stay as they are.
func Resolve(entries []protocol.ConfigEntry) ([]protocol.ConfigEntry, Resolved, error) {
	settings := byKey(entries)
	leftToWorker := settings[config.Providers] == "" || settings[config.WorkerPrefix+config.Providers] != ""
	maps.DeleteFunc(settings, func(key, _ string) bool {
		ofWorker := strings.HasPrefix(key, config.WorkerPrefix) && key != "connect.enable"
		return !config.Known(key) || config.Removed(key) || ofWorker && leftToWorker
	})
	return replace(entries, settings)
}

// ResolveClient is Resolve for the properties that a client uses. Other programs may share its file, so the providers
// are checked only if one of those properties has a reference.
func ResolveClient(entries []protocol.ConfigEntry, uses func(key string) bool,
) ([]protocol.ConfigEntry, Resolved, error) {
	settings := byKey(entries)
	maps.DeleteFunc(settings, func(key, _ string) bool { return !uses(key) && !secret.IsProviderSetting(key) })
	if !slices.ContainsFunc(slices.Collect(maps.Values(settings)), secret.Refers) {
		clear(settings)
	}
	return replace(entries, settings)
}

func byKey(entries []protocol.ConfigEntry) map[string]string {
	settings := map[string]string{}
	for _, e := range entries {
		settings[e.Key] = e.Value
	}
	return settings
}

// replace resolves those of the entries that are in settings.
func replace(entries []protocol.ConfigEntry, settings map[string]string) ([]protocol.ConfigEntry, Resolved, error) {
	last := map[string]int{}
	for i, e := range entries {
		last[e.Key] = i
	}
	values, resolutions, err := secret.ResolveSettings(settings)
	if err != nil {
		return nil, nil, &problem.Error{What: "cannot use " + config.Providers, Why: err.Error(), Cause: err,
			Kind: problem.Invalid, Next: "see Config providers in docs/settings.md"}
	}
	var out []protocol.ConfigEntry
	for i, e := range entries {
		if value, ok := values[e.Key]; ok {
			e.Value = value
		}
		if last[e.Key] == i {
			out = append(out, e)
		}
	}
	var resolved Resolved
	for _, r := range resolutions {
		resolved = append(resolved, config.Provided{Key: r.Setting, Reference: r.Reference, Value: r.Value})
	}
	return out, resolved, nil
}

// WithDerived adds the settings in all that are not in given, and that have copied a resolved value.
func (r Resolved) WithDerived(given, all []protocol.ConfigEntry) Resolved {
	out := slices.Clone(r)
	for _, e := range all {
		for _, p := range r {
			if p.Value != "" && e.Value == p.Value && !slices.Contains(given, e) {
				out = append(out, config.Provided{Key: e.Key, Reference: p.Reference, Value: p.Value})
			}
		}
	}
	return out
}

func (r Resolved) hider() secret.Hider {
	var resolutions []secret.Resolution
	for _, p := range r {
		resolutions = append(resolutions, secret.Resolution{Setting: p.Key, Reference: p.Reference, Value: p.Value})
	}
	return secret.NewHider(resolutions)
}

// Logger returns a logger that writes references in place of their values.
func (r Resolved) Logger(log *slog.Logger) *slog.Logger {
	if len(r) == 0 {
		return log
	}
	return slog.New(r.hider().Handler(log.Handler()))
}

// HideValue returns the error of a setting with the reference in place of its value, however short that is.
func (r Resolved) HideValue(key string, err error) error {
	invalid, ok := errors.AsType[*config.Invalid](err)
	i := slices.IndexFunc(r, func(p config.Provided) bool { return ok && (p.Key == key || p.Key == invalid.Key) })
	if i < 0 {
		return err
	}
	hidden := *invalid
	hidden.Value = "from " + r[i].Reference
	hidden.Reason = strings.ReplaceAll(hidden.Reason, r[i].Key+"="+r[i].Value+" ", r[i].Key+"="+r[i].Reference+" ")
	return &hidden
}

// Hide returns an error whose text has references in place of their values.
func (r Resolved) Hide(err error) error {
	if err == nil || len(r) == 0 {
		return err
	}
	hide := r.hider().Replace
	var hidden []error
	for _, one := range problem.Split(err) {
		p := problem.Explain(one)
		if text := one.Error() + p.Error() + p.Next; hide(text) != text {
			one = &problem.Error{What: hide(p.What), Why: hide(p.Why), Next: hide(p.Next), Kind: p.Kind, Cause: one}
		}
		hidden = append(hidden, one)
	}
	if len(hidden) == 1 {
		return hidden[0]
	}
	return errors.Join(hidden...)
}
