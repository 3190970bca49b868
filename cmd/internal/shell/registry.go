package shell

import (
	"cmp"
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	registryPrefix       = "schema.registry."
	registryURL          = "schema.registry.url"
	registryUserInfo     = "basic.auth.user.info"
	registryAuthSource   = "basic.auth.credentials.source"
	registryToken        = "bearer.auth.token"
	registryTLSPrefix    = "schema.registry.ssl."
	registryDefault      = "http://localhost:8081"
	registryResponseSize = 64 << 20 // at most
)

// registryProperties are apart from clientProperties, which would reject similar names in a file as misspellings.
// Their values are checked only by commands that use a registry.
var registryProperties = propertyDocs{
	{registryURL, []string{}, "--registry"},
	{registryUserInfo, []string{registryPrefix + registryUserInfo}, "USER:PASSWORD for the schema registry"},
	{registryAuthSource, []string{registryPrefix + registryAuthSource},
		"USER_INFO, URL, or SASL_INHERIT to send the broker's user and password"},
	{registryToken, []string{registryPrefix + registryToken}, "bearer token for the schema registry"},
	{registryTLSPrefix + "*", []string{}, "the ssl.* properties, for the schema registry"},
}

// registryProperty returns the main name of a registry property.
func registryProperty(name string) (string, bool) {
	for _, p := range registryProperties {
		if name == p.Property || slices.Contains(p.Also, name) {
			return p.Property, true
		}
	}
	return name, strings.HasPrefix(name, registryTLSPrefix)
}

func (l Layer) registrySettings() map[string]string {
	out := map[string]string{}
	for _, e := range l.Entries {
		if name, ok := registryProperty(e.Key); ok {
			out[name] = e.Value
		}
	}
	return out
}

// RegistryFlag adds --registry.
func (a *App) RegistryFlag(f *pflag.FlagSet) {
	f.StringVar(&a.Connection.registry, "registry", "",
		"schema registry `URL` (default $TROUPE_REGISTRY, or "+registryDefault+")")
}

// registrySettings merges the layers with the precedence of Settle. It leaves out those of another registry.
func (a *App) registrySettings() (_ map[string]string, named bool) {
	address := a.Getenv("TROUPE_REGISTRY")
	for _, l := range a.Connection.layers {
		if !l.implicit || address == "" {
			address = cmp.Or(l.registrySettings()[registryURL], address)
		}
	}
	named = a.Connection.registry != "" || address != ""
	address = cmp.Or(a.Connection.registry, address, registryDefault)
	out := map[string]string{}
	for _, l := range a.Connection.layers {
		settings := l.registrySettings()
		own := settings[registryURL]
		if l.implicit {
			own = cmp.Or(own, registryDefault)
		}
		if own == "" || strings.TrimRight(own, "/") == strings.TrimRight(address, "/") {
			maps.Copy(out, settings)
		}
	}
	out[registryURL] = address
	return out, named
}

// NamesRegistry reports whether a flag, the environment or a profile gives the URL of a registry.
func (a *App) NamesRegistry() bool {
	_, named := a.registrySettings()
	return named
}

// checkDefaultRegistry warns that the default registry may belong to another cluster, and refuses to delete in it.
func (a *App) checkDefaultRegistry() error {
	cfg, err := a.AddressConfig()
	if err != nil || slices.Contains(cfg.Brokers, "localhost:9092") || slices.Contains(cfg.Brokers, "127.0.0.1:9092") {
		return err
	}
	const doubt = "the default schema registry, " + registryDefault + ", may not belong to these brokers"
	if a.Cmd.Name() == "delete" {
		return problem.Usage("--registry URL", doubt)
	}
	a.Say("warning: " + doubt + "; set --registry")
	return nil
}

// Registry returns a client for the schema registry of this command. It sends the broker's user and password only with
// SASL_INHERIT. With ownFlags, for commands that use no broker, --user and the TLS flags are meant for the registry.
func (a *App) Registry(ownFlags bool) (*sr.Client, error) {
	settings, named := a.registrySettings()
	urls, err := parseRegistryURLs(settings[registryURL])
	if err == nil && !named {
		err = a.checkDefaultRegistry()
	}
	if err != nil {
		return nil, err
	}
	typed := func(flags ...string) bool { return ownFlags && slices.ContainsFunc(flags, a.Cmd.Flags().Changed) }
	inherit := typed("user") || strings.EqualFold(settings[registryAuthSource], "SASL_INHERIT")
	if inherit {
		settings[registryUserInfo], err = a.userInfo(typed("user"))
		if err != nil {
			return nil, err
		}
		settings[registryAuthSource], settings[registryToken] = "", ""
	}
	secure, err := a.registryTLS(settings)
	if err != nil {
		return nil, err
	}
	typedTLS := typed("tls", "tls-ca", "tls-cert", "tls-skip-verify") && a.TLS.Wanted()
	if typedTLS && slices.ContainsFunc(urls, func(u *url.URL) bool { return u.Scheme != "https" }) {
		return nil, problem.Usage("--registry https://HOST:PORT", "TLS flags need a registry URL with https")
	}
	if typedTLS || secure == nil && (inherit || a.isBrokerHost(urls[0].Hostname())) {
		secure = &a.TLS
	}
	return a.registryClient(urls, settings, secure)
}

