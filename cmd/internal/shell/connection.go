package shell

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/providers"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// connectionFlags say where the properties of the client come from, beside the flags that stand for single ones.
type connectionFlags struct {
	Overrides []string // KEY=VALUE
	File      string
	profile   string
	Worker    Layer // what the settings of a worker say of its cluster

	registry string
	layers   []Layer // as Settle read them
}

func (c *connectionFlags) Register(f *pflag.FlagSet) {
	f.StringArrayVarP(&c.Overrides, "property", "X", nil, "set a Kafka client's property, `KEY=VALUE`; may be repeated")
	f.StringVar(&c.File, "config", "", "read a Kafka client's properties from this `FILE`")
	f.StringVar(&c.File, "command-config", "", "--config, for commands whose --config is a setting")
	f.StringVar(&c.profile, "profile", "", "use the connection saved under this `NAME` (default $TROUPE_PROFILE, or that of 'troupe profile use')")
	f.Lookup("command-config").Hidden = true
}

// Layer is properties from one place.
type Layer struct {
	where   string
	Entries []protocol.ConfigEntry
	typed   bool // on the command line: what nobody knows is a mistake

	saved    bool // a profile
	implicit bool // the profile in use, which the command did not name

	// Written are the entries of a file before its config providers resolved them.
	Written  []protocol.ConfigEntry
	resolved providers.Resolved
}

// localLayer resolves the references in properties from a file of this machine.
func localLayer(where string, written []protocol.ConfigEntry) (Layer, error) {
	entries, resolved, err := providers.ResolveClient(written, func(key string) bool {
		_, ofClient := propertyNamed(key)
		_, ofRegistry := registryProperty(key)
		return ofClient || ofRegistry
	})
	if p, ok := errors.AsType[*problem.Error](err); ok {
		p.What += " of " + where
	}
	entries = slices.DeleteFunc(entries, func(e protocol.ConfigEntry) bool { return secret.IsProviderSetting(e.Key) })
	return Layer{where: where, Entries: entries, Written: written, resolved: resolved}, err
}

// Settle completes the flags of the command at hand from the places of properties, once. The strongest first: flags, -X, --config, the
// profile that --profile or $TROUPE_PROFILE names, $TROUPE_BROKERS, and the profile in use. That one counts only where nothing before names
// brokers: what opens one cluster must not be sent to another.
func (a *App) Settle() error {
	if a.settled || a.Cmd == nil {
		return nil
	}
	a.settled = true
	layers, err := a.layers()
	if err != nil {
		return err
	}
	return a.settleWith(layers)
}

func (a *App) settleWith(layers []Layer) error {
	a.Connection.layers = layers
	if !a.Completing {
		a.TLS.warner = &tlsWarner{terminal: a.Terminal}
	}
	s := &Settler{App: a, Cmd: a.Cmd}
	passed, err := s.Apply(layers)
	if err == nil {
		err = s.Finish()
	}
	if err != nil {
		for _, l := range layers {
			err = l.resolved.Hide(err)
		}
		return err
	}
	if len(passed) > 0 && !a.Quiet {
		a.Say("ignored properties: %s", strings.Join(passed, ", "))
	}
	return nil
}

// layers are the properties by the places they come from, the weakest first.
func (a *App) layers() (out []Layer, err error) {
	typed, file, err := a.flagLayers()
	if err != nil {
		return nil, err
	}
	named := a.Connection.profile
	if named == "" {
		named = a.Getenv("TROUPE_PROFILE")
	}
	elsewhere := a.Cmd.Flags().Changed("brokers") || a.Getenv("TROUPE_BROKERS") != "" || typed.namesBrokers() || file.namesBrokers() || a.Connection.Worker.namesBrokers()
	if named != "" || !elsewhere {
		saved, err := a.SavedLayer(named)
		if err != nil {
			return nil, err
		}
		saved.saved, saved.implicit = true, named == ""
		out = append(out, saved)
	}
	return append(out, a.Connection.Worker, file, typed), nil
}

// flagLayers returns the properties of -X and of --config.
func (a *App) flagLayers() (typed, file Layer, err error) {
	if typed, err = ParseOverrides(a.Connection.Overrides); err == nil && a.Connection.File != "" {
		file, err = PropertiesFile(a.Connection.File)
	}
	return typed, file, err
}

// SavedLayer is the profile of this name; of the one in use, if there is one, without.
func (a *App) SavedLayer(name string) (Layer, error) {
	saved, err := a.ReadProfiles()
	if err != nil {
		return Layer{}, err
	}
	if name == "" {
		name = saved.InUse
	}
	if name == "" {
		return Layer{}, nil
	}
	p, ok := saved.Profiles[name]
	if !ok {
		return Layer{}, saved.Unknown(name)
	}
	return p.layer(name)
}

func (l Layer) namesBrokers() bool {
	return slices.ContainsFunc(l.Entries, func(e protocol.ConfigEntry) bool { return Canonical(e.Key) == "bootstrap.servers" })
}

// Canonical is the first name of a property; the name itself if it is none.
func Canonical(name string) string {
	if p, ok := propertyNamed(name); ok {
		return p.names[0]
	}
	return name
}

