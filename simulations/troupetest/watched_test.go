package troupetest_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// page is what a node answers by HTTP.
func page(t *testing.T, cluster *troupetest.Cluster, node int, path string) (status int, body string) {
	t.Helper()
	resp, err := http.Get("http://" + cluster.Node(node).HTTPAddresses()[0] + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// soon fails the test if something is still amiss after testkit.Timeout.
func soon(t *testing.T, amiss func() string) {
	t.Helper()
	testkit.Eventually(t, func() error {
		why := amiss()
		return testkit.Expect(why == "", "%s", why)
	})
}

// A group is coordinated by one node, and its partitions are led by all, some of them without a replica on that one.
func TestLagIsShownOnceForEveryPartition(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3), troupetest.Set("http.listener", "127.0.0.1:0"))
	shop := dial(t, cluster, kgo.DefaultProduceTopic("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(shop)
	if _, err := admin.CreateTopic(t.Context(), 3, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	var at kadm.Offsets
	for p := range int32(3) {
		for hours := range 4 + p { // the record at offset 1 is 9 hours old
			r := &kgo.Record{Partition: p, Timestamp: time.Now().Add(time.Duration(hours-10) * time.Hour)}
			if err := shop.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		at.AddOffset("orders", p, 1, -1)
	}
	if err := admin.CommitAllOffsets(t.Context(), "billing", at); err != nil {
		t.Fatal(err)
	}
	soon(t, func() string {
		var all string
		for node := 1; node <= 3; node++ {
			_, body := page(t, cluster, node, "/metrics")
			all += body
		}
		for p := range 3 {
			for name, want := range map[string]int{"records": 3 + p, "seconds": 9} {
				found := regexp.MustCompile(fmt.Sprintf(`troupe_group_lag_%s\{group="billing",partition="%d",topic="orders"\} (.*)`, name, p)).FindAllStringSubmatch(all, -1)
				if len(found) != 1 {
					return fmt.Sprintf("%s of partition %d: %q", name, p, found)
				}
				got, _ := strconv.ParseFloat(found[0][1], 64)
				if name == "seconds" {
					got /= 3600
				}
				if int(got) != want {
					return found[0][0]
				}
			}
		}
		return ""
	})
}

// It stays ready, for it serves what it has: were all nodes taken out of service, nobody could read.
func TestANodeWithoutAMajoritySaysSo(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3), troupetest.Set("http.listener", "127.0.0.1:0"))
	says := func(want string) {
		t.Helper()
		soon(t, func() string {
			if status, body := page(t, cluster, 1, "/readyz?verbose"); status != http.StatusOK || !strings.Contains(body, want) {
				return fmt.Sprintf("%d, and no %q in\n%s", status, want, body)
			}
			return ""
		})
	}
	cluster.Kill(2)
	cluster.Kill(3)
	says("[!]controller: ")
	cluster.Restart(2)
	says("[+]controller ok")
}
