//go:build linux

package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// healthyFlush is the time of a cache flush on every disk, as on network storage.
	healthyFlush = 2 * time.Millisecond
	slowFactor   = 20
	hiccupEvery  = 5 * time.Second
)

// event is what happens to the third node, or to all. Its play returns when the context ends.
type event struct {
	name, about string
	// twoDisks gives the third node a healthy disk too, which has its metadata.
	twoDisks bool
	// long events must demote nobody.
	long bool
	play func(context.Context, *trial) error
}

var events = []event{
	{name: "hung-disk", about: "the only disk of node 3 hangs", play: hangDisk},
	{name: "hung-data-disk", about: "one of the two disks of node 3 hangs", twoDisks: true, play: hangDisk},
	{name: "wrong-mtu", about: "the packets of more than 1,400 bytes that node 3 sends are lost", play: breakMTU},
	{name: "packet-loss", about: "15 % of the packets that node 3 sends are lost", play: losePackets},
	{name: "slow-disk", about: "a flush on node 3 takes 20 times as long", play: slowDisk},
	{name: "overload", about: "producers write to all nodes as fast as they can", long: true, play: overload},
	{name: "hiccups", about: "the disk or the process of node 3 stops for 1 s in every 5", long: true, play: hiccups},
}

func eventNames() (names []string) {
	for _, e := range events {
		names = append(names, e.name)
	}
	return names
}

func hangDisk(ctx context.Context, t *trial) error {
	end, _ := ctx.Deadline()
	t.sickDisk.Hang(time.Until(end))
	<-ctx.Done()
	return nil
}

func slowDisk(ctx context.Context, t *trial) error {
	t.sickDisk.SetFlushTime(slowFactor * healthyFlush)
	<-ctx.Done()
	return nil
}

func breakMTU(ctx context.Context, _ *trial) error { return dropPackets(ctx, "meta length > 1400") }

func losePackets(ctx context.Context, _ *trial) error {
	return dropPackets(ctx, "numgen random mod 100 < 15")
}

// dropPackets drops those of the sick node that match an nft expression. It does so on arrival, because the sender's
// kernel would learn of a drop on the way out.
func dropPackets(ctx context.Context, match string) error {
	err := command("nft", fmt.Sprintf(`table ip sick {
		chain out { type filter hook output priority 0; meta skgid %d %s meta mark set 1; }
		chain in { type filter hook input priority 0; meta mark 1 drop; }
	}`, groupOf(sickNode), match))
	if err != nil {
		return err
	}
	<-ctx.Done()
	return command("nft", "delete table ip sick")
}

func hiccups(ctx context.Context, t *trial) error {
	for turn := 0; ; turn++ {
		if turn%2 == 0 {
			t.sickDisk.Hang(time.Second)
		} else {
			t.cluster.Brokers[sickNode].Freeze(time.Second)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(hiccupEvery - time.Duration(turn%2)*time.Second):
		}
	}
}

func overload(ctx context.Context, t *trial) error {
	const topic, producers, recordBytes = "overload", 4, 10 << 10
	err := t.createTopic(ctx, topic)
	if err != nil {
		return err
	}
	var running sync.WaitGroup
	defer running.Wait()
	value := make([]byte, recordBytes)
	for range producers {
		client, err := kgo.NewClient(kgo.SeedBrokers(t.cluster.Addrs()...), kgo.DefaultProduceTopic(topic),
			kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
		if err != nil {
			return err
		}
		running.Go(func() {
			defer client.Close()
			for ctx.Err() == nil {
				client.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
					if err == nil {
						t.overloadBytes.Add(recordBytes)
					}
				})
			}
		})
	}
	return nil
}
