package instance

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// others answers for all other instances, and whoever else is asked.
type others func(http.ResponseWriter, *http.Request)

func (o others) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	o(w, r)
	return w.Result(), nil
}

// askElsewhere is the error of Get for a key whose task the group says is at an endpoint.
func askElsewhere(t *testing.T, endpoint string, answer others) error {
	b := streams.NewBuilder("asking")
	table := streams.TableFrom(b, words, "rows")
	topology, _ := b.Build()
	i, s := &Instance{Topology: topology, site: &site{}, transport: answer, doors: []*door{{}}}, newSeat()
	i.site.layout.Store(&layout{words.Name: 1})
	i.doors[0].seat.Store(s)
	s.route(map[taskID]string{{}: endpoint})
	_, _, err := Get(t.Context(), i, table, "k")
	return err
}

// TestAQuestionGoesToRowsAndNowhereElse, whatever a member says: Config.Transport may have a login.
func TestAQuestionGoesToRowsAndNowhereElse(t *testing.T) {
	for _, endpoint := range []string{"a:80", "a/admin?:80", "a:80/admin#", "user@a:80"} {
		err := askElsewhere(t, endpoint, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.String() != "http://a:80/rows" {
				t.Errorf("with endpoint %s it asks %s", endpoint, r.URL)
				return
			}
			http.Redirect(w, r, "http://b:80/admin", http.StatusTemporaryRedirect)
		})
		if !errors.Is(err, ErrElsewhere) {
			t.Errorf("with endpoint %s it says %v", endpoint, err)
		}
	}
}

// FuzzAnswersOfOtherInstances are rows or errors, and no panics.
func FuzzAnswersOfOtherInstances(f *testing.F) {
	for _, seed := range []string{`{"Latest":{"rows":1},"Rows":{"rows":{"6b":{"Value":"dg=="}}}}`, `{"Rows":null}`, `{"Rows":{"rows":null}}`, `null`} {
		f.Add(seed)
	}
	fuzztest.Run(f, func(t *testing.T, answer string) {
		_ = askElsewhere(t, "a:80", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, answer) })
	})
}

// TestAnExcerptHasABound, though a key of n letters can be spelled in 2^n ways.
func TestAnExcerptHasABound(t *testing.T) {
	spec, key := state.Spec{Name: "rows"}, bytes.Repeat([]byte{0xaa}, 20)
	w := &work{part: &streams.Part{Stores: []state.Spec{spec}}, backend: state.NewMemory()}
	s, _ := state.Open(spec, w.backend)
	s.Set(key, make([]byte, 1<<20), 0)
	if err := state.Commit(w.backend, []*state.Store{s}, nil); err != nil {
		t.Fatal(err)
	}
	e := &excerpt{Rows: map[string]map[string]*state.Row{spec.Name: {}}}
	for n := range 2 * len(key) {
		e.Rows[spec.Name][strings.Repeat("A", n)+strings.Repeat("a", 2*len(key)-n)] = nil
	}
	if err := e.fill(w); err == nil {
		t.Errorf("it has %d MiB", len(e.Rows[spec.Name]))
	}
}
