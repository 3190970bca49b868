package cli

import (
	"encoding/xml"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// teller runs command lines against one broker.
type teller struct {
	*testing.T
	addr string
}

var spaces = regexp.MustCompile(` +`)

// lacks runs a line, and returns all it printed if that lacks a text, or has one that begins with !, or if the exit code is another. Spaces count as one.
func (t teller) lacks(line string, exit int, texts ...string) string {
	out, errs, code := execute(t.T, t.addr, line)
	all, ok := spaces.ReplaceAllString(out+errs, " "), code == exit
	for _, text := range texts {
		text, absent := strings.CutPrefix(text, "!")
		ok = ok && strings.Contains(all, text) != absent
	}
	if ok {
		return ""
	}
	return "exit " + display.Decimal(code) + "\n" + all
}

func (t teller) says(line string, exit int, texts ...string) {
	t.Helper()
	if got := t.lacks(line, exit, texts...); got != "" {
		t.Errorf("%s: want exit %d and %q, got %s", line, exit, texts, got)
	}
}

func (t teller) comesToSay(line string, texts ...string) {
	t.Helper()
	testkit.Eventually(t, func() error {
		lacks := t.lacks(line, 0, texts...)
		return testkit.Expect(lacks == "", "%s", lacks)
	})
}

func TestApplicationsAreSeenAndBeginAnew(t *testing.T) {
	t.Parallel()
	addr := troupeAt(t)
	if _, errs, code := (&session{addr: addr}).run("a\nb\na\n", splitWords("produce t -p 0")); code != 0 {
		t.Fatal(errs)
	}
	t.Run("of the library", func(t *testing.T) { applicationInGo(teller{t, addr}) })
	t.Run("of a streams group", func(t *testing.T) { applicationOfAStreamsGroup(teller{t, addr}) })
	t.Run("left behind", func(t *testing.T) { applicationLeftBehind(teller{t, addr}) })
}

func applicationInGo(t teller) {
	b := streams.NewBuilder("shop")
	counts := streams.Count(streams.GroupBy(streams.From(b, streams.Topic[string, string]{Name: "t"}), func(_, v string) string { return v }), "n")
	streams.To(streams.Updates(counts), streams.Topic[string, int64]{Name: "totals"})
	t.says("topic create totals", 0)
	running, err := instance.Start(t.Context(), b, instance.Config{Brokers: []string{t.addr}, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.says("topic create shop-eu-n-changelog", 0)
	t.says("group seek shop-eu --to latest -t t", 0)
	t.says("group seek billing --to latest -t t", 0)
	t.comesToSay("streams describe shop", "shop-n-changelog 2", "t 0 3 3 0", "!shop-eu")
	t.says("streams list", 0, "\nshop ", "shop-eu classic Empty 0 1", "!billing")
	t.comesToSay("streams topology shop", "read t", "(stores: n)", "write shop-n-repartition", "write totals", "!process")
	t.says("streams topology shop -o table", 0, "1 shop-n-repartition n totals")
	t.says("streams reset shop --yes", shell.ExitFailed, "is running", "!deleted")
	if err := running.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.says("streams reset shop --dry-run", 0, "shop t 0 3 0 would be moved", "shop-n-changelog would be deleted", "!shop-eu")
	t.says("streams reset shop", shell.ExitUsage, "--yes")
	t.says("streams reset shop --yes --keep shop-n-changelgo", shell.ExitNotFound, "not an internal topic")
	t.says("streams reset shop --yes -t nothing", shell.ExitNotFound)
	t.says("streams describe shop", 0, "shop-n-changelog 2", "shop-n-repartition 2", "t 0 3 3 0")
	t.says("streams reset shop --yes --to 1 --keep shop-n-changelog", 0, "shop t 0 3 1", "shop-n-repartition deleted", "!changelog")
	t.says("streams reset shop --yes -o json", 0, `"before": 1`, `"after": 0`, `"name": "shop-n-changelog"`)
	t.says("group describe shop", 0, "t 0 0 3 3")
	t.says("topic list", 0, "shop-eu-n-changelog", "!shop-n-")
}

func applicationOfAStreamsGroup(t teller) {
	t.says("group alter g --set streams.initial.rebalance.delay.ms=0", 0)
	t.says("topic create g-people-changelog g-other-changelog -p 2", 0)
	cl, err := kgo.NewClient(kgo.SeedBrokers(t.addr))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	coordinator := cl.Broker(int(kadm.NewClient(cl).FindGroupCoordinators(t.Context(), "g")["g"].NodeID))
	beat := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	beat.Group, beat.MemberID, beat.ProcessID, beat.RebalanceTimeoutMillis = "g", "m", kmsg.StringPtr("p"), 10_000
	beat.ActiveTasks, beat.StandbyTasks, beat.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	beat.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{"t", "g-people-changelog"}, RepartitionSinkTopics: []string{"g-n-repartition"}},
		{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "g-n-repartition"}}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "g-n-changelog"}}},
	}}
	send := func() {
		answer, err := coordinator.Request(t.Context(), beat)
		resp, _ := answer.(*kmsg.StreamsGroupHeartbeatResponse)
		if err != nil || resp.ErrorCode != 0 {
			t.Fatal(err, resp)
		}
		if beat.MemberEpoch, beat.Topology, beat.RebalanceTimeoutMillis = resp.MemberEpoch, nil, -1; resp.ActiveTasks != nil {
			beat.ActiveTasks = resp.ActiveTasks
		}
	}
	testkit.Until(t, "the member has tasks", func() bool {
		send()
		return len(beat.ActiveTasks) > 0
	})
	t.says("streams list g", 0, "g streams Stable 1 2")
	t.says("streams describe g", 0, "0_0 active m p -\n0_1 active m p -\n1_0 active m p -\n1_1 active m p -\n", "g-n-changelog 2", "!g-other")
	t.says("streams topology g", 0, " part 1\n", "4 read g-n-repartition -> 5\n 5 process (stores: n)\n", "2 process -> 3\n 3 write g-n-repartition\n", "!no topology")
	t.says("streams topology g -o mermaid", 0, "n3 --> topic_g_n_repartition", "topic_g_n_repartition --> n4")
	t.says("streams topology g -o table", 0, "1 g-n-repartition n -")
	var picture struct {
		Texts []string `xml:"text"`
	}
	svg, _, _ := execute(t.T, t.addr, "streams topology g -o svg")
	if err := xml.Unmarshal([]byte(svg), &picture); err != nil || !strings.Contains(strings.Join(picture.Texts, ","), "part 1,g-n-repartition,read,process,store n") {
		t.Errorf("the picture has %q: %v", picture.Texts, err)
	}
	describeAsJava(t, coordinator)
	t.says("streams reset g --yes --force", shell.ExitFailed, "is running")
	beat.MemberEpoch = -1
	send()
	t.says("streams reset g --yes", 0, "g t 0 - 0", "g g-people-changelog 1 - 0", "g-n-changelog deleted", "g-n-repartition deleted")
	t.says("topic list", 0, "g-people-changelog", "g-other-changelog", "!g-n-")
}

