package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/troupe-broker/troupe/simulations/process"
)

// useTieredStorage has the brokers upload every topic to a directory, and keep records locally for one second.
func useTieredStorage(subjects []process.Subject, dir string) {
	for i, s := range subjects {
		subjects[i] = s.With(map[string]string{
			"remote.storage.url": "file://" + dir, "remote.storage.new.topics": "true",
			"log.local.retention.ms": "1000", "remote.log.manager.task.interval.ms": "500",
			"log.retention.ms": "-1", // librdkafka's test 0052 reads records with timestamps of 1970
		})
	}
}

// checkTieredStorage fails if the brokers report a problem, or if the suite has read nothing from the store.
func (o *options) checkTieredStorage(ctx context.Context, t *target) error {
	out, err := exec.CommandContext(ctx, o.binary, "cluster", "tiering", "--brokers", t.addr, "-o", "json").Output()
	var report struct {
		Brokers []struct {
			Misses int64 `json:"cache_misses"`
		}
	}
	if err = errors.Join(err, json.Unmarshal(out, &report)); err != nil {
		return fmt.Errorf("the status of tiered storage: %w: %s", err, out)
	}
	var reads int64
	for _, b := range report.Brokers {
		reads += b.Misses
	}
	if reads == 0 {
		return errors.New("no test has read records from the object store")
	}
	fmt.Fprintln(os.Stderr, "chunks that clients read from the object store:", reads)
	return nil
}
