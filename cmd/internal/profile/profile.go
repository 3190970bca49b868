package profile

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func Command(a *shell.App) *cobra.Command {
	c := shell.Noun("profile", "Save connections and choose between them", profileCreate(a), profileList(a), profileUse(a), profileShow(a), profileDelete(a), a.ProfileProperties())
	c.Aliases = []string{"profiles"}
	c.Long = `Save connections as named profiles. Choose one with --profile NAME, $TROUPE_PROFILE or 'troupe profile use'.

Precedence, highest first: flags, -X, --config FILE, the profile in --profile or $TROUPE_PROFILE, $TROUPE_BROKERS,
and the profile in use, which applies only if nothing else names brokers. Profiles are stored in
troupe/profiles.yaml in your configuration directory, or in $TROUPE_PROFILES, readable only by you.`
	return c
}

// profileRow is a line of profile list.
type profileRow struct {
	Name     string `json:"name"`
	InUse    bool   `json:"in_use"`
	Brokers  string `json:"bootstrap_servers"`
	Protocol string `json:"security_protocol"`
	User     string `json:"user"`
}

type profileRows []profileRow

func (rows profileRows) Table() [][]string {
	out := [][]string{{"", "NAME", "BROKERS", "PROTOCOL", "USER"}}
	for _, r := range rows {
		mark := " "
		if r.InUse {
			mark = "*"
		}
		out = append(out, []string{mark, r.Name, r.Brokers, r.Protocol, display.OrDash(r.User)})
	}
	return out
}

func savedProfilesRows(s shell.SavedProfiles) profileRows {
	rows := profileRows{}
	for _, name := range slices.Sorted(maps.Keys(s.Profiles)) {
		p := s.Profiles[name]
		r := profileRow{Name: name, InUse: name == s.InUse, Brokers: p["bootstrap.servers"], Protocol: p["security.protocol"], User: p["sasl.username"]}
		if r.Protocol == "" {
			r.Protocol = "PLAINTEXT"
		}
		complete, _ := p.WithSecrets() // without the file, the list lacks only the user
		if who, err := shell.ParseJaas(complete["sasl.jaas.config"]); err == nil && r.User == "" {
			r.User = who.User
		}
		rows = append(rows, r)
	}
	return rows
}

func profileList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the saved connections", Args: shell.ArgCount(0, 0, "no arguments")}
	return shell.Prints(a, cmd, func(context.Context, []string) (profileRows, error) {
		saved, err := a.ReadProfiles()
		if err != nil {
			return nil, err
		}
		return savedProfilesRows(saved), nil
	})
}

// profileView is what profile show prints.
type profileView struct {
	Name       string            `json:"name"`
	Properties map[string]string `json:"properties" doc:"of a Kafka client; secrets are not shown"`
}

func (v profileView) Table() [][]string {
	out := [][]string{{"PROPERTY", "VALUE"}}
	for _, key := range slices.Sorted(maps.Keys(v.Properties)) {
		out = append(out, []string{key, v.Properties[key]})
	}
	return out
}

func profileShow(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "show [NAME]", Short: "Show the properties of a saved connection", Args: shell.ArgCount(0, 1, "at most one name"), ValidArgsFunction: a.CompleteProfiles,
	}
	return shell.Prints(a, cmd, func(_ context.Context, args []string) (v profileView, err error) {
		saved, err := a.ReadProfiles()
		if err != nil {
			return v, err
		}
		v.Name = saved.InUse
		if len(args) > 0 {
			v.Name = args[0]
		}
		if v.Name == "" {
			return v, &problem.Error{What: "no profile is in use", Next: "troupe profile list; troupe profile use NAME", Kind: problem.NotFound}
		}
		p, ok := saved.Profiles[v.Name]
		if !ok {
			return profileView{}, saved.Unknown(v.Name)
		}
		v.Properties = maps.Clone(map[string]string(p))
		for key := range v.Properties {
			if IsSecret(key) {
				v.Properties[key] = "(secret)"
			}
		}
		return v, nil
	})
}

// IsSecret reports whether a property holds what nobody shall read over a shoulder. Files also have those of other programs, as the login to a registry.
func IsSecret(key string) bool {
	return rest.Telling(key) || strings.HasSuffix(key, "basic.auth.user.info")
}

func profileUse(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "use NAME", Short: "Use a saved connection from now on; --none for none", Args: shell.ArgCount(0, 1, "one name, or --none"), ValidArgsFunction: a.CompleteProfiles,
	}
	none := cmd.Flags().Bool("none", false, "use no saved connection")
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(_ context.Context, args []string) (admin.Changes, error) {
		if *none != (len(args) == 0) {
			return nil, problem.Usage("troupe profile use NAME, or troupe profile use --none", "no profile given")
		}
		return changeProfiles(a, func(saved *shell.SavedProfiles) (admin.Change, error) {
			if *none {
				saved.InUse = ""
				return admin.Change{Name: "none", Done: "in use"}, nil
			}
			if _, ok := saved.Profiles[args[0]]; !ok {
				return admin.Change{}, saved.Unknown(args[0])
			}
			saved.InUse = args[0]
			return admin.Change{Name: args[0], Done: "in use"}, nil
		})
	})
}

func profileDelete(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm"}, Short: "Delete a saved connection", Args: shell.ArgCount(1, 1, "one name"), ValidArgsFunction: a.CompleteProfiles,
	}
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(_ context.Context, args []string) (admin.Changes, error) {
		return changeProfiles(a, func(saved *shell.SavedProfiles) (admin.Change, error) {
			if _, ok := saved.Profiles[args[0]]; !ok {
				return admin.Change{}, saved.Unknown(args[0])
			}
			delete(saved.Profiles, args[0])
			if saved.InUse == args[0] {
				saved.InUse = ""
			}
			return admin.Change{Name: args[0], Done: "deleted"}, nil
		})
	})
}

