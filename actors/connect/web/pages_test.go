package web

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestANextPageThatIsNoURLIsNotTheLastPage(t *testing.T) {
	for next, fails := range map[string]bool{
		`null`: false, `false`: false, `""`: false, `0`: false, `-1`: false, `[]`: false, `{}`: false, `"?p=2"`: false,
		`2`: true, `true`: true, `{"href":"?p=2"}`: true, `["?p=2"]`: true,
	} {
		s := serve(t, func(w http.ResponseWriter, _ *http.Request, _ string) {
			_, _ = fmt.Fprintf(w, `{"next":%s}`, next)
		})
		config := Source.Settings.Filled(connect.Config{"http.url": s.URL, "topic": "t", "response.next": ".next"})
		task := &source{}
		noOffset := func(connect.Position) connect.Position { return nil }
		if err := task.Start(t.Context(), connect.SourceTask{Config: config, Offset: noOffset}); err != nil {
			t.Fatal(err)
		}
		records, err := task.Poll(t.Context())
		task.Stop()
		if fails && (err == nil || !strings.Contains(err.Error(), "expected a URL")) || !fails && len(records) != 1 {
			t.Errorf("%s: %d records and error %v", next, len(records), err)
		}
	}
}
