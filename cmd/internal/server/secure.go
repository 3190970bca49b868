package server

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/ssl/authority"
)

// What `start --secure` makes once, in storage.SecureDirName beside the metadata log. All nodes of a cluster have the same but for the last two.
const (
	AuthorityFile   = "ca.pem"
	SigningFile     = "ca.key"
	peersFile       = "peer.secret"
	AdminFile       = "admin.properties" // for Kafka's tools
	AdminSecretFile = "admin.password"
	brokerFile      = "broker.pem"
	workerUsersFile = "connect.users" // with connect.enable

	adminUser = "admin"
	// renewBefore is how long before its end a certificate is made anew, which is looked at every renewEvery.
	renewBefore, renewEvery = 30 * 24 * time.Hour, 24 * time.Hour
)

// Secured is a broker that lets nobody in who does not belong.
type Secured struct {
	Dir        string
	CA         *authority.Issued
	hosts      []string // for which the broker's certificate is
	password   string   // of the first user
	peerSecret string
	fresh      bool  // dir was not there before this start
	unlisted   error // why hosts lacks the addresses of the network interfaces
}

// secure makes what is missing for settings that are safe, and returns those that the owner has not set himself.
func secure(settings *config.Broker, hosts ...string) (s *Secured, extra []string, err error) {
	if s, err = securedAt(settings); err != nil {
		return nil, nil, err
	}
	if _, err := os.Stat(filepath.Join(s.Dir, AuthorityFile)); errors.Is(err, fs.ErrNotExist) {
		if settings.Peer.Listener != "" {
			return nil, nil, &problem.Error{What: "this node lacks the cluster's CA", Why: s.Dir + " does not exist",
				Next: "existing cluster: restore " + s.Dir + " from a backup or another node; " +
					"new cluster: run troupe cert init " + s.Dir + " once, and copy it to the other nodes"}
		}
		_, err := os.Lstat(s.Dir)
		s.fresh = errors.Is(err, fs.ErrNotExist)
		if err := MakeAuthority(s.Dir); err != nil {
			return nil, nil, err
		}
	}
	if err := s.Read(); err != nil {
		return nil, nil, &problem.Error{What: "cannot use the files of --secure", Why: err.Error(), Next: "put " + s.Dir + " back from a backup; or remove it, and give all clients the new " + AuthorityFile, Cause: err}
	}
	secret, _ := os.ReadFile(filepath.Join(s.Dir, peersFile))
	s.peerSecret = strings.TrimSpace(string(secret))
	s.hosts, s.unlisted = hostsOf(settings, hosts...)
	if err := s.certify(time.Now()); err != nil {
		return nil, nil, err
	}
	more, err := s.workerSettings(settings)
	return s, append(s.settings(settings), more...), err
}

// withdraw takes away the directory that a start has made which was then refused: the data may be somebody else's, and Kafka does not start beside it.
func (s *Secured) withdraw() {
	if s != nil && s.fresh {
		_ = os.RemoveAll(s.Dir) // why the start was refused matters more
	}
}

// securedAt is where such a broker has its files, if its settings allow it to be one. Nothing is read or made.
func securedAt(settings *config.Broker) (*Secured, error) {
	data, err := filepath.Abs(settings.MetadataLogDir)
	if err != nil {
		return nil, err
	}
	return &Secured{Dir: filepath.Join(data, storage.SecureDirName)}, closed(settings)
}

// stillSecure refuses a start that would drop what --secure has kept up so far: the flag is easily forgotten, and nothing would say so.
func stillSecure(settings *config.Broker) error {
	dir := filepath.Join(settings.MetadataLogDir, storage.SecureDirName)
	if _, err := os.Stat(filepath.Join(dir, brokerFile)); err != nil || settings.Rights != nil {
		return nil
	}
	return problem.Usage("troupe start --secure; to turn security off, remove "+filepath.Join(dir, brokerFile)+
		" and set authorizer.class.name=",
		"this broker was started with --secure before: without it, ACLs and the audit trail would be off")
}

// closed refuses listeners by which others get in without saying who they are.
func closed(settings *config.Broker) error {
	if _, set := config.Find(settings.Values().Static, "listeners"); !set {
		return nil
	}
	for _, l := range settings.Listeners {
		ip, err := netip.ParseAddr(l.Host)
		local := l.Host == "localhost" || err == nil && ip.IsLoopback()
		if !local && !l.Authenticates() && !wantsCertificate(settings, l) {
			return problem.Usage("leave listeners out, or name SASL_SSL://"+l.Address(), "--secure requires authentication on every listener, and %s has none", l)
		}
	}
	return nil
}

// wantsCertificate reports whether nobody gets in by a listener without one.
func wantsCertificate(settings *config.Broker, l config.Listener) bool {
	_, certificate := settings.SSL(l)("ssl.client.auth")
	return l.Encrypts() && certificate == "required"
}

