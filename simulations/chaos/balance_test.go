package chaos

import (
	"flag"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

var (
	balanceFull  = flag.Bool("balance.full", false, "run the trials of TestBalance that use default intervals")
	balanceQuiet = flag.Duration("balance.quiet", 10*time.Minute, "how long nothing may move in a balanced cluster")
)

// TestBalance runs four broker processes that receive no admin command. `make balance` runs the full trials.
func TestBalance(t *testing.T) {
	binary, err := process.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if !*balanceFull {
		b := startBalanceTrial(t, process.Members(binary, 4, testkit.Ports(t, 12)), 3, map[string]string{
			"auto.balance.interval.ms": "200", "auto.replica.repair.after.ms": "500",
		})
		b.underLoad(b.zipfWeights(), func() {
			b.await("balanced", func() bool { return b.imbalance() <= 1.2 })
			victim := b.voters()[0]
			b.cluster.Kill(int(victim) - 1)
			b.await("repaired", func() bool { return b.replicasOn(victim) == 0 && b.inSync() })
			b.await("the voter is replaced", func() bool { return !slices.Contains(b.voters(), victim) })
		})
		return
	}
	for _, trial := range []struct {
		name string
		run  func(*testing.T, []process.Subject)
	}{
		{"zipf-rf3", func(t *testing.T, s []process.Subject) { zipfTrial(t, s, 3) }},
		{"zipf-rf1", func(t *testing.T, s []process.Subject) { zipfTrial(t, s, 1) }},
		{"small-disk", smallDiskTrial},
		{"killed", func(t *testing.T, s []process.Subject) { killTrial(t, s, false) }},
		{"returning", func(t *testing.T, s []process.Subject) { killTrial(t, s, true) }},
	} {
		t.Run(trial.name, func(t *testing.T) {
			t.Parallel()
			trial.run(t, process.Members(binary, 4, testkit.Ports(t, 12)))
		})
	}
}

func zipfTrial(t *testing.T, brokers []process.Subject, replicas int16) {
	b := startBalanceTrial(t, brokers, replicas, nil)
	b.underLoad(b.zipfWeights(), func() {
		b.watch(3*time.Second, func() bool { return false })
		t.Logf("the busiest node starts at %.2f x the mean", b.imbalance())
		b.await("within 1.2 x the mean", func() bool { return b.imbalance() <= 1.2 && b.inSync() })
		balanced := b.partitions
		if b.watch(*balanceQuiet, func() bool { return !maps.EqualFunc(balanced, b.partitions, samePlacement) }) {
			t.Errorf("partitions moved in a balanced cluster:\n%v\n%v", balanced.Sorted(), b.partitions.Sorted())
		}
		t.Logf("the busiest node ends at %.2f x the mean", b.imbalance())
	})
}

func samePlacement(a, b kadm.PartitionDetail) bool {
	return a.LeaderEpoch == b.LeaderEpoch && slices.Equal(a.Replicas, b.Replicas)
}

// smallDiskTrial writes until node 4, which starts with three quarters of the partitions, would have overflowed.
func smallDiskTrial(t *testing.T, brokers []process.Subject) {
	const small = 256 << 20
	for i := range 3 {
		onTmpfs(&brokers[i], 4*small)
	}
	path := onTmpfs(&brokers[3], small)
	b := startBalanceTrial(t, brokers, 3, nil)
	before, peak := b.replicasOn(4), 0.0
	b.underLoad(evenWeights(), func() {
		if !b.watch(20*time.Minute, func() bool {
			var fs syscall.Statfs_t
			b.must(syscall.Statfs(path(), &fs))
			peak = max(peak, 100-100*float64(fs.Bavail)/float64(fs.Blocks))
			return peak >= 85 || b.ledger.count()*balanceValueSize/balancePartitions*before > small
		}) {
			t.Error("writes have stalled")
		}
	})
	t.Logf("the small disk was at most %.1f %% full; it went from %d to %d replicas", peak, before, b.replicasOn(4))
	if peak >= 85 {
		t.Error("replicas did not leave in time")
	}
}

// onTmpfs mounts a tmpfs on the broker's data directory, in a mount namespace that ends with the broker. The result
// returns the path of that file system as this process sees it.
func onTmpfs(s *process.Subject, size int) (path func() string) {
	var wrapper *exec.Cmd
	var mounted string
	command := s.Command
	s.Command = func(dir string, settings map[string]string) (*exec.Cmd, error) {
		broker, err := command(dir, settings)
		if err != nil {
			return nil, err
		}
		const script = `mount -t tmpfs -o mode=0700,size="$1" none "$2" && shift 2 && exec "$@"`
		args := []string{"--user", "--map-root-user", "--mount", "sh", "-c", script, "sh", fmt.Sprint(size), dir}
		wrapper, mounted = exec.Command("unshare", append(args, broker.Args...)...), dir
		return wrapper, nil
	}
	return func() string { return fmt.Sprintf("/proc/%d/root%s", wrapper.Process.Pid, mounted) }
}

func killTrial(t *testing.T, brokers []process.Subject, returns bool) {
	b := startBalanceTrial(t, brokers, 3, map[string]string{"auto.replica.repair.after.ms": "10000"})
	b.underLoad(evenWeights(), func() {
		b.watch(30*time.Second, func() bool { return false })
		before := b.replicasOn(4)
		b.cluster.Kill(3)
		if !returns {
			b.await("RF 3 without node 4", func() bool { return b.replicasOn(4) == 0 && b.inSync() })
			return
		}
		b.await("the repair has begun", func() bool {
			return b.replicasOn(1)+b.replicasOn(2)+b.replicasOn(3) > 3*balancePartitions-before
		})
		b.must(b.cluster.Start(3))
		b.refresh()
		t.Logf("node 4 returns to %d of its %d replicas", b.replicasOn(4), before)
		b.await("RF 3 with node 4 refilled", func() bool { return b.replicasOn(4) >= before-1 && b.inSync() })
	})
}
