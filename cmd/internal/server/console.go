package server

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/adminapi"
	"github.com/troupe-broker/troupe/transport/console"
)

const (
	consoleSetting = "console.listener"
	consolePort    = 9680
)

// consoleServices returns the console, if it is enabled. It responds with 503 until startConsole.
func (b *broker) consoleServices() []node.Service {
	listeners := b.settings.ConsoleListeners()
	if len(listeners) == 0 {
		return nil
	}
	b.console.Set(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "the broker is starting", http.StatusServiceUnavailable)
	}))
	return []node.Service{{
		Setting: consoleSetting, Listeners: listeners, AnyPort: b.consoleAnyPort, OwnGuard: true,
		Handler: func(*node.Node) http.Handler { return &b.console },
	}}
}

func (b *broker) startConsole(n *node.Node) (stop func()) {
	urls := n.ServiceURLs(consoleSetting)
	if len(urls) == 0 {
		return func() {}
	}
	config := b.consoleConfig(n)
	api := adminapi.New(config)
	b.console.Set(api)
	b.log.Info("console listening", "url", urls[0])
	if !config.SignIn && reach(b.settings.String(consoleSetting)) == anyMachine {
		b.log.Warn("the console serves only this machine: the broker has no authentication", "next", "--secure")
	}
	return api.Close
}

// consoleConfig makes the console a client of the node that has none of the node's credentials.
func (b *broker) consoleConfig(n *node.Node) adminapi.Config {
	s := b.settings
	target, _ := s.ConsoleTarget()
	c := adminapi.Config{
		Kafka:    admin.Config{Brokers: []string{reachedAt(s, target, n.KafkaAddresses())}, Version: shell.Version},
		ReadOnly: s.Bool("console.read.only"), HideContents: s.Bool("console.hide.record.contents"),
		SignIn: target.Authenticates(), AdmitRemote: b.checkHostACLs(n), Pages: consolePages(),
		Hosts:      slices.Concat(s.List("console.allowed.hosts"), []string{s.ConsoleListeners()[0].Host}),
		PathPrefix: s.String("console.path.prefix"), UserClaim: s.OAuth(target.Name).Subject, OIDC: b.consoleOIDC(),
	}
	if c.SignIn {
		c.Hosts, _ = hostsOf(s, c.Hosts...) // the address that a request arrives on is accepted anyway
	}
	if target.Encrypts() {
		c.Kafka.TLS = brokerTrust(s.SSL(target), b.secured)
	}
	if urls := n.ServiceURLs(registrySetting); len(urls) > 0 {
		at := max(0, slices.IndexFunc(s.RegistryListeners(), config.Listener.Encrypts))
		c.Registry = ownUpstream(urls[at], s.SSL(s.RegistryListeners()[at]))
	}
	if b.worker != nil {
		c.Connect = ownUpstream(workerListeners(b.worker.settings)[0], httpsSettings(b.worker.settings))
	}
	return c
}

// consoleOIDC returns nil without an identity provider.
func (b *broker) consoleOIDC() *adminapi.OIDC {
	s := b.settings
	if s.String("console.oidc.issuer.url") == "" {
		return nil
	}
	o := &adminapi.OIDC{
		Issuer: s.String("console.oidc.issuer.url"), ClientID: s.String("console.oidc.client.id"),
		ClientSecret: s.String("console.oidc.client.secret"), UseIDToken: s.String("console.oidc.token") == "id",
		Scopes: s.List("console.oidc.scopes"),
	}
	o.Parameters, _ = url.ParseQuery(s.String("console.oidc.parameters")) // the setting is validated
	if file := caFile(s.String("console.oidc.ca.location")); file != "" {
		if _, err := file.pool(); err != nil {
			b.log.Warn("users cannot sign in by redirect until console.oidc.ca.location is readable", "error", err)
		}
		o.Transport = file
	}
	return o
}

// consolePages loads the pages at the first request, which keeps that work out of the broker's start.
func consolePages() http.Handler {
	pages := sync.OnceValue(console.Handler)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { pages().ServeHTTP(w, r) })
}

// checkHostACLs keeps out remote users who could gain from the brokers seeing the console's address.
func (b *broker) checkHostACLs(n *node.Node) func(string, netip.Addr) error {
	return func(user string, from netip.Addr) error {
		client := acl.Client{Address: from}
		if user != "" {
			client.Principal = "User:" + user
		}
		if policy := b.settings.Rights; policy == nil || !policy.RestrictsHost(n.Images().Load().ACLs(), client) {
			return nil
		}
		return &problem.Error{
			What: "host-specific ACLs apply to this user", Why: "brokers would see the console's address, not yours",
			Next: "run 'troupe console' on your own machine", Kind: problem.Auth,
		}
	}
}

// consoleRow describes the console for troupe security check.
func consoleRow(b *config.Broker, l config.Listener) doorRow {
	r := doorRow{Door: consoleSetting + " " + registryURL(l), From: diagnose.ThisMachine, State: doorOK}
	r.Who, r.May = anybody, mayClients(b)
	if target, _ := b.ConsoleTarget(); target.Authenticates() {
		r.From, r.Who = reach(l.Address()), "authenticated users of the broker"
	}
	if b.Bool("console.read.only") {
		r.May += "; read-only"
	}
	return r.judged(l.Encrypts(), "")
}

// consoleURLs is the text for the banner.
func consoleURLs(nodes []*node.Node) string {
	var urls []string
	for _, n := range nodes {
		urls = append(urls, n.ServiceURLs(consoleSetting)...)
	}
	return cmp.Or(strings.Join(urls, " "), "off: see "+consoleSetting)
}

// withConsole returns the flags with the console of node i (from 0) in --set, and whether that may use any port. Only
// --console-port gives further nodes one. A console that the user did not ask for never stops dev.
func (d devFlags) withConsole(i int, own []string) (_ *devFlags, anyPort bool) {
	with := func(address string) *devFlags {
		out := d
		out.set = slices.Concat(d.set, []string{consoleSetting + "=" + address})
		return &out
	}
	if d.consolePort != 0 {
		return with(fmt.Sprint("localhost:", int(d.consolePort)+i)), false
	}
	if i > 0 {
		return with(""), false
	}
	given, err := BrokerSettings("", nil, slices.Concat(own, d.set))
	if err != nil {
		return &d, false // nodeSettings reports it
	}
	_, set := config.Find(given.Values().Static, consoleSetting)
	if _, possible := given.ConsoleTarget(); set || !possible {
		return &d, false
	}
	return with(fmt.Sprint("localhost:", d.unclaimed(consolePort))), true
}
