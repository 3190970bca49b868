package mirror

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// settleSides replaces --from and --to by their addresses, and keeps the client options of each. These stay in the
// process: connector settings are stored in a topic, where passwords do not belong.
func (m *mirrorFlags) settleSides(a *shell.App, cmd *cobra.Command) error {
	from, err := a.Side(cmd, m.from, m.fromConfig)
	if err != nil {
		return err
	}
	to, err := a.Side(cmd, m.to, m.toConfig)
	if err != nil {
		return err
	}
	const next = "--from and --to take a profile or an address; --from-config and --to-config take client properties"
	warnOfUnused(a, cmd, next, from, to)
	m.from, m.to = strings.Join(from.Brokers, ","), strings.Join(to.Brokers, ",")
	if m.from == m.to {
		return problem.Usage("", "--from and --to are the same cluster")
	}
	m.sides = map[string][]kgo.Opt{}
	m.sides[m.from], err = from.ClientOptions()
	if err == nil {
		m.sides[m.to], err = to.ClientOptions()
	}
	return err
}

// login gives a side's credentials only to clients of its address: stored settings may still name another cluster.
func (m *mirrorFlags) login(a *shell.App) mirror.Login {
	global := []kgo.Opt{kgo.RequestTimeoutOverhead(min(max(a.Timeout, time.Second), 15*time.Minute))} // kgo's bounds
	if a.Verbose {
		global = append(global, kgo.WithLogger(kgo.BasicLogger(a.Err, kgo.LogLevelInfo, nil)))
	}
	return func(properties connect.Config) (opts []kgo.Opt, err error) {
		opts, ok := m.sides[properties["bootstrap.servers"]]
		if !ok {
			opts, err = a.Login(properties)
		}
		return slices.Concat(global, opts), err
	}
}
