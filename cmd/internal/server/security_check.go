package server

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// doorRow is one way into a broker.
type doorRow struct {
	Door  string `json:"door" doc:"the listener's setting and address"`
	From  string `json:"from" doc:"from where it can be reached"`
	Who   string `json:"who" doc:"which clients can connect"`
	May   string `json:"may" doc:"their permissions"`
	State string `json:"state" doc:"ok; readable: not encrypted; guessable: its secret is short; open: unauthenticated access from other machines"`
	Next  string `json:"next,omitempty" doc:"how to secure it"`
}

type doorRows []doorRow

func (rows doorRows) Table() [][]string {
	out := [][]string{{"LISTENER", "FROM", "WHO", "MAY", "STATE"}}
	for _, r := range rows {
		out = append(out, []string{r.Door, r.From, r.Who, r.May, r.State})
	}
	for _, r := range rows {
		if r.Next != "" {
			out = append(out, nil, []string{r.Door + ": " + r.Next})
		}
	}
	return out
}

func SecurityCheck(a *shell.App) *cobra.Command {
	var o startOptions
	cmd := &cobra.Command{
		Use: "check", Short: "Show who can reach each listener of a broker, and with which permissions", Args: shell.ArgCount(0, 0, "no arguments; settings go into --settings and --set"),
		Long: "Read a broker's settings like 'troupe start', and show for each listener who can connect, from\n" +
			"where, and with which permissions. Needs no running broker. The exit code is 4 if unauthenticated\n" +
			"clients on other machines have access.",
		Example: "  troupe security check --settings server.properties\n  troupe security check --set listeners=PLAINTEXT://:9092 --open\n  troupe security check --secure",
	}
	f := cmd.Flags()
	f.StringVar(&o.file, "settings", "", "the properties `FILE` of the broker; --config is the same here")
	f.BoolVar(&o.secure, "secure", false, "check as for 'troupe start --secure'; no files are created")
	f.BoolVar(&o.open, "open", false, "check as for 'troupe start --open'")
	f.StringArrayVar(&o.set, "set", nil, "a setting, `KEY=VALUE`, that overrides the file; may be repeated")
	return shell.Prints(a, cmd, func(context.Context, []string) (rows doorRows, err error) {
		o.file = cmp.Or(o.file, a.Connection.File)
		settings, err := o.foresee()
		if err != nil {
			return nil, err
		}
		rows = doorsOf(settings)
		for _, r := range rows {
			if r.State == doorOpen {
				return rows, &problem.Error{What: "the broker would be open to other machines", Why: r.Door + " has no authentication", Next: r.Next, Kind: problem.Unhealthy}
			}
		}
		return rows, nil
	})
}

// foresee are the settings that a start would have.
func (o *startOptions) foresee() (*config.Broker, error) {
	if o.open {
		o.set = append(o.set, "protected.mode=false")
	}
	settings, err := o.readFirst()
	if err != nil || !o.secure {
		return settings, err
	}
	s, err := securedAt(settings)
	if err != nil {
		return nil, err
	}
	s.peerSecret = "generated when the node starts"
	worker, err := s.workerSettings(settings) // which writes nothing without a password
	if err != nil {
		return nil, err
	}
	o.set = slices.Concat(o.set, s.settings(settings), worker)
	return o.read()
}

const (
	doorOK        = "ok"
	doorReadable  = "readable"
	doorGuessable = "guessable"
	doorOpen      = "open"
	anybody       = "anybody"
	Certified     = "clients with a certificate from a trusted CA"
	anyMachine    = "any machine"
)

func doorsOf(b *config.Broker) (out doorRows) {
	for _, l := range b.Listeners {
		out = append(out, clientDoor(b, l))
	}
	if b.Peer.Listener != "" {
		r := doorRow{Door: "peer.listeners " + b.Peer.Listener, From: reach(b.Peer.Listener), Who: "nodes with the peer.secret", May: "full access, as a node", State: doorOK}
		if !b.Peer.Authenticates() {
			r.Who = anybody
		}
		encrypted := b.String("peer.security.protocol") == "SSL" && !b.Peer.Mixed
		next := "set peer.secret, the same on all nodes"
		if b.Peer.SecretOptional {
			next += ", then remove peer.secret.required=false"
		}
		out = append(out, r.judged(encrypted, next).keptBy(b, "peer.secret"))
		if b.Peer.Accepted != "" {
			r.Who = "nodes with peer.secret.accepted"
			out = append(out, r.judged(encrypted, "").keptBy(b, "peer.secret.accepted"))
		}
	}
	if b.HTTPListener != "" {
		r := doorRow{Door: "http.listener " + b.HTTPListener, From: reach(b.HTTPListener), Who: anybody, May: "see health and metrics, which name topics and groups", State: doorOK}
		l := config.Listener{Name: config.HTTP, Protocol: b.String("http.security.protocol")}
		switch {
		case wantsCertificate(b, l):
			r.Who = Certified
		case r.From == anyMachine && b.Bool("protected.mode"):
			r.Who, r.May = "this machine; others only for health", "see metrics, which name topics and groups"
		}
		out = append(out, r.judged(l.Encrypts(), "leave protected.mode on, or bind http.listener to localhost"))
	}
	for _, l := range b.RegistryListeners() {
		out = append(out, serviceRow(b, l, "schema.registry", b.RegistryAllowsAnonymous()))
	}
	for _, l := range b.CatalogListeners() {
		out = append(out, serviceRow(b, l, "iceberg.catalog", b.CatalogAllowsAnonymous()))
	}
	for _, l := range b.ConsoleListeners() {
		out = append(out, consoleRow(b, l))
	}
	return append(out, workerDoors(b)...)
}

