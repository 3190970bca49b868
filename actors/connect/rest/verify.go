package rest

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/task"
	"github.com/troupe-broker/troupe/actors/connect/worker"
)

// VerifyLimitMax bounds the differences that are listed for one table.
const VerifyLimitMax = 10_000

// VerifyLine is a line of the response to a verification. The last one has Complete or Error.
type VerifyLine struct {
	Table    *connect.TableReport `json:"table,omitempty"`
	Complete bool                 `json:"complete,omitempty"`
	Error    string               `json:"error,omitempty"`
}

// verify streams JSON Lines for as long as the comparison takes. It ends when the client disconnects.
func (s *server) verify(w http.ResponseWriter, r *http.Request) {
	verifier, ok := s.Herder.(worker.Verifier)
	if !ok {
		write(w, failed(http.StatusNotFound, "This worker cannot verify"))
		return
	}
	query := r.URL.Query()
	o := task.VerifyOptions{Tables: query["table"]}
	o.Limit, _ = strconv.Atoi(cmp.Or(query.Get("limit"), "100"))
	o.Wait, _ = time.ParseDuration(cmp.Or(query.Get("wait"), "5m"))
	if o.Limit < 1 || o.Limit > VerifyLimitMax || o.Wait <= 0 {
		s.refuse(w, r, refuse(http.StatusBadRequest, "limit must be 1 to %d, and wait such as 5m", VerifyLimitMax))
		return
	}
	// An error of the connection ends the request's context, so the errors of these calls add nothing.
	control, began := http.NewResponseController(w), false
	_ = control.SetReadDeadline(time.Time{})
	send := func(line VerifyLine) {
		w.Header().Set("Content-Type", "application/x-ndjson")
		_, _, began = json.NewEncoder(w).Encode(line), control.Flush(), true
	}
	err := verifier.Verify(r.Context(), r.PathValue("name"), r.PathValue("sink"), o, func(t connect.TableReport) {
		if !t.Done {
			t.Differences = nil
		}
		send(VerifyLine{Table: &t})
	})
	switch {
	case err == nil:
		send(VerifyLine{Complete: true})
	case began:
		send(VerifyLine{Error: err.Error()})
	default:
		s.refuse(w, r, err)
	}
}
