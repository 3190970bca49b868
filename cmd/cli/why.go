package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
)

// reason is one thing that is so with what a name stands for, said for people.
type reason struct {
	Of       string     `json:"of" doc:"what the name stands for: group, topic, transaction, client, connector or task"`
	Name     string     `json:"name"`
	Status   string     `json:"status" doc:"ok, warn: slow or at risk, or fail: something does not work"`
	Says     string     `json:"says" doc:"a sentence"`
	Evidence []string   `json:"evidence" doc:"what was seen"`
	Since    *time.Time `json:"since" doc:"null if that is not known"`
	Next     string     `json:"next,omitempty" doc:"what to do about it"`
}

type reasons []reason

func (all reasons) table() (out [][]string) {
	for i, r := range all {
		if i == 0 || all[i-1].Of != r.Of {
			if i > 0 {
				out = append(out, nil)
			}
			out = append(out, []string{r.Of + " " + r.Name})
		}
		out = append(out, []string{"  " + r.Status + "  " + r.Says})
		for _, line := range r.Evidence {
			out = append(out, []string{"        " + line})
		}
		if r.Next != "" {
			out = append(out, []string{"        -> " + r.Next})
		}
	}
	return out
}

// note adds a reason. The first one that is not ok is the one to read, so worse comes before better in every list of rules.
func (all *reasons) note(status, says, next string, evidence ...string) *reason {
	evidence = slices.DeleteFunc(evidence, func(line string) bool { return line == "" })
	*all = append(*all, reason{Status: status, Says: says, Next: next, Evidence: append([]string{}, evidence...)})
	return &(*all)[len(*all)-1]
}

// of says what the reasons are about.
func (all reasons) of(kind, name string) reasons {
	for i := range all {
		all[i].Of, all[i].Name = kind, name
	}
	return all
}

// facts are what the cluster tells of a name at a moment: what it does not stand for is nil. The reasons are made of them alone.
type facts struct {
	name        string
	now         time.Time
	incidents   []incident.Incident // that concern the name
	member      []membership        // of groups, by this client id
	group       *groupFacts
	share       *shareFacts
	topic       *topicFacts
	transaction *txnView
	connector   *connectorFacts
}

// incidentsOf are those about a resource, or if it is none those of a client.
func (f *facts) incidentsOf(kind protocol.ACLResource, name string) (out []incident.Incident) {
	for _, i := range f.incidents {
		if kind == 0 && i.Name != name || kind != 0 && i.Of == kind && i.Name == name {
			out = append(out, i)
		}
	}
	return out
}

// reasons are why what the name stands for is as it is.
func (f *facts) reasons() (out reasons) {
	if f.connector != nil {
		kind := map[bool]string{false: "connector", true: "task"}[f.connector.ofTask]
		out = f.connector.reasons(f.now).of(kind, f.name)
	}
	if f.group != nil {
		out = append(out, f.group.reasons(f.now, f.incidentsOf(protocol.ACLGroup, f.name)).of("group", f.name)...)
	}
	if f.share != nil {
		out = append(out, f.share.reasons(f.now, f.incidentsOf(protocol.ACLGroup, f.name)).of("group", f.name)...)
	}
	if f.topic != nil {
		of := f.topic.reasons()
		of.refused(f.incidentsOf(protocol.ACLTopic, f.name), f.now, true)
		out = append(out, of.of("topic", f.name)...)
	}
	if f.transaction != nil {
		of := transactionReasons(*f.transaction)
		of.refused(f.incidentsOf(protocol.ACLTransaction, f.name), f.now, true)
		out = append(out, of.of("transaction", f.name)...)
	}
	for _, kind := range []struct {
		of    protocol.ACLResource
		word  string
		there bool
	}{{protocol.ACLGroup, "group", f.group != nil || f.share != nil}, {protocol.ACLTopic, "topic", f.topic != nil}, {protocol.ACLTransaction, "transaction", f.transaction != nil}} {
		if !kind.there { // perhaps because all who would make it are refused
			var of reasons
			of.refused(f.incidentsOf(kind.of, f.name), f.now, true)
			out = append(out, of.of(kind.word, f.name)...)
		}
	}
	if as := f.incidentsOf(0, f.name); len(as)+len(f.member) > 0 {
		out = append(out, clientReasons(as, f.member, f.now).of("client", f.name)...)
	}
	return out
}

