package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestARuleThatStaysIsNotGone(t *testing.T) {
	fakeCluster(t, 25763, "fake").ControlKey(int16(kmsg.DeleteACLs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
		resp.Results = []kmsg.DeleteACLsResponseResult{{MatchingACLs: []kmsg.DeleteACLsResponseResultMatchingACL{
			{Principal: "User:eve", Host: "10.0.0.1"}, {Principal: "User:eve", Host: "10.0.0.2", ErrorCode: kerr.UnknownServerError.Code},
		}}}
		return resp, nil, true
	})
	if out, errs, code := execute(t, "127.0.0.1:25763", "acl remove eve read topic:t"); code != exitFailed || !strings.Contains(out, "10.0.0.1") || strings.Contains(out, "10.0.0.2") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}
