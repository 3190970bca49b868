package instance

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/troupe-broker/troupe/actors/streams"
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
	b := streams.New("asking")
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
