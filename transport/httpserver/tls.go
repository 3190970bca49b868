package httpserver

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"

	"github.com/troupe-broker/troupe/actors/env/hostname"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/transport/ssl"
)

// TLS reads certificates and returns the configuration of a listener, and a client for requests to its peers. Each new
// connection uses the certificates that are in the files at that time.
func TLS(settings ssl.Settings, log *slog.Logger) (*tls.Config, *http.Client, error) {
	stores, err := ssl.Open(settings, true)
	if err != nil {
		return nil, nil, err
	}
	warn := func() {
		for _, text := range stores.Warnings() {
			log.Warn(text)
		}
	}
	warn()
	renew := func() {
		if renewed, err := stores.Renew(false); err != nil {
			log.Error("cannot reload the certificate; keeping the previous one", "error", err)
		} else if renewed {
			log.Info("certificate reloaded", "expires", stores.Expires())
			warn()
		}
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		renew()
		host, _, _ := net.SplitHostPort(address) // the dialer reports it
		return (&tls.Dialer{Config: hostname.Bind(stores.Client(), host)}).DialContext(ctx, network, address)
	}
	peers := httpclient.NewTransport(httpclient.Network{DialTLS: dial, Proxy: httpclient.Direct})
	client := httpclient.New(httpclient.Options{
		Transport: peers, ResponseMax: httpclient.Unlimited, FollowRedirects: true,
	})
	session := stores.Server()
	current := session.GetConfigForClient
	session.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		renew()
		return current(hello)
	}
	return session, client, nil
}
