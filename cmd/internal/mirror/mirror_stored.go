package mirror

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/connectors"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const sourceServers = "source.cluster.bootstrap.servers"

// open returns the station of a flow for a subcommand. Without a file, the topics and the mode are those that the
// mirror has stored, and flags that contradict them are refused.
func (m *mirrorFlags) open(a *shell.App, ctx context.Context, cmd *cobra.Command, f mirror.Flow) (*station, error) {
	s, err := stationCommand(a, m.login(a), f)
	if err != nil {
		return nil, err
	}
	if m.sides != nil {
		err = s.adoptStored(ctx, cmd)
	}
	if has := s.Connectors[0]; !m.allTopics() && !sameSet(m.topics, has.List("topics")) {
		s.topics = m.topics
		if !selects(cmd) {
			err = problem.Usage("omit --topics", "%s applies to the whole mirror, whose topics are %s",
				cmd.Name(), has["topics"])
		}
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func sameSet(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

func (s *station) adoptStored(ctx context.Context, cmd *cobra.Command) error {
	all, err := connectors.ReadStore(ctx, s.Client, s.Worker["config.storage.topic"])
	given := s.Connectors[0]
	value := all["connector-"+given["name"]]
	if err != nil || value == nil {
		return err
	}
	var entry struct{ Properties connect.Config }
	if err := json.Unmarshal(value, &entry); err != nil {
		return fmt.Errorf("reading the mirror's stored settings: %w", err)
	}
	stored := entry.Properties
	keeps := stored.Bool("keep.offsets")
	if cmd.Flags().Changed("keep-offsets") && keeps != given.Bool("keep.offsets") {
		return problem.Usage("omit --keep-offsets", "the mirror was started with --keep-offsets=%t", keeps)
	}
	for _, c := range s.Connectors {
		c["topics"], c["keep.offsets"] = cmp.Or(stored["topics"], ".*"), strconv.FormatBool(keeps)
		var own struct{ Properties connect.Config }
		if json.Unmarshal(all["connector-"+c["name"]], &own) == nil {
			adoptRules(c, own.Properties)
		}
	}
	return s.checkSource(ctx, stored.List(sourceServers))
}

// checkSource refuses a --from that is neither a stored address nor the mirror's source by its cluster ID. A mistyped
// address must not pass for a source that is down.
func (s *station) checkSource(ctx context.Context, stored []string) error {
	given := s.Connectors[0]
	if slices.ContainsFunc(given.List(sourceServers), func(at string) bool { return slices.Contains(stored, at) }) {
		return nil
	}
	if err := s.login.CheckSource(ctx, given); err != nil {
		return &problem.Error{
			What: given[sourceServers] + " is not known as the mirror's source", Why: err.Error(),
			Next: "--from " + strings.Join(stored, ","), Kind: problem.Invalid,
		}
	}
	return nil
}

// explained gives the mirror's errors their exit codes and advice.
func explained(err error) error {
	switch {
	case errors.Is(err, link.ErrNotFound):
		return &problem.Error{What: err.Error(), Next: "troupe mirror status lists them", Kind: problem.NotFound}
	case errors.Is(err, mirror.ErrSourceUp):
		return &problem.Error{What: err.Error(), Kind: problem.Unhealthy,
			Next: "fix the cause, or fail over with --force"}
	case errors.Is(err, link.ErrWrongCluster):
		return &problem.Error{What: err.Error(), Kind: problem.Invalid,
			Next: "check the addresses; a second source needs a file that gives it another alias"}
	}
	return err
}
