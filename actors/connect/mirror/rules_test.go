package mirror

import (
	_ "embed"
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/connect"
)

//go:embed testdata/policies.txt
var policies string

// TestNamesAreThoseOfMirrorMaker compares with what DefaultReplicationPolicy and IdentityReplicationPolicy of Kafka 4.3.1 answer. A line is a topic, its remote
// name, its source and upstream name, the original name, and whether it is internal and has heartbeats.
func TestNamesAreThoseOfMirrorMaker(t *testing.T) {
	var p Policy
	for line := range strings.Lines(policies) {
		line = strings.TrimSuffix(line, "\n")
		if rest, ok := strings.CutPrefix(line, "# "); ok {
			is := strings.Fields(rest)
			var err error
			p, err = PolicyOf(connect.Config{
				"source.cluster.alias": "A", "replication.policy.class": javaPackage + is[0] + "ReplicationPolicy", "replication.policy.separator": is[1],
				"replication.policy.internal.topic.separator.enabled": is[2],
			})
			if err != nil || p.OffsetSyncs("B") != is[3] || p.Checkpoints("A") != is[4] || heartbeats != is[5] {
				t.Errorf("%s: %s, %s, %v", rest, p.OffsetSyncs("B"), p.Checkpoints("A"), err)
			}
			continue
		}
		topic, _, _ := strings.Cut(line, "|")
		from, upstream, copied := p.Upstream(topic)
		if !copied {
			from, upstream = "null", "null"
		}
		said := map[bool]string{true: "true", false: "false"}
		got := strings.Join([]string{topic, p.Remote("A", topic), from, upstream, p.Original(topic), said[p.Internal(topic)], said[p.Heartbeats(topic)]}, "|")
		if got != line {
			t.Errorf("%+v\n got %s\nwant %s", p, got, line)
		}
	}
}

// TestFormatsAreThoseOfMirrorMaker has what Kafka's classes write.
func TestFormatsAreThoseOfMirrorMaker(t *testing.T) {
	orders := connect.Partition{Topic: "A.orders", Partition: 3}
	c := Checkpoint{"shop", orders, Place{500, 123}, "märk"}
	s := OffsetSync{connect.Partition{Topic: "orders", Partition: 3}, Place{500, 123}}
	same := func(key, value []byte, want string) {
		t.Helper()
		if got := hex.EncodeToString(key) + " " + hex.EncodeToString(value); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	key, value := c.record()
	same(key, value, "000473686f700008412e6f726465727300000003 000000000000000001f4000000000000007b00056dc3a4726b")
	if back, err := readCheckpoint(key, value); err != nil || back != c {
		t.Errorf("%+v, %v", back, err)
	}
	key, value = s.record()
	same(key, value, "00066f726465727300000003 00000000000001f4000000000000007b")
	if back, err := readOffsetSync(key, value); err != nil || back != s {
		t.Errorf("%+v, %v", back, err)
	}
	key, value = heartbeat("A", "B", 1_700_000_000_000)
	same(key, value, "000141000142 00000000018bcfe56800")
	for _, bad := range [][2]string{{"", ""}, {"\x00\x09ab", "x"}} {
		if _, err := readOffsetSync([]byte(bad[0]), []byte(bad[1])); err == nil {
			t.Errorf("%q is an offset sync", bad)
		}
		if _, err := readCheckpoint([]byte(bad[0]), []byte(bad[1])); err == nil {
			t.Errorf("%q is a checkpoint", bad)
		}
	}
}

// TestTranslationNeverSkips mirrors at random: records are left out, written twice after a crash, and the topic at the target is made anew. Wherever a group is,
// what it has not read at the source lies at or behind where it would go on.
func TestTranslationNeverSkips(t *testing.T) {
	t.Parallel()
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 1))
		copies := map[int64]int64{} // offsets of the source to the last that each has at the target
		var h history
		var p pace
		up, down, lag := int64(0), int64(0), int64(r.IntN(20))
		for range 400 {
			switch r.IntN(60) {
			case 0:
				for range r.IntN(30) { // compacted, or markers of transactions
					delete(copies, up)
					up++
				}
			case 1:
				up = max(0, up-int64(r.IntN(20))) // again after a crash
			case 2:
				if r.IntN(10) == 0 {
					down, copies = 0, map[int64]int64{}
				}
			}
			copies[up] = down
			if p.due(down, lag) || r.IntN(50) == 0 {
				h = h.add(Place{up, down})
			}
			group := r.Int64N(up + 3)
			at, ok := h.translate(group)
			for offset, there := range copies { // what lies behind up is still to be copied, perhaps again
				if ok && offset >= group && offset <= up && there < at {
					t.Fatalf("seed %d: a group at %d goes on at %d, and record %d is at %d", seed, group, at, offset, there)
				}
			}
			up, down = up+1, down+1+int64(r.IntN(2))
		}
	}
}