// whyLook is how long groups are watched at most: longer than two times auto.commit.interval.ms of Kafka's clients, so that how fast they read is
// seen between two commits.
const whyLook = 11 * time.Second

func (a *app) why() *cobra.Command {
	cmd := &cobra.Command{
		Use: "why NAME", Short: "Say why a group, topic, transaction, client or connector is slow, stuck or refused", Args: argCount(1, 1, "one name"), ValidArgsFunction: a.completeAnything,
		Long: "Say in a few sentences why something is slow, stuck or refused, with what was seen and what to do next; or that nothing is wrong.\n" +
			"NAME is a consumer or share group, a topic, a transactional id, a client.id, a user, an address, a connector or its task NAME-N; where it is several of\n" +
			"them, each is answered for. A worker that wants a login gets that of its URL, https://NAME:PASSWORD@HOST:PORT, never that of the brokers.\n\n" +
			"A group that is behind is watched until it has committed twice, to see how fast it reads. What clients were refused, and why groups\n" +
			"rebalance, brokers of troupe remember for an hour; of Apache Kafka only the rest is known.",
		Example: "  troupe why billing\n  troupe why orders -o json",
	}
	look := cmd.Flags().Duration("look", whyLook, "watch a group for so long at most")
	w := a.toWorker(cmd)
	return prints(a, cmd, func(ctx context.Context, args []string) (reasons, error) {
		connector, unasked := a.learnConnector(ctx, w, args[0])
		all := connector.Explain(args[0], a.now())
		c, err := a.connect(ctx)
		if err == nil {
			defer c.Close()
			all, err = explainName(ctx, c, args[0], whyOptions{Watch: *look, Connector: connector})
		}
		switch {
		case connector != nil && err != nil: // who knows a worker need not know its brokers
			a.say("the brokers were not asked: %s", explain(err).Error())
			return all, nil
		case unasked != nil && len(all) > 0:
			a.say("no worker was asked: %s", explain(unasked).Error())
			return all, err
		}
		return all, cmp.Or(unasked, err)
	})
}

// whyOptions are the options of Why.
type whyOptions struct {
	Watch     time.Duration   // how long a lagging group may be watched, to measure its progress
	Connector *connectorFacts // what a Connect worker reports under the name, if anything
}

// explainName explains why a group, topic, transactional id, client, user or address is slow, stuck or rejected.
func explainName(ctx context.Context, c *client, name string, o whyOptions) (reasons, error) {
	f := &facts{name: name, connector: o.Connector}
	err := c.explain(learn(ctx, c, f, o.Watch))
	return f.reasons(), err
}

// Explain is Why for a connector or task alone, without brokers. A nil receiver has no reasons.
func (c *connectorFacts) Explain(name string, now time.Time) reasons {
	return (&facts{name: name, now: now, connector: c}).reasons()
}

// learn finds out what a name stands for, and what the cluster tells of it.
func learn(ctx context.Context, c *client, f *facts, look time.Duration) error {
	name := f.name
	f.incidents = askIncidents(ctx, c, name)
	f.member = memberships(ctx, c, name)
	refused := cmp.Or(
		exists(&f.topic)(learnTopic(ctx, c, name)),
		exists(&f.transaction)(learnTransaction(ctx, c, name)),
		exists(&f.group)(learnGroup(ctx, c, name, look)),
		exists(&f.share)(learnShare(ctx, c, name, look)),
	)
	f.now = c.Config().Now()
	if f.connector != nil || f.group != nil || f.share != nil || f.topic != nil || f.transaction != nil || len(f.reasons()) > 0 {
		return nil // what the name does not stand for, or is not shown, is no error
	}
	if refused != nil {
		return refused
	}
	return unknownName(ctx, c, name)
}