// ForeignRegistry returns a client that has no credentials or TLS settings but those in address and the properties
// file. Either may be empty.
func (a *App) ForeignRegistry(address, file string) (_ *sr.Client, err error) {
	var layer Layer
	if file != "" {
		if layer, err = PropertiesFile(file); err != nil {
			return nil, err
		}
	}
	settings := layer.registrySettings()
	urls, err := parseRegistryURLs(cmp.Or(address, settings[registryURL]))
	if err != nil {
		return nil, err
	}
	secure, err := a.registryTLS(settings)
	if err != nil {
		return nil, err
	}
	return a.registryClient(urls, settings, secure)
}

// userInfo returns USER:PASSWORD. A user from the command line does not get the password that a profile or a file
// holds for the broker.
func (a *App) userInfo(typed bool) (string, error) {
	if a.SASL.User == "" {
		return "", problem.Usage("--user NAME, or the property "+registryUserInfo, "no user for the schema registry")
	}
	if f := a.Cmd.Flags(); typed && !f.Changed("password") && !f.Changed("password-file") {
		a.SASL.Password, a.SASL.File = "", ""
	}
	if err := a.AskPassword(); err != nil {
		return "", err
	}
	password, err := a.SASL.Secret(a.Getenv)
	a.SASL.Password = password // the file may be a pipe, and the broker's client needs it too
	return a.SASL.User + ":" + password, err
}

func (a *App) isBrokerHost(host string) bool {
	cfg, _ := a.AddressConfig() // invalid addresses match nothing
	return slices.ContainsFunc(cfg.Brokers, func(address string) bool {
		broker, _, _ := net.SplitHostPort(address)
		return strings.EqualFold(broker, host)
	})
}

// registryTLS returns nil without schema.registry.ssl.* properties.
func (a *App) registryTLS(settings map[string]string) (*tlsFlags, error) {
	properties := map[string]string{}
	for name, value := range settings {
		if strings.HasPrefix(name, registryTLSPrefix) {
			properties[strings.TrimPrefix(name, registryPrefix)] = value
		}
	}
	if len(properties) == 0 {
		return nil, nil
	}
	other, err := a.As(properties)
	if err != nil {
		return nil, err
	}
	return &other.TLS, nil
}

func parseRegistryURLs(list string) (urls []*url.URL, _ error) {
	for address := range strings.SplitSeq(list, ",") {
		if address = strings.TrimSpace(address); !strings.Contains(address, "://") {
			address = "http://" + address
		}
		u, err := url.Parse(address)
		if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
			// The address is not shown, since it may hold a password.
			return nil, problem.Usage("http://HOST:PORT or https://HOST:PORT", "invalid schema registry URL")
		}
		urls = append(urls, u)
	}
	return urls, nil
}

// hostTransports are by host name, because each verifies certificates for its own.
type hostTransports map[string]http.RoundTripper

func (h hostTransports) RoundTrip(r *http.Request) (*http.Response, error) {
	if t := h[r.URL.Hostname()]; t != nil {
		return t.RoundTrip(r)
	}
	return nil, errors.New("the host is not one of the schema registry's")
}

func (a *App) registryClient(urls []*url.URL, settings map[string]string, secure *tlsFlags) (*sr.Client, error) {
	opts, err := registryCredentials(urls[0].User, settings)
	if err != nil {
		return nil, err
	}
	var session *tls.Config
	if secure != nil {
		var current func() *tls.Config
		if current, err = secure.Config(); err != nil {
			return nil, err
		}
		session = current()
	}
	transport := hostTransports{}
	var addresses []string
	for _, u := range urls {
		u.User = nil // errors show the URL
		addresses = append(addresses, u.String())
		transport[u.Hostname()] = httpclient.ForHost(u.Hostname(), httpclient.Network{TLS: session, IdlePerHost: 8})
	}
	web := httpclient.New(httpclient.Options{
		Transport: transport, Timeout: a.Timeout, ResponseMax: registryResponseSize,
	})
	return sr.NewClient(append(opts, sr.URLs(addresses...), sr.UserAgent("troupe"), sr.HTTPClient(web))...)
}

func registryCredentials(inURL *url.Userinfo, settings map[string]string) ([]sr.ClientOpt, error) {
	source, info := strings.ToUpper(settings[registryAuthSource]), settings[registryUserInfo]
	switch {
	case source != "" && source != "USER_INFO" && source != "URL":
		return nil, problem.Usage("USER_INFO, with "+registryUserInfo,
			"%s=%s is not supported here", registryAuthSource, source)
	case settings[registryToken] != "":
		return []sr.ClientOpt{sr.BearerToken(settings[registryToken])}, nil
	case info != "" && source != "URL":
		user, password, ok := strings.Cut(info, ":")
		if !ok {
			return nil, problem.Usage("", "%s is not USER:PASSWORD", registryUserInfo)
		}
		return []sr.ClientOpt{sr.BasicAuth(user, password)}, nil
	case inURL != nil:
		password, _ := inURL.Password()
		return []sr.ClientOpt{sr.BasicAuth(inURL.Username(), password)}, nil
	}
	return nil, nil
}