func ParseOverrides(values []string) (Layer, error) {
	out := Layer{where: "-X", typed: true}
	for _, v := range values {
		key, value, found := strings.Cut(v, "=")
		if !found || key == "" {
			return out, problem.Usage("troupe profile properties lists them; -X KEY=VALUE", "%q is not KEY=VALUE", v)
		}
		out.Entries = append(out.Entries, protocol.ConfigEntry{Key: strings.TrimSpace(key), Value: strings.TrimSpace(value)})
	}
	return out, nil
}

// PropertiesFile reads the properties of a Java client.
func PropertiesFile(name string) (Layer, error) {
	entries, err := readProperties(name)
	if err != nil {
		return Layer{}, err
	}
	return localLayer(name, entries)
}

func readProperties(name string) ([]protocol.ConfigEntry, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, &problem.Error{What: "cannot read the client's properties", Why: err.Error(),
			Next: "--config FILE, as kafka-*.sh take with --command-config", Kind: problem.Invalid, Cause: err}
	}
	entries, err := config.ParseProperties(string(text))
	if err != nil {
		return nil, &problem.Error{What: "cannot read " + name, Why: err.Error(), Kind: problem.Invalid}
	}
	return entries, nil
}

// Apply sets every property to its strongest value and returns the names of those without effect.
func (s *Settler) Apply(layers []Layer) (passed []string, err error) {
	strongest := map[string]string{} // property to the place of its value
	for _, l := range layers {
		for _, e := range l.Entries {
			strongest[Canonical(e.Key)] = l.where
		}
	}
	module := slices.IndexFunc(layers, func(l Layer) bool {
		where, set := strongest[connect.JaasConfig]
		return set && l.where == where
	})
	for i, l := range layers {
		if where, set := strongest[PasswordFileProperty]; set && where == l.where {
			_ = s.flag("password", "") // the file replaces the password of a weaker layer
		}
		for _, e := range l.Entries {
			if _, ok := registryProperty(e.Key); ok {
				if !l.saved && s.Cmd.Flags().Lookup("registry") == nil {
					passed = append(passed, e.Key)
				}
				continue
			}
			p, known := propertyNamed(e.Key)
			if !known {
				if err := l.stranger(e.Key); err != nil {
					return nil, err
				}
				passed = append(passed, e.Key)
				continue
			}
			if strongest[p.names[0]] != l.where || i < module && connect.IsCredential(e.Key) {
				continue
			}
			if err := p.set(s, e.Value); err != nil {
				return nil, problem.Usage("'troupe profile properties' shows the valid values", "client property %s (%s): %v", e.Key, l.where, err)
			}
		}
		if where, set := strongest[PasswordFileProperty]; set && where == l.where {
			s.warnOfTwoPasswords(where)
		}
	}
	return passed, nil
}

// warnOfTwoPasswords runs after the layer that names the password file.
func (s *Settler) warnOfTwoPasswords(where string) {
	if a := s.App; a.SASL.File != "" && a.SASL.Password != "" && !s.Cmd.Flags().Changed("password") && a.Err != nil {
		a.Say("warning: %s: the inline password overrides %s; remove one of them", where, PasswordFileProperty)
	}
}

// stranger is the error of a property that is none of those that can be honoured; nil if it may be passed over.
func (l Layer) stranger(name string) error {
	if slices.Contains(tuningProperties, name) {
		return nil
	}
	p := problem.Usage("'troupe profile properties' lists the supported ones", "client property %s (%s) is unknown", name, l.where)
	near := display.Nearest(name, append(PropertyNames(), tuningProperties...))
	switch {
	case near != "":
		p.Next = fmt.Sprintf("did you mean %s? 'troupe profile properties' lists the supported ones", near)
	case restricts(name):
		p.What = fmt.Sprintf("client property %s (%s) is not supported", name, l.where)
	case !l.typed:
		return nil // files hold what others read: interceptors, registries
	}
	return p
}

// offline are the commands that talk to no broker, by their paths, and those of the tab key, which settle in silence: a profile that cannot
// be read does not stop them.
var offline = []string{cobra.ShellCompRequestCmd, cobra.ShellCompNoDescRequestCmd, "version", "dev", "start",
	"healthcheck", "connect", "mirror", "adopt", "debug", "audit", "cert", "profile", "completion", "help",
	"security", "config docs", "schema",
	"cluster recover", "demo", "migrate", "restore", "backup list", "backup verify"}

// SettleFor is settle before cmd runs, unless it talks to no broker or only prints its shape.
func (a *App) SettleFor(cmd *cobra.Command) error {
	if IsOffline(strings.TrimPrefix(cmd.CommandPath(), "troupe ")) {
		return nil
	}
	return a.SettleAnyway(cmd)
}

// SettleAnyway is settle for a command that talks to a broker this time, whatever it does at others.
func (a *App) SettleAnyway(cmd *cobra.Command) error {
	a.Cmd = cmd
	return a.Settle()
}

// IsOffline reports whether the command with this path talks to no broker.
func IsOffline(path string) bool {
	return slices.ContainsFunc(offline, func(p string) bool { return path == p || strings.HasPrefix(path, p+" ") })
}
