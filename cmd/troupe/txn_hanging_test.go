package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestATransactionDoesNotHangBecauseItsCoordinatorFails(t *testing.T) {
	const addr = "127.0.0.1:25613"
	cluster := fakeCluster(t, 25613, "fake")
	openTransaction(t, addr)
	cluster.ControlKey(int16(kmsg.DescribeTransactions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeTransactionsResponse)
		resp.TransactionStates = []kmsg.DescribeTransactionsResponseTransactionState{{TransactionalID: "x", ErrorCode: kerr.UnknownServerError.Code}}
		return resp, nil, true
	})
	if rows, errs, code := open(t, addr, "txn abort t:0 --yes"); code != exitFailed || len(rows) != 0 || !strings.Contains(errs, "UNKNOWN_SERVER_ERROR") {
		t.Errorf("exit %d: %+v %s", code, rows, errs)
	}
}
