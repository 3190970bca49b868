package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const tieredRebuild = "tiered: a new replica, until it is in the ISR"

// tieredRebuildRow has the target "times faster" at least 20. The log is filled with one replica, and a reassignment
// adds an empty second one, so no process start or failure detection is timed. Without tiering there is one round.
func (r *run) tieredRebuildRow() error {
	// troupe refuses a move that would fill the file system to 85 %.
	if err := r.requireSpace(r.tiered.rebuildMB * 2.75e6); err != nil {
		return err
	}
	layout := tieredLayout{nodes: 2, settings: merged(promptly, map[string]string{
		"min.insync.replicas": "1", "auto.balance.enable": "false", "auto.replica.rebalance.enable": "false",
	})}
	return r.eachTiered(layout, r.rebuildRounds, troupeLocal, troupeFile, kafkaLocal, kafkaFile)
}

func (r *run) rebuildRounds(t *tieredSubject) error {
	bytes := r.tiered.rebuildMB * 1e6
	tail := bytes / 100
	segment := max(tail/4, 1<<20)
	configs, rounds := map[string]string{"segment.bytes": fmt.Sprint(segment), "retention.ms": "-1"}, 1
	if t.isTiered() {
		configs, rounds = tieredTopic(segment, tail-segment/2), r.rounds
	}
	var log filledLog
	err := t.during(func(admin *client) (err error) {
		admin.replicas = 1
		if err := t.createTopic(admin, 1, configs); err != nil {
			return err
		}
		return t.atLeader(admin, func(_ int, leader *client) (err error) {
			if log, err = leader.fillLog(t.topic, bytes); err != nil || !t.isTiered() {
				return err
			}
			return leader.awaitTail(log, tail+segment)
		})
	})
	if err != nil {
		return err
	}
	local, _ := r.report.median(cellOf{tieredRebuild, productOf(t.label) + " local", "rebuild s"})
	return r.interleave(tieredRebuild, []turn{{label: t.label, rounds: rounds, measure: func() (s sample, err error) {
		if err := evict(t.dir); err != nil { // as for a log that is larger than the memory
			return nil, err
		}
		err = t.during(func(admin *client) error {
			return t.atLeader(admin, func(from int, leader *client) (err error) {
				s, err = t.rebuild(leader, log, from)
				return err
			})
		})
		if err == nil && t.isTiered() && local > 0 {
			s["times faster"] = local / s["rebuild s"]
		}
		return s, err
	}}}, nil)
}

// atLeader runs work with the index of the broker that leads partition 0, and a connection to it.
func (t *tieredSubject) atLeader(admin *client, work func(index int, leader *client) error) error {
	led, err := admin.ledBy(t.topic, t.brokers)
	if err != nil {
		return err
	}
	index := slices.IndexFunc(led, func(partitions []int32) bool { return len(partitions) > 0 })
	leader, err := dial(t.brokers[index].Addr)
	if err != nil {
		return err
	}
	defer leader.Close()
	return work(index, leader)
}

// rebuild adds a replica on the other broker. It then removes the old one, and reads both ends of the log from the new.
func (t *tieredSubject) rebuild(leader *client, log filledLog, from int) (sample, error) {
	to := 1 - from
	node := func(i int) string { return filepath.Join(t.dir, fmt.Sprint("node-", i+1)) }
	began := time.Now()
	if err := leader.reassign(t.topic, int32(from+1), int32(to+1)); err != nil {
		return nil, err
	}
	took := time.Since(began).Seconds()
	copied, err := recordBytes(node(to))
	if all := log.batches * log.batchBytes; err == nil && (copied == 0 || !t.isTiered() && copied < all) {
		err = fmt.Errorf("the new replica has %d of %d bytes", copied, all)
	}
	if err != nil {
		return nil, err
	}
	if err := leader.reassign(t.topic, int32(to+1)); err != nil {
		return nil, err
	}
	c, err := dial(t.brokers[to].Addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	err = poll(time.Minute, 100*time.Millisecond, func() error {
		first := logReader{client: c, topic: t.topic}
		last := logReader{client: c, topic: t.topic, next: log.end() - log.batchRecords}
		if err := c.expectOffset(t.topic, latestOffset, log.end(), log.end()); err != nil {
			return err
		}
		return errors.Join(first.advance(log.end()), last.advance(log.end()))
	})
	return sample{"rebuild s": took, "copied MB": float64(copied) / 1e6}, errors.Join(err, awaitEmpty(node(from)))
}

// reassign waits until the given brokers are the replicas and the ISR of partition 0.
func (c *client) reassign(topic string, brokers ...int32) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: brokers}}},
	}
	resp, err := c.do(req)
	if err != nil {
		return err
	}
	altered := resp.(*kmsg.AlterPartitionAssignmentsResponse)
	if err = kerr.ErrorForCode(altered.ErrorCode); err == nil {
		p := altered.Topics[0].Partitions[0]
		if err = kerr.ErrorForCode(p.ErrorCode); err != nil && p.ErrorMessage != nil {
			err = fmt.Errorf("%w %s", err, *p.ErrorMessage)
		}
	}
	if err != nil {
		return fmt.Errorf("reassigning %s: %w", topic, err)
	}
	return poll(10*time.Minute, 10*time.Millisecond, func() error {
		meta, err := c.metadata(topic)
		if err != nil {
			return err
		}
		if p := meta.Topics[0].Partitions[0]; !slices.Equal(p.Replicas, brokers) || len(p.ISR) != len(brokers) {
			return fmt.Errorf("%s has the replicas %v and the ISR %v", topic, p.Replicas, p.ISR)
		}
		return nil
	})
}

// recordBytes is the size of the segments below a directory, except internal ones. A broker may be deleting them.
func recordBytes(dir string) (sum int64, err error) {
	err = filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if strings.HasPrefix(filepath.Base(name), "__") {
			return fs.SkipDir
		}
		if err == nil && filepath.Ext(name) == ".log" {
			var info fs.FileInfo
			if info, err = entry.Info(); err == nil {
				sum += info.Size()
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	return sum, err
}

// awaitEmpty waits until the segments below a directory are deleted.
func awaitEmpty(dir string) error {
	return poll(time.Minute, 100*time.Millisecond, func() error {
		left, err := recordBytes(dir)
		if err == nil && left > 0 {
			err = fmt.Errorf("%s still has %d bytes of records", dir, left)
		}
		return err
	})
}
