package api

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/audit"
)

func TestVeryManyNamesAreNotedQuickly(t *testing.T) {
	c := &Call{Conn: &Conn{Server: &Server{}}}
	c.Conn.Audit = func(audit.Entry) {}
	names := []string{fmt.Sprintf("%0200d", 0), fmt.Sprintf("%0200d", 1)}
	testkit.LimitCPU(t, "noting the names", 2*time.Second, func() {
		for i := range 500_000 {
			c.note(protocol.ACLDelete, protocol.ACLGroup, names[i%2], true)
		}
	})
	noted := 0
	for _, a := range c.asked {
		noted += len(a.names)
	}
	if noted != 500_000 {
		t.Errorf("%d names were noted", noted)
	}
}
