package iceberg

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

func TestRetentionWaitsForTablesInACluster(t *testing.T) {
	t.Parallel()
	registry := "http://" + testkit.Address(t)
	members := process.Members(troupe(t), 3, testkit.Ports(t, 9))
	members[0] = members[0].With(settings{"schema.registry.listeners": registry})
	brokers := start(t, settings{
		"remote.storage.url": "file://" + t.TempDir(), "remote.storage.upload.interval.ms": "100",
		"remote.log.manager.task.interval.ms": "200", "log.retention.check.interval.ms": "200",
		"log.initial.task.delay.ms": "0", "log.iceberg.commit.interval.ms": "100",
	}, members...)
	common := settings{"iceberg.enable": "true", "retention.ms": "200"}
	topics := []*topic{
		createTopic(t, brokers.Addrs(), registry, "local", common),
		createTopic(t, brokers.Addrs(), registry, "tiered",
			with(common, settings{"remote.storage.enable": "true", "local.retention.ms": "200"})),
	}
	each := func(step func(*topic)) {
		for _, tp := range topics {
			step(tp)
		}
	}
	produce := func(tp *topic) { tp.produce(tp.generate(30, tp.orders(original))) }
	stopTable := func(tp *topic) {
		tp.alter(settings{"iceberg.mode": "upsert"})
		tp.awaitStatus("created in append mode")
	}

	each(produce)
	each((*topic).awaitEmpty)
	each(stopTable)
	each(produce)
	each(func(tp *topic) { tp.awaitStatus("waits for the table") })
	writer := topics[0].leaderOfFirstPartition()
	brokers.StopOne(writer)
	must(t, brokers.Start(writer))
	each(func(tp *topic) { tp.awaitStatus("waits for the table") })
	each(func(tp *topic) { tp.alter(settings{"iceberg.mode": "append"}) })
	each(func(tp *topic) { tp.awaitStatus(`"rows":60`) })
	each((*topic).awaitEmpty)

	each(stopTable)
	each(func(tp *topic) { tp.alter(settings{"iceberg.retention.wait.ms": "1000"}) })
	each(produce)
	each((*topic).awaitEmpty)
}

// awaitStatus waits until the topic's description in JSON has a text. Spaces after colons are left out.
func (tp *topic) awaitStatus(text string) {
	tp.t.Helper()
	testkit.Eventually(tp.t, func() error {
		cmd := exec.Command(troupe(tp.t), "topic", "describe", tp.name, "-o", "json")
		cmd.Env = []string{"TROUPE_BROKERS=" + strings.Join(tp.brokers, ","), "HOME=" + tp.t.TempDir()}
		out, err := cmd.CombinedOutput()
		if !strings.Contains(strings.ReplaceAll(string(out), `": `, `":`), text) {
			return fmt.Errorf("the description lacks %s: %s: %v", text, out, err)
		}
		return nil
	})
}

// awaitEmpty waits until retention has removed all records.
func (tp *topic) awaitEmpty() {
	tp.t.Helper()
	testkit.Eventually(tp.t, func() error {
		starts, err := tp.admin.ListStartOffsets(tp.t.Context(), tp.name)
		var removed int64
		starts.Each(func(o kadm.ListedOffset) { removed += o.Offset })
		if removed != int64(tp.records) {
			return fmt.Errorf("%s has lost %d of %d records: %v", tp.name, removed, tp.records, err)
		}
		return nil
	})
}
