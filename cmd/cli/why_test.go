package cli

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
)

// TestWhyAsksTheCluster asks about names of each kind, and of none.
func TestWhyAsksTheCluster(t *testing.T) {
	t.Parallel()
	addr := troupeAt(t)
	joinGroup(t, addr)
	producer, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.TransactionalID("tx"))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	explain := func(name, want string) error {
		out, errs, code := command(t, "", "why "+name+" -o json --look 1ms -b "+addr) // with a clock that goes
		var got diagnose.Reasons
		err := json.Unmarshal([]byte(out), &got)
		ok := err == nil && code == 0 && len(got) > 0 && got[0].Of == want && got[0].Name == name
		return testkit.Expect(ok, "%s: exit %d, %v: %s%s", name, code, err, out, errs)
	}
	if err := errors.Join(explain("g", "group"), explain("t", "topic"), explain("reader", "client")); err != nil {
		t.Error(err)
	}
	if out, _, _ := command(t, "", "why g -o json --look 1ms -b "+addr); !strings.Contains(out, "nothing is wrong") {
		t.Errorf("one member joined, and that is all: %s", out)
	}
	// An open transaction is healthy only while it is young, so each attempt has its own.
	testkit.Eventually(t, func() error {
		return errors.Join(
			producer.BeginTransaction(),
			producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(),
			explain("tx", "transaction"),
			explain("g", "group"),
			producer.EndTransaction(t.Context(), kgo.TryAbort),
		)
	})
	if _, errs, code := execute(t, addr, "why txx"); code != shell.ExitNotFound || !strings.Contains(errs, `did you mean "tx"`) {
		t.Errorf("exit %d: %s", code, errs)
	}
}