// describeAsJava gives group g a description, with steps in another order than records take.
func describeAsJava(t teller, coordinator *kgo.Broker) {
	type node = kmsg.TopologyDescriptionNode
	req := &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: "g", MemberID: "m", TopologyDescription: kmsg.TopologyDescription{
		Subtopologies: []kmsg.TopologyDescriptionSubtopology{{SubtopologyID: "1", Nodes: []node{
			{Name: "SINK-3", NodeType: 3, SinkTopic: kmsg.StringPtr("out")},
			{Name: "COUNT-2", NodeType: 2, Stores: []string{"n", "unlogged"}, Successors: []string{"SINK-3"}},
			{Name: "SOURCE-1", NodeType: 1, SourceTopics: []string{"g-n-repartition"}, Successors: []string{"COUNT-2"}},
		}}},
		GlobalStores: []kmsg.TopologyDescriptionGlobalStore{{Source: node{NodeType: 1, SourceTopics: []string{"names"}}, Processor: node{NodeType: 2, Stores: []string{"all-names"}}}},
	}}
	if resp, err := req.RequestWith(t.Context(), coordinator); err != nil || resp.ErrorCode != 0 {
		t.Fatal(err, resp)
	}
	t.says("streams topology g", 0, "global table names\n part 1\n 0 read g-n-repartition -> 1\n 1 COUNT-2 -> 2 (stores: n, unlogged)\n 2 write out\n")
	t.says("streams topology g -o mermaid", 0, `n1["COUNT-2"]`, "n2 --> topic_out")
	t.says("streams topology g -o svg", 0, ">COUNT-2<", ">store unlogged<")
	t.says("streams topology g -o json", 0, `"described": true`, `"name": "SOURCE-1"`, `"store": "all-names"`, `"g-n-changelog"`)
}

// javaAssignor has the name of that of Kafka Streams.
type javaAssignor struct{ kgo.GroupBalancer }

func (javaAssignor) ProtocolName() string { return "stream" }

func applicationLeftBehind(t teller) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(t.addr), kgo.ConsumerGroup("java"), kgo.ConsumeTopics("t"), kgo.Balancers(javaAssignor{kgo.RangeBalancer()}), kgo.InstanceID("stays"))
	if err != nil {
		t.Fatal(err)
	}
	t.comesToSay("streams list java", "java classic Stable 1 0")
	cl.Close() // a static member does not leave
	t.says("streams reset java --yes", shell.ExitFailed, "is running", "--force")
	t.says("streams reset java --force --dry-run", 0, "would be moved")
	t.says("streams list java", 0, "java classic Stable 1 0")
	t.says("streams reset java --force --yes --to latest", 0, "java t 0 - 3")
	t.says("group describe java", 0, "Empty", "t 0 3 3 0")
}
