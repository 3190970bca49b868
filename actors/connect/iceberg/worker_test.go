package iceberg

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

// runTask runs the sink in a worker's task until the table has a number of rows, or the task fails.
func runTask(w *world, client []kgo.Opt, rows int, more connect.Config) error {
	config := connect.Config{
		"topics": topic, storageURL: w.url, "iceberg.commit.interval.ms": "100",
		"consumer.override.fetch.max.wait.ms": "20",
	}
	config.Override(more)
	config = Sink.Settings.Filled(task.SinkSettings.Filled(config))
	ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
	defer cancel()
	ended := make(chan error)
	go func() {
		ended <- task.Run(ctx, task.Spec{
			Connector: "lake", Plugin: Sink, Config: config, Task: config, Client: client,
			Plugins: connect.Plugins{Converters: convert.All}, Log: slog.New(slog.DiscardHandler),
			Worker: connect.Config{"value.converter": "JsonConverter", "key.converter": "JsonConverter"},
		})
	}()
	for {
		select {
		case err := <-ended:
			return errors.Join(err, context.Cause(ctx))
		case <-time.After(20 * time.Millisecond):
			if len(w.scan("kafka")) >= rows {
				cancel()
				return <-ended
			}
		}
	}
}

func TestTheSinkInAWorker(t *testing.T) {
	w := newWorld(t, 1)
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, topic))
	w.check(err)
	defer cluster.Close()
	options := []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...)}
	client, err := kgo.NewClient(options...)
	w.check(err)
	defer client.Close()
	produce := func(value string) {
		w.check(client.ProduceSync(w.ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	}
	produce("not JSON")
	w.check(runTask(w, options, 1, nil))
	for i := range 2 {
		produce(fmt.Sprintf(`{"schema":{"type":"struct","fields":[{"field":"n","type":"int8"}]},
			"payload":{"n":%d}}`, i))
	}
	converted := connect.Config{"value.converter": "JsonConverter", "errors.tolerance": "all"}
	w.check(runTask(w, options, 3, converted))
	w.expect("not JSON null", "null 0", "null 1")

	unfit := embedded(`{"field":"n","type":"string"}`, `"n":"text"`)
	produce(string(unfit))
	produce(string(embedded(`{"field":"n","type":"int8"}`, `"n":2`)))
	w.check(runTask(w, options, 4, converted))
	produce("12345678901234567890123")
	w.check(runTask(w, options, 5, connect.Config{
		"value.converter": "JsonConverter", "value.converter.schemas.enable": "false", formatSetting: asBytes,
	}))
	w.expect("not JSON null", "null 0", "null 1", "null 2", "12345678901234567890123 null")
	if got := w.scan("kafka_dlq", "value"); len(got) != 1 || got[0] != string(unfit) {
		t.Errorf("dead letters: %q", got)
	}

	produce("lost")
	_, err = kadm.NewClient(client).DeleteRecords(w.ctx, kadm.Offsets{topic: {0: {Topic: topic, At: 7}}})
	w.check(err)
	expectStop(t, runTask(w, options, 6, nil), "offsets 6 to 6")
}