// MakeAuthority makes what the nodes of a cluster share. The directory must not have it yet.
func MakeAuthority(dir string) error {
	ca, err := authority.New("troupe "+dir, time.Now())
	if err != nil {
		return err
	}
	private, err := ca.Private()
	if err != nil {
		return err
	}
	dir, err = filepath.Abs(dir)
	if err != nil {
		return err
	}
	password := rand.Text()
	admin := fmt.Sprintf("# The initial super user. Kafka's tools accept this file as --command-config.\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n"+
		"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s\";\n"+
		"ssl.truststore.type=PEM\nssl.truststore.location=%s\n", adminUser, password, filepath.Join(dir, AuthorityFile))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, f := range []struct {
		name string
		text []byte
	}{{SigningFile, private}, {peersFile, []byte(rand.Text() + "\n")}, {AdminFile, []byte(admin)}, {AdminSecretFile, []byte(password + "\n")}, {AuthorityFile, ca.Chain()}} { // the last one says that all are there
		if err := writeSecret(filepath.Join(dir, f.name), f.text); err != nil {
			return err
		}
	}
	return nil
}

func (s *Secured) Read() error {
	chain, err := os.ReadFile(filepath.Join(s.Dir, AuthorityFile))
	if err != nil {
		return err
	}
	private, err := os.ReadFile(filepath.Join(s.Dir, SigningFile))
	if err != nil {
		return err
	}
	if s.CA, err = authority.Read(chain, private); err != nil {
		return fmt.Errorf("%s: %w", s.Dir, err)
	}
	password, err := os.ReadFile(filepath.Join(s.Dir, AdminSecretFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // it was put away
	}
	if err != nil {
		return err
	}
	text, err := textfile.Secret(password)
	if err != nil {
		return fmt.Errorf("%s: %w", filepath.Join(s.Dir, AdminSecretFile), err)
	}
	s.password = strings.TrimSpace(text)
	return nil
}

// hostsOf are the names and addresses by which clients and nodes may reach the broker.
// With an error, the addresses of the network interfaces are missing.
func hostsOf(settings *config.Broker, more ...string) ([]string, error) {
	out := append([]string{"localhost", "127.0.0.1", "::1"}, more...)
	if name, err := os.Hostname(); err == nil {
		out = append(out, name)
	}
	for _, l := range slices.Concat(settings.Listeners, settings.Advertised, settings.RegistryListeners(),
		settings.CatalogListeners()) {
		out = append(out, l.Host)
	}
	for _, l := range settings.ConsoleListeners() {
		out = append(append(out, l.Host), settings.List("console.allowed.hosts")...)
	}
	if host, _, err := net.SplitHostPort(settings.Peer.Reached); err == nil {
		out = append(out, host)
	}
	addresses, err := net.InterfaceAddrs()
	for _, a := range addresses {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil && !prefix.Addr().IsLinkLocalUnicast() {
			out = append(out, prefix.Addr().String())
		}
	}
	out = slices.DeleteFunc(out, func(h string) bool { ip, err := netip.ParseAddr(h); return h == "" || err == nil && ip.IsUnspecified() })
	slices.Sort(out)
	return slices.Compact(out), err
}

// certify makes the broker's certificate anew if there is none, if it ends soon, or if it is for other hosts. The broker reads it by itself.
// A host too many counts, too: the renewed certificate would lack it, and a broker that runs takes no such one (ssl.allow.san.changes).
func (s *Secured) certify(now time.Time) error {
	file := filepath.Join(s.Dir, brokerFile)
	if text, err := os.ReadFile(file); err == nil {
		if has, err := authority.Read(text, text); err == nil && now.Before(has.Leaf.NotAfter.Add(-renewBefore)) && has.Leaf.CheckSignatureFrom(s.CA.Leaf) == nil &&
			len(has.Leaf.DNSNames)+len(has.Leaf.IPAddresses) == len(s.hosts) && !slices.ContainsFunc(s.hosts, func(h string) bool { return has.Leaf.VerifyHostname(h) != nil }) {
			return nil
		}
	}
	made, err := s.CA.Issue("broker", s.hosts, now)
	if err != nil {
		return err
	}
	return WriteIssued(file, made)
}

// renew keeps the certificate valid until ctx ends.
func (s *Secured) renew(ctx context.Context, log *slog.Logger) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(renewEvery):
		}
		if err := s.certify(time.Now()); err != nil {
			log.Error("the broker's certificate cannot be renewed", slog.String("dir", s.Dir), slog.Any("error", err))
		}
	}
}