// exists keeps what is there and passes on errors that do not say that it is not.
func exists[T any](into **T) func(*T, error) error {
	return func(got *T, err error) error {
		*into = got
		for _, missing := range []error{
			kerr.GroupIDNotFound, kerr.UnknownTopicOrPartition, kerr.TransactionalIDNotFound, kerr.InvalidTopicException, kerr.InvalidGroupID, kerr.UnsupportedVersion,
		} {
			if errors.Is(err, missing) {
				return nil
			}
		}
		if err != nil && tooOld(err) {
			return nil
		}
		return err
	}
}

// unknownName is the problem of a name that stands for nothing, with the nearest one that does.
func unknownName(ctx context.Context, c *client, name string) error {
	p := &problem{what: fmt.Sprintf("no group, topic, transactional id, client or connector is called %q", name), next: "troupe group list, or troupe topic list", kind: kindNotFound}
	ctx, cancel := c.within(ctx)
	defer cancel()
	if near := nearest(name, namesIn(ctx, c)); near != "" {
		p.next = fmt.Sprintf("did you mean %q? 'troupe group list' and 'troupe topic list' show all", near)
	}
	return p
}

// namesIn are the names of groups, topics and transactional ids, as far as the client may see them.
func namesIn(ctx context.Context, c *client) (out []string) {
	groups, _ := listGroups(ctx, c, nil, nil)
	for _, g := range groups {
		out = append(out, g.Group)
	}
	topics, _ := c.admin.ListTopics(ctx)
	transactions, _ := c.admin.ListTransactions(ctx, nil, nil)
	return append(append(out, topics.Names()...), transactions.TransactionalIDs()...)
}

func (a *app) completeAnything(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.completeFrom(cmd, func(ctx context.Context, c *client) ([]string, error) {
		names := namesIn(ctx, c)
		slices.Sort(names)
		return slices.Compact(names), nil
	})
}

func learnTransaction(ctx context.Context, c *client, id string) (*txnView, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	got, err := c.admin.DescribeTransactions(ctx, id)
	if err != nil {
		return nil, shardError(err)
	}
	t, ok := got[id]
	if !ok || t.Err != nil {
		return nil, t.Err
	}
	v := viewOf(t, c.Config().Now())
	return &v, nil
}

// transactionReasons is why a transactional id is as it is.
func transactionReasons(v txnView) (out reasons) {
	timeout := time.Duration(v.TimeoutMillis) * time.Millisecond
	where := strings.Join(strings.Fields(showParts(v.Partitions)), ", ")
	if v.Started == nil {
		out.note(statusOK, "has no transaction open ("+v.State+"), and holds nobody up", "")
		return out
	}
	seen := "readers of committed records wait for it in " + where
	if where == "" {
		seen = "it has written nothing yet"
	}
	r := out.note(statusOK, "has a transaction open for "+showAge(v.Age), "", seen, fmt.Sprintf("its coordinator aborts it when it is %s old (transaction.timeout.ms)", timeout))
	switch {
	case strings.HasPrefix(v.State, "Prepare") && *v.Age > openLong:
		r.Status, r.Says = statusWarn, "was decided ("+v.State+") and has not ended for "+showAge(v.Age)+": partitions without their marker are missing"
		r.Next = "troupe cluster health says which partitions have no leader"
		r.Evidence = []string{"without a marker: " + where}
	case *v.Age > openLong:
		r.Status, r.Next = statusWarn, "look at its producer: it has neither committed nor aborted"
	}
	r.Since = v.Started
	return out
}

// openLong is from when on an open transaction is worth a look, in seconds: it is much longer than Kafka Streams takes (100 ms) and than people like to wait.
const openLong = 30.0
