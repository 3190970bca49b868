package cli

import (
	"errors"
	"io/fs"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	safely "github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin"
)

const loginDialTimeout = 3 * time.Second

// login has the options that properties of a Kafka client stand for: those of another cluster than the one of the command at hand, whose flags say nothing about it.
// Addresses are not among them.
func (a *app) login(properties connect.Config) ([]kgo.Opt, error) {
	other, err := a.as(properties)
	if err != nil {
		return nil, err
	}
	for _, file := range []string{other.tls.ca, other.tls.cert, other.tls.key, other.sasl.file} { // a command may be given a pipe, a connector may not
		if err := safely.Check(file); err != nil && !errors.Is(err, fs.ErrNotExist) { // who reads that says which setting names it
			return nil, err
		}
	}
	open, err := other.tls.dialer(loginDialTimeout)
	if err != nil {
		return nil, err
	}
	auth, err := other.mechanism()
	opts := append(other.options, kgo.Dialer(open), kgo.SoftwareNameAndVersion("troupe", admin.SoftwareVersion(version)))
	if auth != nil {
		opts = append(opts, kgo.SASL(auth))
	}
	return opts, err
}

// as is a client that has these properties, and nothing of the command line.
func (a *app) as(properties connect.Config) (*app, error) {
	other := &app{terminal: a.terminal, timeout: a.timeout, quiet: true, completing: true} // nobody is asked for a password
	other.tls.byKafka, other.extraPlugins = true, a.extraPlugins
	client := &cobra.Command{Use: "client"}
	other.tls.register(client.Flags())
	other.sasl.register(client.Flags())
	s := &settler{app: other, cmd: client}
	if _, err := s.apply([]layer{layerOf("settings", properties)}); err != nil {
		return nil, err
	}
	return other, s.finish()
}

func layerOf(where string, properties connect.Config) layer {
	out := layer{where: where}
	for name, value := range properties {
		out.entries = append(out.entries, protocol.ConfigEntry{Key: name, Value: value})
	}
	return out
}