// serviceRow describes a listener of the schema registry or the Iceberg catalog, whose settings have the prefix.
func serviceRow(b *config.Broker, l config.Listener, prefix string, anonymous bool) doorRow {
	r := doorRow{Door: prefix + ".listeners " + registryURL(l), From: reach(l.Address()), State: doorOK}
	r.Who, r.May = anybody, mayClients(b)
	next := "start with --secure and use https, or bind it to localhost"
	optIn := b.Bool(prefix + ".allow.anonymous")
	if optIn {
		next = "remove " + prefix + ".allow.anonymous"
	}
	switch {
	case wantsCertificate(b, l):
		r.Who = Certified
	case !anonymous:
		r.Who = "authenticated users of the broker"
	case b.HoldsStrangers():
		r.Who = "anybody, as " + acl.Anonymous
	case b.Protects() && optIn:
		r.Who = "authenticated users of the broker; anybody on this machine"
	case b.Protects():
		r.From = diagnose.ThisMachine
	}
	return r.judged(l.Encrypts(), next)
}

// workerDoors are the listeners of the worker of connect.enable.
func workerDoors(b *config.Broker) (out doorRows) {
	settings, enabled := b.Worker()
	if !enabled {
		return nil
	}
	for _, address := range workerListeners(settings) {
		scheme, at, _ := strings.Cut(address, "://")
		r := doorRow{Door: config.WorkerPrefix + "listeners " + address, From: reach(at), Who: anybody, May: "run connectors, with the worker's permissions and the broker's files", State: doorOK}
		switch {
		case settings[usersSetting] != "":
			r.Who = "users in " + config.WorkerPrefix + usersSetting
		case asksWho(settings):
			r.Who = Certified
		case settings["protected.mode"] != "false":
			r.From = diagnose.ThisMachine
		}
		out = append(out, r.judged(scheme == "https", "enable authentication: "+config.WorkerPrefix+usersSetting+"=FILE"))
	}
	return out
}

// clientDoor is a listener of Kafka's clients.
func clientDoor(b *config.Broker, l config.Listener) doorRow {
	r := doorRow{Door: l.String(), From: reach(l.Address()), Who: anybody, May: mayClients(b), State: doorOK}
	_, certificate := b.SSL(l)("ssl.client.auth")
	switch {
	case l.Authenticates():
		r.Who = "users that authenticate with " + strings.Join(b.SaslMechanisms(l.Name), ", ")
	case l.Encrypts() && certificate == "required":
		r.Who = Certified
	}
	if r.Who == anybody && b.Protects() {
		r.From = diagnose.ThisMachine
	}
	if r.Who == anybody && b.HoldsStrangers() {
		r.Who = "anybody, as " + acl.Anonymous
	}
	return r.judged(l.Encrypts(), "start with --secure, or require authentication: SASL_SSL://"+l.Address())
}

// mayClients is what those may do who are let in.
func mayClients(b *config.Broker) string {
	if b.Rights == nil {
		return "do everything"
	}
	may := "do what ACLs allow"
	if super := b.String("super.users"); super != "" {
		may += "; full access for " + super
	}
	if b.Rights.Open {
		may += "; resources without ACLs are open to all users"
	}
	return may
}

// secretMin is the length, in bytes, below which a secret counts as one that can be guessed. Guesses at peer.listeners are not slowed down: whoever shares an
// address with a node could keep that out, and whoever is dialed once can guess at home.
const secretMin = 16

// keptBy is a door that was judged, and has the secret of a setting.
func (r doorRow) keptBy(b *config.Broker, setting string) doorRow {
	if r.From != diagnose.ThisMachine && r.State != doorOpen && len(b.String(setting)) < secretMin {
		next := fmt.Sprintf("%s can be guessed: generate one of at least %d characters, with 'openssl rand -hex 16'", setting, secretMin)
		r.State, r.Next = doorGuessable, strings.TrimSuffix(next+"; "+r.Next, "; ")
	}
	return r
}

// judged gives a door its state.
func (r doorRow) judged(encrypted bool, next string) doorRow {
	switch {
	case r.From == diagnose.ThisMachine:
	case r.Who == anybody:
		r.State, r.Next = doorOpen, next
	case !encrypted && !strings.HasPrefix(r.Who, diagnose.ThisMachine):
		r.State, r.Next = doorReadable, "traffic is not encrypted: enable TLS"
	}
	return r
}

// reach is from where an address can be reached.
func reach(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return anyMachine
	}
	if ip, err := netip.ParseAddr(host); host == "localhost" || err == nil && ip.IsLoopback() {
		return diagnose.ThisMachine
	}
	return anyMachine
}
