package connectors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// MirrorMaker's names.
var (
	mirrorConnectors = []string{"MirrorSourceConnector", "MirrorCheckpointConnector", "MirrorHeartbeatConnector"}
	mirrorClass      = regexp.MustCompile(`(^|\.)MirrorSource(Connector)?$`)
	mirrorStatuses   = regexp.MustCompile(`^mm2-status\.(.+)\.internal$`)
	mirroredTopic    = regexp.MustCompile(`^status-topic-(.+):connector-MirrorSourceConnector$`)
)

// Mirror is a flow from another cluster.
type Mirror struct {
	Source     string       `json:"source" doc:"the alias of the source cluster"`
	Connector  string       `json:"connector,omitempty" doc:"if a Connect worker runs the flow"`
	State      worker.State `json:"state"`
	Activities []Activity   `json:"activities"`
	Topics     []string     `json:"topics" doc:"the topics that it has written to, by their names on the target"`

	Lags map[string]link.ReportedLag `json:"lags,omitempty" doc:"by topic, as the mirror's tasks last reported"`
}

// ReadLags adds what the flow has reported to this cluster, if the principal may read that.
func (m *Mirror) ReadLags(ctx context.Context, c *admin.Client) error {
	if !c.May(ctx, protocol.ACLRead, protocol.ACLTopic, link.StateTopic(m.Source)) {
		return nil
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	store, err := link.OpenStore(ctx, c.Client, m.Source, true)
	if err != nil {
		return fmt.Errorf("the lag of the mirror of %s: %w", m.Source, err)
	}
	defer store.Close()
	m.Lags = store.ReportedLags(cmp.Or(m.Connector, mirrorConnectors[0]), c.Config().Now())
	return nil
}

// Mirrors finds the flows of troupe mirror and MirrorMaker by their status topics. With an error it returns the rest.
func Mirrors(ctx context.Context, c *admin.Client) (out []Mirror, _ error) {
	topics, err := c.Admin.ListTopics(ctx)
	for _, topic := range topics.Names() {
		if match := mirrorStatuses.FindStringSubmatch(topic); match != nil &&
			c.May(ctx, protocol.ACLRead, protocol.ACLTopic, topic) {
			m, failed := readMirror(ctx, c, match[1], topic)
			err = errors.Join(err, failed)
			if len(m.Activities) > 0 {
				out = append(out, m)
			}
		}
	}
	return out, err
}

func readMirror(ctx context.Context, c *admin.Client, source, topic string) (Mirror, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	m := Mirror{Source: source}
	statuses, err := readStore(ctx, c.Client, topic, storeSizeMax)
	if err != nil {
		return m, err
	}
	for key, value := range statuses {
		if match := mirroredTopic.FindStringSubmatch(key); match != nil && value != nil {
			m.Topics = append(m.Topics, match[1])
		}
	}
	for _, name := range mirrorConnectors {
		m.Activities = append(m.Activities, Activities(statuses, name)...)
	}
	for _, a := range m.Activities {
		if state := worker.State(a.State); m.State == "" || state == worker.StateFailed {
			m.State = state
		}
	}
	slices.Sort(m.Topics)
	slices.SortFunc(m.Activities, func(a, b Activity) int { return cmp.Compare(a.Name, b.Name) })
	// A process that was killed leaves its last states behind.
	if !c.May(ctx, protocol.ACLDescribe, protocol.ACLGroup, source+"-mm2") {
		return m, fmt.Errorf("the state of the mirror of %s is as last reported: "+
			"only DESCRIBE on the group %[1]s-mm2 shows whether it runs", source)
	}
	groups, err := c.Admin.DescribeGroups(ctx, source+"-mm2")
	group := groups[source+"-mm2"]
	if err = cmp.Or(err, group.Err); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return m, fmt.Errorf("cannot tell whether the mirror of %s runs: %w", source, err)
	}
	if len(group.Members) == 0 {
		m.State = worker.StateUnassigned
	}
	return m, nil
}

// SetMirrorState pauses or resumes a flow that Mirrors found. It does not wait for the flow.
func SetMirrorState(ctx context.Context, c *admin.Client, source string, to worker.State) error {
	topic := "mm2-configs." + source + ".internal"
	topics, err := c.Admin.ListTopics(ctx, topic)
	if err != nil {
		return err
	}
	if !topics.Has(topic) {
		return &problem.Error{What: fmt.Sprintf("no mirror of %q", source), Kind: problem.NotFound}
	}
	for _, name := range mirrorConnectors {
		if err := SetState(ctx, c.Client, topic, name, to); err != nil {
			return err
		}
	}
	return nil
}

// Mirrors returns the flows that run as connectors. With an error it returns what it could read.
func (w Worker) Mirrors(ctx context.Context) (out []Mirror, _ error) {
	all, err := w.expanded(ctx)
	for _, one := range all {
		if c := Summarize(one.Info.Config, one.Status); mirrorClass.MatchString(c.Class) {
			topics, failed := w.Topics(ctx, c.Connector)
			err = errors.Join(err, failed)
			out = append(out, Mirror{cmp.Or(one.Info.Config["source.cluster.alias"], "source"), c.Connector, c.State,
				[]Activity{{c.Connector, string(c.State), c.Error}}, topics, nil})
		}
	}
	return out, err
}
