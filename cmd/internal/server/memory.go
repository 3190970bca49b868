package server

import (
	"errors"
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"slices"
	"strconv"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	memoryLimitKey = "memory.limit.bytes"
	tailMemoryKey  = "log.tail.memory.bytes"
	memoryLimitMin = 64 << 20
)

// memoryBudgets are the settings whose defaults shrink with the memory limit: to limit/divisor, if that is below usual.
var memoryBudgets = []struct {
	key            string
	divisor, usual int64
}{
	{"queued.max.request.bytes", 4, 1 << 30},
	{tailMemoryKey, 8, 256 << 20},
	{"log.cleaner.dedupe.buffer.size", 16, 128 << 20},
	{"group.coordinator.max.member.bytes", 16, 128 << 20},
}

// limitMemory fits the default budgets and the garbage collector to the memory limit of the process.
func limitMemory(settings *config.Broker, log *slog.Logger) (*config.Broker, error) {
	limit := settings.Int(memoryLimitKey)
	if limit > 0 && limit < memoryLimitMin {
		return nil, problem.Usage("a size in bytes, or 0 for the cgroup's limit",
			"bad setting: %s=%d is below 64 MiB", memoryLimitKey, limit)
	}
	if limit == 0 {
		limit = max(detectMemoryLimit(log), memoryLimitMin)
	}
	if limit < 0 || limit == math.MaxInt64 {
		return settings, nil
	}
	settings, err := withMemoryBudgets(settings, limit, log)
	if err != nil {
		return nil, err
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		// The rest is for the binary, socket buffers and the page cache. Most of the tails are outside the Go heap.
		debug.SetMemoryLimit(limit/10*7 - min(settings.Int(tailMemoryKey), limit/2))
	}
	log.Info("memory budgets follow the memory limit", slog.Int64(memoryLimitKey, limit))
	return settings, nil
}

// detectMemoryLimit returns the lower of the cgroup's limit and GOMEMLIMIT, or math.MaxInt64 without either.
func detectMemoryLimit(log *slog.Logger) int64 {
	limit := int64(math.MaxInt64)
	if os.Getenv("GOMEMLIMIT") != "" {
		limit = debug.SetMemoryLimit(-1)
	}
	switch cgroup, err := memlimit.FromCgroup(); {
	case err == nil:
		limit = int64(min(uint64(limit), cgroup))
	case !errors.Is(err, memlimit.ErrNoLimit) && !errors.Is(err, memlimit.ErrNoCgroup) &&
		!errors.Is(err, memlimit.ErrCgroupsNotSupported):
		log.Warn("cannot read the cgroup's memory limit", "error", err, "next", "set "+memoryLimitKey)
	}
	return limit
}

// withMemoryBudgets lowers the budgets that the operator has not set.
func withMemoryBudgets(settings *config.Broker, limit int64, log *slog.Logger) (*config.Broker, error) {
	values := settings.Values()
	added := []protocol.ConfigEntry{{Key: memoryLimitKey, Value: strconv.FormatInt(limit, 10)}}
	for _, b := range memoryBudgets {
		set := slices.ContainsFunc(values.Static, func(e protocol.ConfigEntry) bool { return e.Key == b.key })
		size := settings.Int(b.key)
		if size <= 0 {
			size = b.usual
		}
		switch {
		case set && size > limit/2:
			log.Warn("a budget exceeds half of the memory limit", "key", b.key, "bytes", size, memoryLimitKey, limit)
		case !set && limit/b.divisor < b.usual:
			added = append(added, protocol.ConfigEntry{Key: b.key, Value: strconv.FormatInt(limit/b.divisor, 10)})
		}
	}
	values.Static = config.Sort(slices.Concat(values.Static, added))
	return config.NewBroker(values)
}