// TestGroupsNearTheEndAreTranslatedBest: the newest record is exact, and what is remembered of older ones is less than as far back again.
func TestGroupsNearTheEndAreTranslatedBest(t *testing.T) {
	h := history{{0, 1000}}
	for up := int64(1); up <= 5000; up++ {
		h = h.add(Place{up, 1000 + up})
	}
	for back := int64(0); back <= 5000; back++ {
		at, ok := h.translate(5000 - back)
		if exact := 6000 - back; !ok || at > exact || exact-at > back {
			t.Errorf("%d back: %d, %v; exact is %d", back, at, ok, exact)
		}
	}
	if len(h) > 30 {
		t.Errorf("%d places are remembered of 5,000", len(h))
	}
	if at, _ := h.translate(9000); at != 6001 {
		t.Errorf("behind the end: %d", at)
	}
	if _, ok := (history{{10, 10}}).translate(9); ok {
		t.Error("what lies before all that is known is translated")
	}
}

func TestAMirrorGoesOnWithWhatIsLeft(t *testing.T) {
	was := position{offset: 99, epoch: 4, topic: "x", lost: 5}
	for name, c := range map[string]struct {
		was  position
		now  log
		next position
		says string
	}{
		"nothing happened":        {was, log{"x", 0, 200}, was, ""},
		"at the end":              {was, log{"x", 100, 100}, was, ""},
		"the first time":          {position{offset: -1, epoch: -1}, log{"x", 30, 200}, position{offset: 29, epoch: -1, topic: "x"}, ""},
		"retention was faster":    {was, log{"x", 150, 200}, position{offset: 149, epoch: -1, topic: "x", lost: 55}, "offsets 100 to 149 were deleted"},
		"the topic id changed":    {was, log{"y", 0, 500}, position{offset: -1, epoch: -1, topic: "y", lost: 5, anew: 1}, "recreated"},
		"offsets of MirrorMaker":  {position{offset: 99, epoch: -1}, log{"x", 0, 200}, position{offset: 99, epoch: -1, topic: "x"}, ""},
		"and a recreated topic":   {position{offset: 99, epoch: -1}, log{"x", 0, 20}, position{offset: -1, epoch: -1, topic: "x", anew: 1}, "log end offset is now"},
		"a lost end has an epoch": {was, log{"x", 0, 90}, was, ""},
	} {
		if next, says := c.was.resume(c.now); next != c.next || (says == "") != (c.says == "") || !strings.Contains(says, c.says) {
			t.Errorf("%s: %+v, %q", name, next, says)
		}
	}
	was.anew = 2
	if back := readPosition(was.place()); back != was {
		t.Errorf("%+v is kept as %+v", was, back)
	}
}