// changeProfiles reads the file, changes it and writes it.
func changeProfiles(a *shell.App, change func(*shell.SavedProfiles) (admin.Change, error)) (admin.Changes, error) {
	saved, err := a.ReadProfiles()
	if err != nil {
		return nil, err
	}
	row, err := change(&saved)
	if err != nil {
		return nil, err
	}
	if err := a.WriteProfiles(saved); err != nil {
		return nil, err
	}
	return admin.Changes{row}, nil
}

func profileCreate(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Save the connection that the other flags describe", Args: shell.ArgCount(1, 1, "one name"),
		Long: "Save the values of -b, --tls..., --user, --password-file, --timeout, -X and --config. Secrets are\n" +
			"saved only with --store-secrets. Otherwise those of --config stay in that file, which the profile\n" +
			"reads at each use, and a password comes from --password-file, $TROUPE_PASSWORD or a prompt.",
		Example: "  troupe profile create local -b localhost:9092 --use\n  troupe profile create prod -b k1:9093,k2:9093 --tls-ca ca.pem --user alice --password-file ~/.alice\n" +
			"  troupe profile create work --config client.properties",
	}
	f := cmd.Flags()
	use := f.Bool("use", false, "use it from now on")
	force := f.Bool("force", false, "replace a connection of that name")
	store := f.Bool("store-secrets", false, "also save passwords and keys, in cleartext, in a file that only you can read")
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(_ context.Context, args []string) (admin.Changes, error) {
		var file shell.Layer
		var err error
		if a.Connection.File != "" {
			file, err = shell.PropertiesFile(a.Connection.File)
			if err != nil {
				return nil, err
			}
		}
		p, err := describedConnection(a, cmd, file)
		if err != nil {
			return nil, err
		}
		var secretsIn string
		if !*store {
			secretsIn, err = leaveSecretsInFile(p, a.Connection.File, file.Written)
			if err != nil {
				return nil, err
			}
		}
		return changeProfiles(a, func(saved *shell.SavedProfiles) (admin.Change, error) {
			if _, there := saved.Profiles[args[0]]; there && !*force {
				return admin.Change{}, problem.Usage("--force replaces it", "profile %q already exists", args[0])
			}
			saved.Profiles[args[0]] = p
			done := "saved in " + a.ProfilesPath()
			if secretsIn != "" {
				done += ", reads its secrets from " + secretsIn
			}
			if *use {
				saved.InUse, done = args[0], done+", in use"
			}
			return admin.Change{Name: args[0], Done: done}, nil
		})
	})
}

// describedConnection is the connection that the flags of cmd describe, checked as a command that uses it does.
func describedConnection(a *shell.App, cmd *cobra.Command, file shell.Layer) (shell.SavedProfile, error) {
	typed, err := shell.ParseOverrides(a.Connection.Overrides)
	if err != nil {
		return nil, err
	}
	p := shell.SavedProfile{}
	flags := shell.SavedProfile(flagProperties(a, cmd)).Entries()
	for _, entries := range [][]protocol.ConfigEntry{file.Written, typed.Entries, flags} { // references stay references
		for _, e := range entries {
			isPath := strings.HasSuffix(e.Key, ".location") || e.Key == shell.PasswordFileProperty ||
				e.Key == shell.KeytabProperty
			if e.Value != "" && isPath && !strings.HasPrefix(e.Value, "${") {
				if e.Value, err = filepath.Abs(e.Value); err != nil {
					return nil, err
				}
			}
			p[shell.Canonical(e.Key)] = e.Value
		}
	}
	flagged := a.TLS.Wanted() || a.SASL.Wanted() // flags count beside any security.protocol
	if p["bootstrap.servers"] == "" {
		return nil, problem.Usage("troupe profile create NAME -b HOST:PORT", "no brokers given")
	}
	s := &shell.Settler{App: a, Cmd: cmd}
	if _, err := s.Apply([]shell.Layer{file, typed}); err != nil {
		return nil, err
	}
	if err := s.Finish(); err != nil {
		return nil, err
	}
	if flagged {
		p["security.protocol"] = securityProtocol(a.TLS.Wanted(), a.SASL.Wanted())
	}
	return p, nil
}

// flagProperties are the flags that were given, as the properties they stand for.
func flagProperties(a *shell.App, cmd *cobra.Command) map[string]string {
	out := map[string]string{}
	set := func(flag, property, value string) {
		if cmd.Flags().Changed(flag) {
			out[property] = value
		}
	}
	set("brokers", "bootstrap.servers", strings.Join(a.Brokers, ","))
	set("timeout", "request.timeout.ms", strconv.FormatInt(a.Timeout.Milliseconds(), 10))
	set("tls-ca", "ssl.truststore.location", a.TLS.CA)
	set("tls-cert", "ssl.certificate.location", a.TLS.Cert)
	set("tls-key", "ssl.key.location", a.TLS.Key)
	set("tls-skip-verify", "enable.ssl.certificate.verification", strconv.FormatBool(!a.TLS.Insecure))
	set("user", "sasl.username", a.SASL.User)
	set("sasl-mechanism", "sasl.mechanism", a.SASL.Name)
	set("password", "sasl.password", a.SASL.Password)
	set("password-file", shell.PasswordFileProperty, a.SASL.File)
	return out
}

func securityProtocol(secure, login bool) string {
	out := "PLAINTEXT"
	if secure {
		out = "SSL"
	}
	if login {
		out = "SASL_" + out
	}
	return out
}
