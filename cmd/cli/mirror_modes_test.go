package cli

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/node"
)

// mirrorPair is two clusters with authorizers, and a mirror with flags. It reads the source as the user mover.
type mirrorPair struct {
	t          *testing.T
	keeps      bool
	old, new   string // addresses without authentication
	words      *strings.Replacer
	stopSource func()
}

func inBothModes(t *testing.T, test func(*mirrorPair)) {
	for _, mode := range []string{"", "--keep-offsets"} {
		t.Run(cmp.Or(mode, "default"), func(t *testing.T) {
			t.Parallel()
			port := testkit.Ports(t, 4)
			at := func(n int) string { return testkit.Loopback(port + n) }
			file := filepath.Join(t.TempDir(), "client.properties")
			m := &mirrorPair{t: t, keeps: mode != "", old: at(0), new: at(2), words: strings.NewReplacer(
				"OLD", "-b "+at(0), "NEW", "-b "+at(2), "MODE", mode,
				"BOTH", "--from "+at(1)+" --from-config "+file+" --to "+at(2))}
			m.must(os.WriteFile(file, []byte("sasl.username=mover\nsasl.password=hunter2"), 0o600))
			m.stopSource = m.node(at(0), at(1), "message.max.bytes=5000000")
			m.node(at(2), at(3))
			m.run("hunter2", "user create mover OLD", 0)
			m.do("acl allow mover read,describe,describe_configs topic:* group:* OLD",
				"acl allow mover describe cluster OLD")
			test(m)
		})
	}
}

func (m *mirrorPair) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *mirrorPair) node(open, guarded string, more ...string) (stop func()) {
	settings, err := server.BrokerSettings("", nil, append(more,
		"listeners=PLAINTEXT://"+open+",SASL_PLAINTEXT://"+guarded, "log.dirs="+m.t.TempDir(), "http.listener=",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"group.initial.rebalance.delay.ms=0", "log.cleaner.backoff.ms=50", "offsets.topic.num.partitions=1",
		"transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"))
	m.must(err)
	config := node.Config{Settings: settings, Logger: slog.New(slog.DiscardHandler)}
	running, err := node.Start(m.t.Context(), osenv.New(), config)
	m.must(err)
	stop = sync.OnceFunc(func() { m.must(running.Stop(context.Background())) })
	m.t.Cleanup(stop)
	return stop
}

// run expects an exit code, unless that is negative, and matches of regular expressions in the output.
func (m *mirrorPair) run(input, line string, exit int, says ...string) string {
	m.t.Helper()
	out, errs, code := runToEnd(m.t, input, m.words.Replace(line))
	lacks := func(e string) bool { return !regexp.MustCompile(e).MatchString(out + errs) }
	if exit >= 0 && code != exit || slices.ContainsFunc(says, lacks) {
		m.t.Fatalf("%s: exit %d, want %d and %q\n%s%s", line, code, exit, says, out, errs)
	}
	return out
}

// do runs commands that succeed. Each gets ten lines of input.
func (m *mirrorPair) do(lines ...string) {
	m.t.Helper()
	for _, line := range lines {
		m.run(strings.Repeat("x\n", 10), line, 0)
	}
}

func (m *mirrorPair) await(line, says string) {
	m.t.Helper()
	testkit.Eventually(m.t, func() error {
		out := m.run("", line, -1)
		return testkit.Expect(regexp.MustCompile(says).MatchString(out), "%s never says %q\n%.3000s", line, says, out)
	})
}

func (m *mirrorPair) has(topic string, records int) {
	m.t.Helper()
	m.await("consume -e -f . NEW "+topic, fmt.Sprintf(`^\.{%d}$`, records))
}

func (m *mirrorPair) start() (stop func() int) {
	s, stop := startServer(m.t, strings.Fields(m.words.Replace("mirror BOTH MODE"))...)
	s.waitFor(m.t, `"msg":"ready"`)
	return stop
}

func TestAMirrorWithFlagsCopiesOrListsEverything(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(m *mirrorPair) {
		special := []string{"stock.replica", "__app", "device-heartbeats", "hr-pay"}
		for _, topic := range special {
			m.do("topic create -p 1 -c message.timestamp.type=LogAppendTime OLD "+topic, "produce OLD "+topic)
		}
		m.do("topic create large -p 1 OLD", "produce hr-pay --transaction OLD", "produce hr-pay --transaction OLD",
			"group seek connect-sink -t hr-pay --to 25 OLD", "group seek done -t hr-pay --to latest OLD",
			"share offsets workers -t __app --to 4 OLD",
			"acl allow * all topic:hr-pay OLD", "acl deny eve read topic:hr-* OLD")
		m.run(strings.Repeat("x", 2<<20), "produce large --max-message-bytes 3000000 OLD", 0)
		defer m.start()()
		m.run("", "mirror promote --wait 40s BOTH", 0, "lacks nothing but", `acl +ALLOW User:mover.* left out`)
		for _, topic := range special[:3] {
			m.has(topic, 10)
		}
		m.has("large", 1)
		m.run("", "group export connect-sink -o csv NEW", 0, map[bool]string{true: ",25\n", false: ",24\n"}[m.keeps])
		m.run("", "group export done -o csv NEW", 0, map[bool]string{true: ",32\n", false: ",30\n"}[m.keeps])
		m.run("", "share offsets workers NEW", 0, `__app +0 +4`)
		m.run("", "topic describe __app NEW", 0, "LogAppendTime", `max\.message\.bytes`)
		for who, allowed := range map[string]string{"ann read": "true", "ann write": "false", "eve read": "false"} {
			m.run("", "acl check "+who+" topic:hr-pay -o json NEW", -1, `"allowed": ?`+allowed)
		}
		if strings.Contains(m.run("", "consume mm2-configs.source.internal -e NEW", 0, "MirrorSource"), "hunter2") {
			m.t.Error("the password is stored on the target")
		}
		cl, err := kgo.NewClient(kgo.SeedBrokers(m.new))
		m.must(err)
		defer cl.Close()
		if id, _, err := cl.ProducerID(m.t.Context()); id < 1_000_000 {
			m.t.Errorf("the target issues producer ID %d: %v", id, err)
		}
	})
}