func flowOf(t *testing.T, more connect.Config) *flow {
	t.Helper()
	config := connect.Config{"source.cluster.alias": "A", "target.cluster.alias": "B"}
	for name, value := range more {
		config[name] = value
	}
	f, err := Login(nil).flow(sourceSettings.Filled(checkpointSettings.Filled(config)))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestWhatIsCopied(t *testing.T) {
	f := flowOf(t, connect.Config{"topics": "orders, a.*, B\\..*", "topics.exclude": "abc"})
	for topic, want := range map[string]bool{
		"orders": true, "orders2": false, "apple": true, "abc": false, "B.orders": false, "heartbeats": true, "C.heartbeats": true, "B.heartbeats": false, "mm2-offset-syncs.B.internal": false,
	} {
		if f.takes(topic) != want {
			t.Errorf("%s: %v", topic, !want)
		}
	}
}

func TestPartitionsAreDealtInTurns(t *testing.T) {
	shares := deal(map[string]int{"t0": 8, "t1": 2, "t2": 2}, 3)
	if want := []connect.Partition{{Topic: "t0"}, {Topic: "t0", Partition: 3}, {Topic: "t0", Partition: 6}, {Topic: "t1", Partition: 1}}; len(shares) != 3 || !slices.Equal(shares[0], want) {
		t.Errorf("%v", shares)
	}
	if len(deal(nil, 3)) != 0 {
		t.Error("tasks for nothing")
	}
}

func TestValidationSettingsAreNotReplicated(t *testing.T) {
	for _, key := range []string{"confluent.value.schema.validation", "key.schema.payload.validation"} {
		if flowOf(t, connect.Config{"config.properties.exclude": ""}).settingExclusion(key) == "" {
			t.Errorf("%s is replicated", key)
		}
	}
}

func TestOnlyAMirrorWithFlagsStartsOverInANewCopy(t *testing.T) {
	for _, c := range []struct {
		compatible, topic, was string
		want                   int64
	}{
		{"false", "t", "id", 9}, {"false", "t", "", 9}, {"false", "t", "old", -1}, {"true", "t", "old", 9},
		{"false", "app-heartbeats", "", -1}, {"false", "app-heartbeats", "id", 9},
	} {
		f := flowOf(t, connect.Config{mirrorMakerRules: c.compatible, "replication.policy.class": identity})
		if got := f.inCopy(position{offset: 9, copy: c.was}, c.topic, "id"); got.offset != c.want {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestCheckpointsGoBackOnlyWithTheirGroup(t *testing.T) {
	k := followed{map[connect.Partition]history{}, map[string]map[connect.Partition]Checkpoint{}}
	for _, p := range []Place{{0, 100}, {50, 150}} {
		k.sync(OffsetSync{connect.Partition{Topic: "orders"}, p})
	}
	at := func(offset int64) kadm.OffsetResponses {
		return kadm.OffsetResponses{"orders": {0: {Offset: kadm.Offset{Topic: "orders", At: offset}}}, "other": {0: {Offset: kadm.Offset{Topic: "other", At: 5}}}}
	}
	for _, step := range []struct{ at, news int64 }{{50, 150}, {50, -1}, {70, 151}, {60, 151}, {10, 101}, {-1, -1}} {
		got := int64(-1)
		if c := k.checkpoints(flowOf(t, nil), "shop", at(step.at)); len(c) == 1 {
			got = c[0].Down
		}
		if got != step.news {
			t.Errorf("at %d: %d, want %d", step.at, got, step.news)
		}
	}
}

func TestFilesOfMirrorMakerAreRead(t *testing.T) {
	file := connect.Config{
		"clusters": "east, west", "east.bootstrap.servers": "e:1", "west.bootstrap.servers": "w:1", "west.consumer.client.id": "x", "sasl.mechanism": "PLAIN", "east.sasl.mechanism": "SCRAM-SHA-512",
		"east->west.enabled": "true", "east->west.topics": "orders", "topics": "ignored", "replication.factor": "1", "offset.storage.replication.factor": "1", "east->west.tasks.max": "4",
	}
	flows, err := Flows(file)
	if err != nil || len(flows) != 2 {
		t.Fatal(flows, err)
	}
	there, back := flows[0], flows[1]
	for name, want := range map[string]string{
		"bootstrap.servers": "w:1", "group.id": "east-mm2", "offset.storage.topic": "mm2-offsets.east.internal", "offset.storage.replication.factor": "1", "sasl.mechanism": "PLAIN",
	} {
		if there.Worker[name] != want {
			t.Errorf("%s=%s", name, there.Worker[name])
		}
	}
	for name, want := range map[string]string{
		"name": "MirrorSourceConnector", "topics": "orders", "source.cluster.bootstrap.servers": "e:1", "target.consumer.client.id": "x", "source.cluster.sasl.mechanism": "SCRAM-SHA-512",
		"target.cluster.sasl.mechanism": "PLAIN", "replication.factor": "1", "tasks.max": "4", "enabled": "true", "offset.storage.replication.factor": "",
	} {
		if there.Connectors[0][name] != want {
			t.Errorf("%s=%s", name, there.Connectors[0][name])
		}
	}
	if back.Source != "west" || back.Enabled || back.Connectors[0].Bool("enabled") {
		t.Errorf("%+v", back)
	}
	for name, c := range map[string]struct {
		change connect.Config
		says   string
	}{
		"a cluster that nobody knows":    {connect.Config{"east->wets.enabled": "true"}, "wets"},
		"no addresses":                   {connect.Config{"west.bootstrap.servers": ""}, "brokers of cluster west"},
		"nothing to do":                  {connect.Config{"east->west.enabled": "false"}, "east->west.enabled=true"},
		"one cluster":                    {connect.Config{"clusters": "east"}, "at least two"},
		"round and round":                {connect.Config{"west->east.enabled": "true", "west->east.topics": ".*", "replication.policy.class": "IdentityReplicationPolicy"}, "loop forever"},
		"round and round, by a name":     {connect.Config{"west->east.enabled": "true", "west->east.topics": "o.*", "replication.policy.class": "IdentityReplicationPolicy"}, "loop forever"},
		"round and round, by a dot":      {connect.Config{"west->east.enabled": "true", "west->east.topics": `a\.b`, "east->west.topics": `a\.b`, "replication.policy.class": "IdentityReplicationPolicy"}, "loop forever"},
		"not round":                      {connect.Config{"west->east.enabled": "true", "west->east.topics": "bills.*", "replication.policy.class": "IdentityReplicationPolicy"}, ""},
		"no separator":                   {connect.Config{"replication.policy.separator": ""}, "IdentityReplicationPolicy"},
		"no separator, and no need":      {connect.Config{"replication.policy.separator": "", "replication.policy.class": "IdentityReplicationPolicy"}, ""},
		"both ways, with other names":    {connect.Config{"west->east.enabled": "true"}, ""},
		"an expression Go does not know": {connect.Config{"west->east.enabled": "true", "west->east.topics": "(?!a).*"}, "look-ahead"},
	} {
		changed := connect.Config{}
		for _, from := range []connect.Config{file, c.change} {
			for k, v := range from {
				changed[k] = v
			}
		}
		if _, err := Flows(changed); (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOffsetsThatNobodyCouldGoOnAtAreRefused(t *testing.T) {
	orders := sourcePartition("A", connect.Partition{Topic: "orders"})
	good := []connect.SourceOffset{{Partition: orders, Offset: connect.Position{"offset": int64(3)}}, {Partition: connect.Position{"x": 1}}}
	if err := validOffsets(nil, good); err != nil {
		t.Error(err)
	}
	for _, bad := range []connect.SourceOffset{{Partition: orders, Offset: connect.Position{"offset": "3"}}, {Partition: connect.Position{"topic": "orders"}, Offset: good[0].Offset}} {
		if validOffsets(nil, []connect.SourceOffset{bad}) == nil {
			t.Errorf("%v is taken", bad)
		}
	}
	if got, err := partitions([]string{"a-b-3", "c-0"}); err != nil || !slices.Equal(got, []connect.Partition{{Topic: "a-b", Partition: 3}, {Topic: "c"}}) {
		t.Errorf("%v, %v", got, err)
	}
}

// TestTheCopyOfAnotherClusterIsLeftAlone: where topics keep their names, two sources can have one each for the same copy.
