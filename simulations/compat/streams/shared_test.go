package streams_test

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// shared is an instance of an application in testdata.
type shared struct {
	*exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

func startShared(t *testing.T, brokers, endpoint string) *shared {
	t.Helper()
	return startJava(t, jars(t), "testdata/Shared.java", brokers, t.TempDir(), endpoint)
}

func startJava(t *testing.T, jars string, args ...string) *shared {
	t.Helper()
	s := &shared{Cmd: exec.CommandContext(t.Context(), "java", append([]string{"-XX:TieredStopAtLevel=1", "-cp", jars + "/*"}, args...)...)}
	s.Stderr = os.Stderr
	in, err := s.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := s.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	s.in, s.out = in, bufio.NewReader(out)
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	return s
}

// copies is how many active tasks and standby copies the members of the group have, once it is stable with so many members.
func copies(t *testing.T, brokers []string, members int) (active, standby int) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups = []string{"shared"}
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		resp, err := req.RequestWith(t.Context(), cl)
		if err != nil {
			t.Fatal(err)
		}
		g := resp.Groups[0]
		if g.State == "Stable" && len(g.Members) == members {
			for _, m := range g.Members {
				for _, ids := range m.Assignment.ActiveTasks {
					active += len(ids.Partitions)
				}
				for _, ids := range m.Assignment.StandbyTasks {
					standby += len(ids.Partitions)
				}
			}
			return active, standby
		}
		if time.Now().After(end) {
			t.Fatalf("the group has error %d, state %q and %d members, not %d", g.ErrorCode, g.State, len(g.Members), members)
		}
	}
}

// TestKafkaStreamsCountsExactlyThoughAnInstanceIsKilled: the broker makes the topics between the tasks, and shares the tasks and their copies among the instances.
func TestKafkaStreamsCountsExactlyThoughAnInstanceIsKilled(t *testing.T) {
	if !*askKafkaStreams {
		need.Java(t)
	}
	cluster := troupetest.Start(t, troupetest.Set("group.streams.num.standby.replicas", "1"), troupetest.Set("group.streams.min.session.timeout.ms", "6000"),
		troupetest.Set("group.streams.session.timeout.ms", "6000"))
	cluster.CreateTopic("in", 4)
	cluster.CreateTopic("out", 2)
	brokers := cluster.Bootstrap()
	stays, dies := startShared(t, brokers[0], "one:1"), startShared(t, brokers[0], "two:2")
	if active, standby := copies(t, brokers, 4); active != 8 || standby != 4 {
		t.Errorf("%d active tasks and %d copies, not 8 and 4", active, standby)
	}
	write(t, brokers, "a", "b", "a", "c", "a")
	last(t, brokers, map[string]int64{"a": 3, "b": 1, "c": 1})
	if _, err := stays.in.Write([]byte("\n")); err != nil {
		t.Fatal(err)
	}
	if known, err := stays.out.ReadString('\n'); err != nil || !strings.Contains(known, "host='one', port=1") || !strings.Contains(known, "host='two', port=2") {
		t.Errorf("an instance knows of %s, %v", known, err)
	}
	_ = dies.Process.Kill()
	_ = dies.Wait()
	write(t, brokers, "a", "c", "d")
	last(t, brokers, map[string]int64{"a": 4, "b": 1, "c": 2, "d": 1})
	if active, standby := copies(t, brokers, 2); active != 8 || standby != 0 {
		t.Errorf("%d active tasks and %d copies with one instance, not 8 and none", active, standby)
	}
	if err := stays.in.Close(); err != nil {
		t.Fatal(err)
	}
	if err := stays.Wait(); err != nil {
		t.Error(err)
	}
}