// settings are those that make a broker safe, as far as its owner has not set them.
func (s *Secured) settings(settings *config.Broker) (out []string) {
	static := givenSettings(settings)
	add := func(key, value string) {
		if _, set := config.Find(static, key); !set {
			out = append(out, key+"="+value)
		}
	}
	broker, ca := filepath.Join(s.Dir, brokerFile), filepath.Join(s.Dir, AuthorityFile)
	add("listeners", "SASL_SSL://:9092")
	add("authorizer.class.name", config.StandardAuthorizer)
	add("super.users", "User:"+adminUser)
	add("audit.dir", filepath.Join(s.Dir, "audit"))
	if _, own := config.Find(static, "ssl.keystore.location"); !own {
		add("ssl.keystore.type", "PEM")
		add("ssl.keystore.location", broker)
	}
	if len(settings.ConsoleListeners()) > 0 {
		add("console.security.protocol", "SSL")
	}
	listeners := slices.Concat(settings.Listeners, settings.RegistryListeners(), settings.CatalogListeners(),
		settings.ConsoleListeners())
	for _, l := range listeners { // clients show what 'troupe cert issue' has made
		value := func(name string) string { _, v := settings.SSL(l)(name); return v }
		if auth := value("ssl.client.auth"); l.Encrypts() && (auth == "required" || auth == "requested") && value("ssl.truststore.location")+value("ssl.truststore.certificates") == "" {
			own := "listener.name." + strings.ToLower(l.Name) + ".ssl.truststore."
			add(own+"type", "PEM")
			add(own+"location", ca)
		}
	}
	if settings.Peer.Listener != "" {
		add("peer.secret", s.peerSecret)
		add("peer.security.protocol", "SSL")
		for key, value := range map[string]string{"keystore.type": "PEM", "keystore.location": broker, "truststore.type": "PEM", "truststore.location": ca, "client.auth": "required"} {
			add("listener.name.peer.ssl."+key, value)
		}
	}
	return out
}

// workerSettings are those of connect.enable, as far as the owner has not set them: the worker is the first user to the broker, and lets nobody in but him, over TLS.
func (s *Secured) workerSettings(settings *config.Broker) (out []string, err error) {
	given, enabled := settings.Worker()
	if !enabled {
		return nil, nil
	}
	add := func(key, value string) {
		if _, set := given[key]; !set {
			out = append(out, config.WorkerPrefix+key+"="+value)
		}
	}
	ca, users := filepath.Join(s.Dir, AuthorityFile), filepath.Join(s.Dir, workerUsersFile)
	add("listeners", "https://:8083")
	add(usersSetting, users)
	if given["ssl.keystore.location"]+given["listeners.https.ssl.keystore.location"] == "" {
		for key, value := range map[string]string{"keystore.type": "PEM", "keystore.location": filepath.Join(s.Dir, brokerFile), "truststore.type": "PEM", "truststore.location": ca} {
			add("listeners.https.ssl."+key, value)
		}
	}
	if _, own := config.Find(settings.Values().Static, "ssl.keystore.location"); !own {
		add("ssl.truststore.location", ca)
	}
	if s.password == "" {
		return out, nil
	}
	if given["sasl.username"]+given["sasl.jaas.config"]+given[shell.TokenURLProperty] == "" {
		add("sasl.username", adminUser)
		add(shell.PasswordFileProperty, filepath.Join(s.Dir, AdminSecretFile))
	}
	if _, err := os.Stat(users); given[usersSetting] == "" && errors.Is(err, fs.ErrNotExist) {
		return out, os.WriteFile(users, []byte(adminUser+": "+s.password+"\n"), 0o600)
	}
	return out, nil
}

// admit makes the first user, if nobody can log in yet, and says what clients need; nothing without --secure.
func (s *Secured) admit(ctx context.Context, n *node.Node, log *slog.Logger) error {
	if s == nil {
		return nil
	}
	go s.renew(ctx, log)
	if s.unlisted != nil {
		log.Warn("cannot list the network interfaces: the broker's certificate lacks their addresses",
			slog.Any("error", s.unlisted), slog.Any("hosts", s.hosts),
			slog.String("next", "name the host in advertised.listeners, or allow AF_NETLINK for the service"))
	}
	if s.password != "" {
		if err := n.FirstUser(ctx, adminUser, s.password); err != nil {
			return &problem.Error{What: "cannot create the first user", Why: err.Error(), Next: "start again", Cause: err}
		}
	}
	log.Info("secured: clients need a user and the CA certificate", slog.String("authority", filepath.Join(s.Dir, AuthorityFile)),
		slog.String("next", fmt.Sprintf("troupe profile create %s --use -b %s --tls-ca %s --user %s --password-file %s", adminUser, firstOf(n.KafkaAddresses()),
			filepath.Join(s.Dir, AuthorityFile), adminUser, filepath.Join(s.Dir, AdminSecretFile))))
	return nil
}

// firstOf is an address by which a client on this machine reaches the broker.
func firstOf(addresses []string) string {
	for _, a := range addresses {
		if host, port, err := net.SplitHostPort(a); err == nil {
			if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
				host = "localhost"
			}
			return net.JoinHostPort(host, port)
		}
	}
	return "localhost:9092"
}

// WriteIssued puts a certificate and its key in the place of a file, which only its owner can read.
func WriteIssued(file string, c *authority.Issued) error {
	private, err := c.Private()
	if err != nil {
		return err
	}
	if err := writeSecret(file+".new", append(c.Chain(), private...)); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// writeSecret makes a file that only its owner can read. One that is there would keep its owner and its rights, and may be a link.
func writeSecret(file string, text []byte) error {
	if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}
