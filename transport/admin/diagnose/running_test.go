package diagnose

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin"
)

// connectWithout returns a client that bootstraps from node 1, and whose connections to some addresses fail.
func connectWithout(t *testing.T, cluster *troupetest.Cluster, blocked ...string) *admin.Client {
	block := func(conn net.Conn) net.Conn {
		if slices.Contains(blocked, conn.RemoteAddr().String()) {
			_ = conn.Close()
		}
		return conn
	}
	c, err := admin.Connect(t.Context(), admin.Config{Brokers: cluster.Bootstrap()[:1], WrapConn: block})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// expectTexts checks that a diagnosis has the texts, and lacks those that begin with "!".
func expectTexts(got string, texts ...string) error {
	for _, want := range texts {
		text, absent := strings.CutPrefix(want, "!")
		if strings.Contains(got, text) == absent {
			return fmt.Errorf("want %q in: %s", want, got)
		}
	}
	return nil
}

func TestARunningNodeThatIsUnreachableIsNotCalledDown(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	cluster.CreateTopic("t", 3)
	want := []string{
		"node 3", "is running", "advertised.listeners", "open file limit", "troupe cluster maintenance 3",
		"!--unclean", "!start the", "!start it", "!no leader", "!under-replicated", "!no-controller", "! down",
		"!nothing is wrong",
	}
	for name, first := range map[string]int{"one voter": 2, "most voters": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := connectWithout(t, cluster, cluster.Bootstrap()[first:]...)
			testkit.Eventually(t, func() error {
				h, err := Health(t.Context(), c)
				status, summary := h.Summary()
				if err != nil || status != StatusFail {
					return fmt.Errorf("health: %+v, %v", h.Findings, err)
				}
				got := fmt.Sprintf("%s %+v %+v", summary, h.Findings, h.Advice)
				return expectTexts(got, append([]string{"is running and leads", cluster.Bootstrap()[2]}, want...)...)
			})
			testkit.Eventually(t, func() error {
				got, err := Why(t.Context(), c, "t", WhyOptions{Brief: true, Deadline: time.Now().Add(ResponseTime)})
				if err != nil || got[0].Status != StatusFail {
					return fmt.Errorf("why: %+v, %v", got, err)
				}
				return expectTexts(fmt.Sprintf("%+v", got), want...)
			})
		})
	}
}

func TestOnlyARecentContactWithAWorkingControllerShowsThatANodeRuns(t *testing.T) {
	quorum := func(leader int32, secondsAgo ...float64) admin.Quorum {
		q := admin.Quorum{Leader: leader}
		for i, age := range secondsAgo {
			m := admin.QuorumMember{Node: int32(i + 1), Role: "voter"}
			if i >= 3 {
				m.Role = "observer"
			}
			if age >= 0 {
				m.Heard = &age
			}
			q.Members = append(q.Members, m)
		}
		return q
	}
	for name, c := range map[string]struct {
		quorum admin.Quorum
		want   []int32
	}{
		"all":                         {quorum(1, 0, 0.1, 0.1, 0.2), []int32{1, 2, 3, 4}},
		"dead, not fenced yet":        {quorum(1, 0, 0.1, 2), []int32{1, 2}},
		"never heard":                 {quorum(1, 0, 0.1, -1), []int32{1, 2}},
		"the client's clock is ahead": {quorum(1, 60, 60.1, 62), []int32{1, 2}},
		"no majority":                 {quorum(1, 0, 2, 2, 0), nil},
		"no controller":               {quorum(-1, 0, 0, 0), nil},
		"a silent controller":         {quorum(1, 2, 0, 0), nil},
		"unknown":                     {admin.Quorum{}, nil},
	} {
		if got := inContact(c.quorum); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestANodeThatHasJustDiedIsNotCalledRunning(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3), troupetest.Set("broker.session.timeout.ms", "60000"))
	c := connectWithout(t, cluster)
	cluster.Kill(2)
	cluster.Kill(3)
	testkit.Eventually(t, func() error {
		s, err := newSurvey(t.Context(), c)
		if err != nil {
			return err
		}
		if len(s.running) > 0 {
			t.Errorf("nodes %v count as running", s.running)
		}
		return testkit.Expect(len(s.down()) == 2, "down: %v", s.down())
	})
}

// The survey may spend its time after it has read the quorum, for example on a bootstrap address that is slow.
func TestAnOldDescriptionOfTheQuorumIsReadAgain(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3), troupetest.Set("broker.session.timeout.ms", "60000"))
	c := connectWithout(t, cluster)
	s := &survey{client: c}
	testkit.Eventually(t, func() (err error) {
		s.cluster, err = c.DescribeCluster(t.Context())
		if err != nil {
			return err
		}
		return testkit.Expect(len(inContact(s.cluster.Quorum)) == 3, "quorum: %+v", s.cluster.Quorum)
	})
	victim := 2
	if s.cluster.Quorum.Leader == 2 {
		victim = 3
	}
	cluster.Kill(victim)
	began := time.Now()
	time.Sleep(slowSurvey)
	s.findGone(t.Context())
	s.findRunning(t.Context(), began, began)
	if down := s.down(); !slices.Equal(down, []int32{int32(victim)}) {
		t.Errorf("nodes %v count as running and %v as down, but node %d has died", s.running, down, victim)
	}
}

func TestANodeThatAdvertisesAWrongAddressIsNotCalledDown(t *testing.T) {
	t.Parallel()
	wrong := testkit.Address(t)
	cluster := troupetest.Start(t, troupetest.Set("advertised.listeners", "PLAINTEXT://"+wrong))
	c := connectWithout(t, cluster)
	testkit.Eventually(t, func() error {
		s, err := newSurvey(t.Context(), c)
		if err != nil {
			return err
		}
		var h Report
		h.nodes(s)
		h.quorum(s.cluster.Quorum, s.cluster.QuorumErr, s.cluster.Info.Stale)
		return expectTexts(fmt.Sprintf("%+v", h.Findings), "is running", wrong, "advertised.listeners", "!start ")
	})
}

// Another broker at the address of a dead node stands for one that has lost only its links to the other nodes.
func TestAFencedNodeThatRespondsIsNotCalledDown(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	cluster.CreateTopic("t", 3)
	cluster.Kill(3)
	expect := func(texts ...string) {
		testkit.Eventually(t, func() error {
			c := connectWithout(t, cluster)
			h, err := Health(t.Context(), c)
			if err != nil {
				return err
			}
			_, summary := h.Summary()
			reasons, err := Why(t.Context(), c, "t", WhyOptions{Brief: true, Deadline: time.Now().Add(ResponseTime)})
			if err != nil {
				return err
			}
			return expectTexts(fmt.Sprintf("%s %+v %+v", summary, h.Findings, reasons), texts...)
		})
	}
	expect("is fenced", "Node 3 is down", "node 3 is down", "start it", "!is running at")
	troupetest.Start(t, troupetest.Set("listeners", "PLAINTEXT://"+cluster.Bootstrap()[2]))
	expect("Node 3 is running and fenced", "node 3 is running but fenced", "peer.listeners", "!start it", "!is down")
}
