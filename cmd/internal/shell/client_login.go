package shell

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	safely "github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin"
)

const loginDialTimeout = 3 * time.Second

// Login has the options that properties of a Kafka client stand for: those of another cluster than the one of the command at hand, whose flags say nothing about it.
// Addresses are not among them.
func (a *App) Login(properties connect.Config) ([]kgo.Opt, error) {
	other, err := a.As(properties)
	if err != nil {
		return nil, err
	}
	for _, file := range []string{other.TLS.CA, other.TLS.Cert, other.TLS.Key, other.SASL.File} { // a command may be given a pipe, a connector may not
		if err := safely.Check(file); err != nil && !errors.Is(err, fs.ErrNotExist) { // who reads that says which setting names it
			return nil, err
		}
	}
	return other.ClientOptions()
}

// ClientOptions returns the options of a client with the App's TLS, SASL and properties, but without addresses.
func (a *App) ClientOptions() ([]kgo.Opt, error) {
	open, err := a.TLS.Dialer(loginDialTimeout)
	if err != nil {
		return nil, err
	}
	auth, err := a.Mechanism()
	opts := append(a.Options, kgo.Dialer(open), admin.Software(Version))
	if auth != nil {
		opts = append(opts, kgo.SASL(auth))
	}
	return opts, err
}

// As is a client that has these properties, and nothing of the command line.
func (a *App) As(properties connect.Config) (*App, error) {
	other := &App{Terminal: a.Terminal, Timeout: a.Timeout, Quiet: true, Completing: true} // nobody is asked for a password
	other.TLS.byKafka, other.ExtraPlugins = true, a.ExtraPlugins
	other.TLS.warner = cmp.Or(a.TLS.warner, &tlsWarner{terminal: a.Terminal})
	other.SASL.ForConnectors = true
	client := &cobra.Command{Use: "client"}
	other.TLS.Register(client.Flags())
	other.SASL.Register(client.Flags())
	s := &Settler{App: other, Cmd: client}
	if _, err := s.Apply([]Layer{LayerOf("settings", properties)}); err != nil {
		return nil, err
	}
	return other, s.Finish()
}

func LayerOf(where string, properties connect.Config) Layer {
	out := Layer{where: where}
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		out.Entries = append(out.Entries, protocol.ConfigEntry{Key: name, Value: properties[name]})
	}
	return out
}
