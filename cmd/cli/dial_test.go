package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// command runs a command line without a terminal.
func command(t *testing.T, stdin, line string) (stdout, stderr string, code int) {
	t.Helper()
	var out, errs bytes.Buffer
	code = run(context.Background(), shell.Terminal{In: strings.NewReader(stdin), Out: &out, Err: &errs, Getenv: func(string) string { return "" }}, splitWords(line))
	return out.String(), errs.String(), code
}

// unreachable makes a cluster advertise, with its topic t, an address nobody listens on.
func unreachable(c *kfake.Cluster, addr string) {
	c.ControlKey(int16(kmsg.Metadata), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		resp := clitest.MetadataOf(kreq, addr)
		topic := kmsg.NewMetadataResponseTopic()
		name := "t"
		topic.Topic, topic.TopicID = &name, [16]byte{1}
		part := kmsg.NewMetadataResponseTopicPartition()
		part.Replicas, part.ISR = []int32{0}, []int32{0}
		topic.Partitions = append(topic.Partitions, part)
		resp.Topics = append(resp.Topics, topic)
		return resp, nil, true
	})
}

func TestAnUnreachableAdvertisedAddressIsNamed(t *testing.T) {
	t.Parallel()
	addr, advertised := testkit.Address(t), testkit.Address(t)
	unreachable(clitest.FakeCluster(t, addr, "wall"), advertised)
	for _, line := range []string{"consume t -e", "topic describe t", "topic create x"} {
		want := "troupe: cannot reach " + advertised + ", which " + addr +
			" advertises: connection refused\n  try: start that broker"
			// The timeout can expire before the bootstrap broker has responded.
		testkit.Eventually(t, func() error {
			_, stderr, code := command(t, "", line+" -b "+addr+" --timeout 1s")
			return testkit.Expect(code != 0 && strings.HasPrefix(stderr, want),
				"%s: exit %d, want %q, got %q", line, code, want, stderr)
		})
	}
}

func TestAProduceThatStallsSaysSo(t *testing.T) {
	t.Parallel()
	addr, advertised := testkit.Address(t), testkit.Address(t)
	unreachable(clitest.FakeCluster(t, addr, "wall"), advertised)
	// The timeout can expire before the bootstrap broker has responded.
	testkit.Eventually(t, func() error {
		_, stderr, code := command(t, "a\nb\n", "produce t -b "+addr+" --delivery-timeout 300ms")
		explained := strings.Contains(stderr, "acknowledged 0 of 2 records") && strings.Contains(stderr, advertised)
		return testkit.Expect(code != 0 && explained, "exit %d, %q", code, stderr)
	})
}

func TestBootstrapFailuresAreToldApart(t *testing.T) {
	addr := testkit.Address(t)
	for _, c := range []struct {
		brokers, want string
		code          int
	}{
		{addr, "cannot reach " + addr + ": connection refused\n  try: is a broker running? start one with: troupe dev",
			1},
		{"nosuch.invalid:9092", "cannot resolve nosuch.invalid: DNS: ", 1},
		{"http://x", `bad broker address "http://x"`, 2},
		{"a:b:c", `bad broker address "a:b:c"`, 2},
	} {
		_, stderr, code := command(t, "", "topic list -b "+c.brokers)
		if code != c.code || !strings.Contains(stderr, c.want) {
			t.Errorf("%s: exit %d, got %q, want %q", c.brokers, code, stderr, c.want)
		}
	}
}

func TestOneBootstrapAddressOfManyIsEnough(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "one")
	if _, stderr, code := command(t, "", "topic list -b "+testkit.Address(t)+","+addr); code != 0 {
		t.Errorf("exit %d, %q", code, stderr)
	}
}
