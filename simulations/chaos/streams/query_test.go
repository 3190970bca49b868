package streams_test

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
)

// asked is an instance with tables: one that is made of two stores when it is asked, and one of windows.
type asked struct {
	*instance.Instance
	server *httptest.Server
	both   *streams.Table[string, string]
	hourly *streams.Table[streams.Windowed[string], int64]
}

func (s *shop) asked() asked {
	b, a := streams.NewBuilder("asked"), asked{server: httptest.NewUnstartedServer(nil)}
	lines := streams.From(b, words)
	a.both = streams.JoinTables(streams.ToTable(lines, "last"), streams.Count(streams.GroupByKey(lines), "n"), func(last string, n int64) string { return fmt.Sprint(last, n) })
	a.hourly = streams.Count(streams.In(streams.GroupByKey(lines), streams.Tumbling(time.Hour)), "hourly")
	a.Instance = s.start(b, func(c *instance.Config) { c.Endpoint = a.server.Listener.Addr().String() })
	a.server.Config.Handler = a.Handler()
	a.server.Start()
	s.Cleanup(a.server.Close)
	return a
}

func TestEachInstanceAnswersForAnyKey(t *testing.T) { byEitherProtocol(t, (*shop).askBoth) }

func (s *shop) askBoth() {
	one, other, hour := s.asked(), s.asked(), time.Now().Truncate(time.Hour)
	s.has(one.Instance, running)
	s.has(other.Instance, running)
	keys := []string{"a", "b", "c", "d", "e", "f"}
	for _, key := range keys {
		s.write(words.Name, hour.UnixMilli(), key, key)
	}
	for _, a := range []asked{one, other} {
		for _, key := range append(keys, "nobody", "nothing", "never") {
			want := fmt.Sprintf("%s1 true <nil> 1 true <nil>", key)
			if len(key) > 1 {
				want = " false <nil> 0 false <nil>"
			}
			s.await(a.Instance, want, func(instance.WorkerState) bool {
				both, has, err := instance.Get(s.Context(), a.Instance, a.both, key)
				n, counted, failed := instance.Get(s.Context(), a.Instance, a.hourly, streams.Windowed[string]{Key: key, Start: hour.UnixMilli(), End: hour.Add(time.Hour).UnixMilli()})
				return fmt.Sprintf("%s %v %v %d %v %v", both, has, err, n, counted, failed) == want
			})
		}
	}
	other.server.Close()
	elsewhere := 0
	for _, key := range keys {
		if _, _, err := instance.Get(s.Context(), one.Instance, one.both, key); errors.Is(err, instance.ErrElsewhere) {
			elsewhere++
		} else if err != nil {
			s.Error(err)
		}
	}
	if elsewhere == 0 || elsewhere == len(keys) {
		s.Errorf("%d keys are elsewhere when the other instance does not answer", elsewhere)
	}
}
