package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/internal/shutdown"
	"github.com/troupe-broker/troupe/transport/admin/connectors"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/adminapi"
	"github.com/troupe-broker/troupe/transport/httpserver"
)

// Console is troupe console.
func Console(a *shell.App) *cobra.Command {
	var config adminapi.Config
	var listen, worker string
	cmd := &cobra.Command{
		Use: "console", Short: "Serve the web console and the HTTP API for any Kafka cluster",
		Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "Serve the web console and /api/v1 to this machine, until Ctrl-C. With credentials from flags or a\n" +
			"profile, every user of this machine acts with them. Without any, users sign in if the cluster\n" +
			"requires it. To serve other machines, set console.listener on a broker with authentication.",
		Example: "  troupe console -b kafka1:9092\n" +
			"  troupe console --read-only --registry localhost:8081 --connect localhost:8083",
	}
	f := cmd.Flags()
	f.StringVar(&listen, "listen", "", "listen on `HOST:PORT` (default 127.0.0.1:9680, or any free port)")
	a.RegistryFlag(f)
	f.Lookup("registry").Usage = "schema registry `URL` (default $TROUPE_REGISTRY, or none)"
	f.StringVar(&worker, "connect", "", "`URL` of a Connect worker (default $TROUPE_CONNECT, or none)")
	f.BoolVar(&config.ReadOnly, "read-only", false, "refuse every change")
	f.BoolVar(&config.HideContents, "hide-record-contents", false, "do not show keys, values and headers")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx, cancel := shutdown.UntilHangup(cmd.Context())
		defer cancel()
		if err := completeConsole(ctx, a, &config, cmp.Or(worker, a.Getenv("TROUPE_CONNECT"))); err != nil {
			return err
		}
		address, stop, err := ServeConsole(listen, config)
		if err != nil {
			return err
		}
		defer stop()
		if listen != "" && reach(listen) == anyMachine {
			a.Say("warning: requests from other machines are refused; use an SSH tunnel, or " + consoleSetting)
		}
		a.Say("Console  %s\nStop:    Ctrl-C", address)
		<-ctx.Done()
		return nil
	}
	return cmd
}

// completeConsole adds the connections that the flags describe, and finds out whether users must sign in.
func completeConsole(ctx context.Context, a *shell.App, c *adminapi.Config, worker string) (err error) {
	if a.SASL.User != "" { // read once: the file may be a pipe
		if err = a.AskPassword(); err == nil {
			a.SASL.Password, err = a.SASL.Secret(a.Getenv)
		}
		if err != nil {
			return err
		}
	}
	c.Connect, err = workerUpstream(a, worker)
	if err != nil {
		return err
	}
	c.Registry, err = registryUpstream(a)
	if err != nil {
		return err
	}
	c.Kafka, err = a.AdminConfig()
	if err != nil {
		return err
	}
	c.Kafka.Warn, c.Kafka.Info, c.Kafka.Progress = nil, nil, nil
	_, err = c.Kafka.ClientOptions(ctx)
	c.SignIn = err != nil && c.Kafka.SASL == nil && problem.Explain(err).Kind == problem.Auth
	if c.SignIn {
		return nil
	}
	return err
}

func registryUpstream(a *shell.App) (u adminapi.Upstream, _ error) {
	if !a.NamesRegistry() {
		return u, nil
	}
	client, err := a.Registry(false)
	if err != nil {
		return u, err
	}
	address := client.OptValue(sr.URLs).([]string)[0]
	u.URL, u.Transport = func() string { return address }, client.OptValue(sr.HTTPClient).(*http.Client).Transport
	if basic := client.OptValues(sr.BasicAuth); len(basic) == 2 {
		u.User, u.Password = basic[0].(string), basic[1].(string)
	}
	u.Token = client.OptValue(sr.BearerToken).(string)
	return u, nil
}

// workerUpstream authenticates with the credentials in the URL, or else with --user if the connection is private.
func workerUpstream(a *shell.App, address string) (u adminapi.Upstream, _ error) {
	if address == "" {
		return u, nil
	}
	at, ok := connectors.ParseAddress(address)
	if !ok {
		return u, problem.Usage("--connect http://HOST:PORT", "invalid Connect worker URL")
	}
	secure, err := a.TLS.Config()
	if err != nil {
		return u, err
	}
	if at.User != nil {
		u.User = at.User.Username()
		u.Password, _ = at.User.Password()
	} else if at.Scheme == "https" || reach(at.Host) != anyMachine {
		u.User, u.Password = a.SASL.User, a.SASL.Password
	}
	at.User = nil // errors show the URL
	u.URL = at.String
	u.Transport = httpclient.ForHost(at.Hostname(), httpclient.Network{TLS: secure()})
	return u, nil
}

// ServeConsole serves the console to this machine until stop. An empty address means the default port, or any free
// port if that is in use.
func ServeConsole(address string, config adminapi.Config) (url string, stop func(), err error) {
	socket, err := net.Listen("tcp", cmp.Or(address, fmt.Sprint("127.0.0.1:", consolePort)))
	if address == "" && errors.Is(err, syscall.EADDRINUSE) {
		socket, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return "", nil, &problem.Error{
			What: "cannot listen on " + address, Why: problem.Innermost(err), Next: "a free HOST:PORT", Cause: err,
		}
	}
	host, _, _ := net.SplitHostPort(address)
	config.Pages, config.Hosts = consolePages(), []string{host}
	api := adminapi.New(config)
	server := httpserver.New(api, slog.New(slog.DiscardHandler))
	server.ReadTimeout, server.WriteTimeout, server.MaxHeaderBytes = time.Minute, 2*time.Minute, 64<<10
	go func() { _ = server.Serve(socket) }()
	return "http://" + firstOf([]string{socket.Addr().String()}), func() { api.Close(); _ = server.Close() }, nil
}
