package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

// kafka-acls makes such a rule of --topic 'orders-*'.
func TestALiteralNameWithAStarIsRemoved(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "fake")
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "orders-*", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:eve", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	if _, err := req.RequestWith(t.Context(), kafkaAt(t, addr)); err != nil {
		t.Fatal(err)
	}
	if _, errs, code := execute(t, addr, "acl deny eve read topic:orders-*"); code != 0 {
		t.Fatal(errs)
	}
	for _, want := range []string{"DENY", "ALLOW"} { // the prefix is what is meant, as long as it is there
		var gone admin.ACLs
		if errs, code := runJSON(t, addr, "acl remove eve read topic:orders-*", &gone); code != 0 || len(gone) != 1 || gone[0].Permission != want {
			t.Errorf("%s: exit %d, %+v %s", want, code, gone, errs)
		}
	}
}

func TestARuleThatStaysIsNotGone(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "fake").ControlKey(int16(kmsg.DeleteACLs), func(req kmsg.Request) (kmsg.Response,
		error, bool) {
		resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
		resp.Results = []kmsg.DeleteACLsResponseResult{{MatchingACLs: []kmsg.DeleteACLsResponseResultMatchingACL{
			{Principal: "User:eve", Host: "10.0.0.1"}, {Principal: "User:eve", Host: "10.0.0.2", ErrorCode: kerr.UnknownServerError.Code},
		}}}
		return resp, nil, true
	})
	if out, errs, code := execute(t, addr, "acl remove eve read topic:t"); code != shell.ExitFailed ||
		!strings.Contains(out, "10.0.0.1") || strings.Contains(out, "10.0.0.2") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}