func TestEachMirroredTopicFailsAndIsPromotedAlone(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(m *mirrorPair) {
		m.do("topic create a_b clash -p 1 NEW", "produce clash NEW")
		for _, topic := range []string{"a.b", "clash", "secret", "keyless", "orders", "bills"} {
			m.do("topic create -p 1 OLD "+topic, "produce OLD "+topic)
		}
		m.do("acl deny mover read topic:secret OLD", "topic alter keyless --set cleanup.policy=compact -y OLD")
		defer m.start()()
		m.await("mirror status BOTH", `secret +failed .*READ`)
		if !m.keeps {
			m.await("mirror status BOTH", `keyless +failed .*INVALID_RECORD`)
		}
		m.run("", "mirror status BOTH", shell.ExitUnhealthy, `a\.b +failed`, `clash +failed`)
		m.run("", "mirror promote --wait 0s BOTH", shell.ExitUnhealthy, "nothing was promoted", `a\.b +failed`)
		m.run("", "mirror pause --topics orders BOTH", shell.ExitUsage, "whole mirror")
		m.run("", fmt.Sprint("mirror status BOTH --keep-offsets=", !m.keeps), shell.ExitUsage, "was started with")
		m.run("", "mirror pause --from "+m.new+" --to "+m.new+","+m.new, shell.ExitUsage, "not known as")
		m.run("", "mirror promote --topics orders,nothing BOTH", shell.ExitNotFound)
		for range 2 {
			m.run("", "mirror promote --topics ord.* BOTH"+patient, 0, "no longer mirrors ord")
		}
		m.do("produce orders OLD", "produce bills OLD")
		m.has("bills", 20)
		m.has("orders", 10)
		m.has("clash", 10)
		m.run("", "mirror status --topics bills BOTH", 0)
		m.run("", "mirror promote --topics orders BOTH", shell.ExitUnhealthy, "lacks this")
		m.stopSource()
		m.run("", "mirror promote BOTH", shell.ExitUnhealthy, "no longer mirrors source; it is unknown", `bills +0 +20`)
		m.do("produce bills NEW")
	})
}

func TestPromoteRefusesAnOpenTransactionAndAMissedTombstone(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(m *mirrorPair) {
		m.do("topic create orders -p 1 OLD", "topic create users -p 1 -c cleanup.policy=compact -c segment.ms=50 "+
			"-c min.cleanable.dirty.ratio=0 -c delete.retention.ms=1 OLD")
		m.run("1", "produce users -k bob OLD", 0)
		stop := m.start()
		m.has("users", 1)
		stop()
		cl, err := kgo.NewClient(kgo.SeedBrokers(m.old), kgo.TransactionalID("open"))
		m.must(err)
		defer cl.Close()
		m.run("\n", "produce users -k bob --tombstones OLD", 0)
		testkit.Until(m.t, "the tombstone is compacted away", func() bool {
			m.do("produce users -k tick OLD")
			return !strings.Contains(m.run("", "consume users -e -f %k OLD", 0), "bob")
		})
		defer m.start()()
		m.run("", "mirror promote --wait 40s BOTH", shell.ExitUnhealthy, "nothing was promoted", "tombstone")
		m.must(cl.BeginTransaction())
		m.must(cl.ProduceSync(m.t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		m.run("", "mirror promote --wait 0s --topics orders BOTH", shell.ExitUnhealthy, "nothing was promoted")
		m.must(cl.EndTransaction(m.t.Context(), kgo.TryCommit))
		m.has("orders --committed", 1)
		m.run("", "mirror promote --force BOTH", shell.ExitUnhealthy, "no longer mirrors", "tombstone")
		m.do("produce orders NEW")
	})
}

func TestAMirrorKeepsTheRegistryReadOnlyUntilItsPromotion(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(m *mirrorPair) {
		const closed = `schema\.registry\.read\.only +true|mirror\.source +source/`
		m.do("topic create _schemas -p 1 -c cleanup.policy=compact OLD")
		defer m.start()()
		m.await("topic describe _schemas NEW", closed)
		m.run("", "mirror promote BOTH", 0)
		if out := m.run("", "topic describe _schemas NEW", 0); regexp.MustCompile(closed).MatchString(out) {
			m.t.Error(out)
		}
	})
}
