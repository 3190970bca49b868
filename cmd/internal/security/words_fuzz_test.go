package security

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// FuzzArguments has one for the flags and variables that have a grammar of their own.
func FuzzArguments(f *testing.F) {
	for _, s := range []string{"broker/1", "orders:0,2", "a=1,b=[x,y],c", "7:" + strings.Repeat("0f", 32), "KAFKA_LOG_DIRS=/a", "TROUPE_A__B___C=1"} {
		f.Add(s)
	}
	fuzztest.Run(f, func(t *testing.T, s string) {
		admin.ParseResource(s)
		shell.ParseOverrides([]string{s})
		server.ParseTopics([]string{s})
		admin.ParseSelections([]string{s})
		server.ReadEnvironment([]string{s})
		shell.OneSetting("k", s)
		shell.SplitKafkaList(s)
		clitest.Harmless(t, display.Visible(s))
		if head, err := parseHead(s); err == nil && s != "" && !strings.HasSuffix(strings.ToLower(s), fmt.Sprintf("%d:%x", head.Number, head.Hash)) {
			t.Errorf("%q is the head %v", s, head)
		}
	})
}
