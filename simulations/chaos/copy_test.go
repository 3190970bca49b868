package chaos

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// copierEnv makes the test binary a copier: the addresses of the brokers, with commas between them.
const copierEnv = "TROUPE_CHAOS_COPIER"

func TestMain(m *testing.M) {
	if addrs := os.Getenv(copierEnv); addrs != "" {
		fmt.Fprintln(os.Stderr, RunCopier(context.Background(), strings.Split(addrs, ",")...))
		os.Exit(1)
	}
	if args := strings.Fields(os.Getenv(accountsEnv)); len(args) > 0 {
		if err := runAccounts(args[0], args[1:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

// intEnv is a number from the environment, or its default.
func intEnv(name string, otherwise int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return otherwise
}

// TestKilledCopyIsExactlyOnce copies COPY_RECORDS records (default 20,000) in transactions while the broker is killed COPY_KILLS times
// (default 4) and the copier COPY_COPIER_KILLS times (default 2).
func TestKilledCopyIsExactlyOnce(t *testing.T) {
	addr, web := testkit.Address(t), testkit.Address(t)
	copyThroughKills(t, 1, func(binary string) []process.Subject {
		return []process.Subject{process.Troupe(binary, addr, web)}
	})
}

// TestACopyIsExactlyOnceWhicheverNodeIsKilled is the same on three nodes of which any may die.
func TestACopyIsExactlyOnceWhicheverNodeIsKilled(t *testing.T) {
	copyThroughKills(t, 3, func(binary string) []process.Subject {
		return process.Members(binary, 3, testkit.Ports(t, 9))
	})
}

func copyThroughKills(t *testing.T, replicas int16, brokers func(binary string) []process.Subject) {
	dir := t.TempDir()
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	subjects := brokers(binary)
	cfg := CopyConfig{
		Subjects: subjects, Dir: dir,
		Settings: map[string]string{
			"log.segment.bytes": strconv.Itoa(1 << 20), "group.initial.rebalance.delay.ms": "0", "group.min.session.timeout.ms": "1000",
			"min.insync.replicas": strconv.Itoa(int(replicas+1) / 2),
		},
		Records: intEnv("COPY_RECORDS", 20_000), Partitions: 4, Replicas: replicas, BrokerKills: intEnv("COPY_KILLS", 4), CopierKills: intEnv("COPY_COPIER_KILLS", 2),
		Seed: 1, Progress: t.Logf,
		Copier: func() *exec.Cmd {
			cmd := exec.Command(os.Args[0])
			cmd.Env = append(os.Environ(), copierEnv+"="+strings.Join(addrs(subjects), ","))
			return cmd
		},
	}
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute+time.Duration(cfg.BrokerKills+cfg.CopierKills)*10*time.Second)
	defer cancel()
	got, err := Copy(ctx, cfg)
	if err != nil {
		t.Fatalf("%v\nthe logs end:\n%s", err, tails(dir))
	}
	t.Logf("%d broker kills, %d copier kills, %d records copied in %v", cfg.BrokerKills, cfg.CopierKills, got.Copied, got.Took)
	for _, p := range got.Problems {
		t.Error(p)
	}
}

// tails are the ends of the logs of all nodes.
func tails(dir string) string {
	var out strings.Builder
	logs, _ := filepath.Glob(filepath.Join(dir, "*.log"))
	for _, name := range logs {
		log, _ := os.ReadFile(name)
		fmt.Fprintf(&out, "%s:\n%s\n", name, log[max(0, len(log)-4000):])
	}
	return out.String()
}
