package server

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/httpserver"
	"github.com/troupe-broker/troupe/transport/ssl"
)

const (
	// usersSetting names the file of those who may log in to a worker. Kafka Connect has that name in a file of JAAS, which only a JVM is told of.
	usersSetting = "rest.basic.auth.file"
	// BasicAuthClass is what has Kafka Connect ask for a password, in rest.extension.classes.
	BasicAuthClass = "BasicAuthSecurityRestExtension"
)

// door is where a worker is asked.
type door struct {
	url       string // for other workers and for people
	users     rest.Users
	protected bool // it serves its own machine alone
	server    *http.Server
	others    *http.Client // asks other workers, as this one is asked
	handler   httpserver.Switch
	failed    chan error
	log       *slog.Logger
}

// openDoor listens as the settings say; who asks hears that the worker is starting, until serve. broker is an address that other workers reach too.
func openDoor(config connect.Config, broker string, log *slog.Logger) (*door, error) {
	addresses := workerListeners(config)
	d := &door{users: rest.Users(config[usersSetting]), protected: config["protected.mode"] != "false" && !asksWho(config), failed: make(chan error, len(addresses)), log: log}
	d.handler.Set(http.HandlerFunc(rest.Starting))
	d.server = httpserver.New(&d.handler, slog.New(slog.DiscardHandler))
	d.server.ReadTimeout = time.Minute
	for i, address := range addresses {
		at, l, err := d.listen(config, address)
		if err != nil {
			d.server.Close()
			return nil, err
		}
		if i == 0 {
			d.url = d.advertised(config, at, l.Addr(), broker)
		}
		go func() { d.failed <- httpserver.Serve(d.server, l) }()
	}
	return d, nil
}

func workerListeners(config connect.Config) []string {
	return connect.SplitList(strings.ToLower(cmp.Or(strings.Trim(config["listeners"], ", "), "http://:8083")))
}

// checkLogin refuses users that nobody could log in as, and extensions that are not here: a worker that passes one over may be open where its owner believes it closed.
func checkLogin(config connect.Config) error {
	users := rest.Users(config[usersSetting])
	for _, class := range config.List("rest.extension.classes") {
		if shell.LastPart(class) != BasicAuthClass {
			return problem.Usage("remove it; "+usersSetting+"=FILE enables basic authentication", "bad setting rest.extension.classes: %s is not supported: Java classes cannot be loaded", class)
		}
		if users == "" {
			return problem.Usage(usersSetting+"=FILE, with the password file from the KafkaConnect entry of your JAAS file", "rest.extension.classes enables basic authentication, but no password file is set")
		}
	}
	if users == "" {
		return nil
	}
	if err := users.Check(); err != nil {
		return problem.Usage("a file with NAME: PASSWORD in each line", "bad setting %s: %v", usersSetting, err)
	}
	return nil
}

// asksWho reports whether nobody gets in to a worker without a password or a certificate.
func asksWho(config connect.Config) bool {
	_, certificate := httpsSettings(config)("ssl.client.auth")
	plain := slices.ContainsFunc(workerListeners(config), func(address string) bool { return !strings.HasPrefix(address, "https:") })
	return config[usersSetting] != "" || certificate == "required" && !plain
}

// listen opens one of listeners.
func (d *door) listen(config connect.Config, address string) (*url.URL, net.Listener, error) {
	at, err := url.Parse(address)
	if err != nil || at.Scheme != "http" && at.Scheme != "https" || at.Host == "" {
		return nil, nil, problem.Usage("--set listeners=http://:8083", "bad setting listeners: %q is not http://HOST:PORT", address)
	}
	var session *tls.Config
	if at.Scheme == "https" {
		if session, d.others, err = httpserver.TLS(httpsSettings(config), d.log); err != nil {
			return nil, nil, &problem.Error{What: "bad setting", Why: err.Error(), Kind: problem.Invalid, Cause: err}
		}
	}
	host := net.JoinHostPort(at.Hostname(), cmp.Or(at.Port(), "8083"))
	l, err := net.Listen("tcp", host)
	if err != nil {
		err = listenFailure(&node.ListenError{Setting: "listeners", Address: host, Err: err})
		if p, ok := err.(*problem.Error); ok {
			p.Next = strings.Replace(p.Next, "another broker", "another worker", 1)
		}
		return nil, nil, err
	}
	if session != nil {
		return at, tls.NewListener(l, session), nil
	}
	if d.users != "" && !l.Addr().(*net.TCPAddr).IP.IsLoopback() {
		d.log.Warn("basic authentication without TLS: passwords are sent in cleartext", "listener", address, "next", "listeners=https://:8083, with ssl.keystore.location")
	}
	return at, l, nil
}

// httpsSettings are those of ssl. for listeners, which can have their own. Source: RestServerConfig, SSLUtils.
func httpsSettings(config connect.Config) ssl.Settings {
	return func(name string) (key, value string) {
		if value, own := config["listeners.https."+name]; own {
			return "listeners.https." + name, value
		}
		value, set := config[name]
		if !set && name == "ssl.endpoint.identification.algorithm" {
			value = "https" // another worker is given passwords
		}
		return name, value
	}
}

// advertised is how others reach this listener. One on every address of the machine is reached at the one that reaches the brokers.
func (d *door) advertised(config connect.Config, at *url.URL, listens net.Addr, broker string) string {
	host := cmp.Or(config["rest.advertised.host.name"], at.Hostname())
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
		if c, err := net.Dial("udp", broker); err == nil { // which sends nothing
			if !d.protected {
				host = c.LocalAddr().(*net.UDPAddr).IP.String()
			}
			c.Close()
		}
	}
	_, port, _ := net.SplitHostPort(listens.String())
	return fmt.Sprintf("%s://%s", at.Scheme, net.JoinHostPort(host, cmp.Or(config["rest.advertised.port"], port)))
}
