package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestAGroupThatDoesNotAnswerDoesNotHideWhyAnotherIsRefused(t *testing.T) {
	t.Parallel()
	from := testkit.Address(t)
	source := clitest.FakeCluster(t, from, "fake")
	to, _ := newLiveNode(t)
	for _, line := range []string{"produce t -p 0", "group seek away -t t --to earliest", "group seek shop -t t --to earliest"} {
		if _, errs, code := runToEnd(t, "x\n", line+" -b "+from); code != 0 {
			t.Fatal(errs)
		}
	}
	clusters := " --from " + from + " --to " + to.open
	s, stop := startServer(t, strings.Fields("mirror"+clusters)...)
	defer stop()
	s.waitFor(t, `"msg":"ready"`)
	source.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		source.KeepControl()
		resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
		resp.Groups = []kmsg.OffsetFetchResponseGroup{
			{Group: "away", ErrorCode: kerr.UnknownServerError.Code},
			{Group: "shop", Topics: []kmsg.OffsetFetchResponseGroupTopic{{Topic: "t", TopicID: source.TopicInfo("t").TopicID, Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{
				{Offset: 1, Metadata: new(strings.Repeat("x", 5000))}, // more than the target takes
			}}}},
		}
		return resp, nil, true
	})
	out, errs, code := runToEnd(t, "", "mirror promote --force"+clusters)
	if code != shell.ExitUnhealthy || !strings.Contains(out, "OFFSET_METADATA_TOO_LARGE") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}

func TestAGroupThatDoesNotAnswerMayBeLacking(t *testing.T) {
	t.Parallel()
	from := testkit.Address(t)
	source := clitest.FakeCluster(t, from, "fake")
	to, _ := newLiveNode(t)
	if _, errs, code := execute(t, from, "group seek shop -t t --to earliest"); code != 0 {
		t.Fatal(errs)
	}
	source.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		source.KeepControl()
		resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
		resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "shop", ErrorCode: kerr.UnknownServerError.Code}}
		return resp, nil, true
	})
	if out, errs, code := execute(t, "", "mirror promote --from "+from+" --to "+to.open); code != shell.ExitUnhealthy || !strings.Contains(out, "group shop") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}
