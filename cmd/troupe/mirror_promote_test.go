package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAGroupThatDoesNotAnswerMayBeLacking(t *testing.T) {
	const from = "127.0.0.1:25771"
	source := fakeCluster(t, 25771, "fake")
	to, _ := newLiveNode(t, 25772)
	if _, errs, code := execute(t, from, "group seek shop -t t --to earliest"); code != 0 {
		t.Fatal(errs)
	}
	source.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		source.KeepControl()
		resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
		resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "shop", ErrorCode: kerr.UnknownServerError.Code}}
		return resp, nil, true
	})
	if out, errs, code := execute(t, "", "mirror promote --from "+from+" --to "+to.open); code != exitUnhealthy || !strings.Contains(out, "group shop") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}
