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

// It is open when the partition is asked, and over when the coordinator is. A marker would hit the producer's next one.
func TestATransactionThatHasJustEndedDoesNotHang(t *testing.T) {
	addr := testkit.Address(t)
	// once
	clitest.FakeCluster(t, addr, "fake").ControlKey(int16(kmsg.DescribeProducers),
		func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.DescribeProducersResponse)
			resp.Topics = []kmsg.DescribeProducersResponseTopic{{Topic: "t",
				Partitions: []kmsg.DescribeProducersResponseTopicPartition{{
					ActiveProducers: []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{{ProducerID: 7}},
				}}}}
			return resp, nil, true
		})
	if rows, errs, code := open(t, addr, "txn abort t:0 --dry-run"); code != shell.ExitNotFound {
		t.Errorf("exit %d: %+v %s", code, rows, errs)
	}
}

func TestATransactionDoesNotHangBecauseItsCoordinatorFails(t *testing.T) {
	addr := testkit.Address(t)
	cluster := clitest.FakeCluster(t, addr, "fake")
	openTransaction(t, addr)
	cluster.ControlKey(int16(kmsg.DescribeTransactions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeTransactionsResponse)
		resp.TransactionStates = []kmsg.DescribeTransactionsResponseTransactionState{{TransactionalID: "x", ErrorCode: kerr.UnknownServerError.Code}}
		return resp, nil, true
	})
	if rows, errs, code := open(t, addr, "txn abort t:0 --yes"); code != shell.ExitFailed || len(rows) != 0 || !strings.Contains(errs, "UNKNOWN_SERVER_ERROR") {
		t.Errorf("exit %d: %+v %s", code, rows, errs)
	}
}
