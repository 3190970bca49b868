package schemaregistry

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

const mediaType = "application/vnd.schemaregistry.v1+json"

const (
	codeForbidden      = 40301
	codeNoSchema       = 40403
	codeInvalidSchema  = 42201
	codeInvalidVersion = 42202
	codeNotPermitted   = 42205
	codeInvalidSubject = 42208
	codeStore          = 50001
	codeTimeout        = 50002
	codeNoLeader       = 50004
)

var encoding = json.JoinOptions(json.Deterministic(true), jsontext.AllowInvalidUTF8(true))

// rawText is a response body that is sent without JSON encoding.
type rawText string

// marshal encodes a value that came from valid JSON.
func marshal(value any) jsontext.Value {
	data, err := json.Marshal(value, encoding)
	invariant.Check(err == nil, "encoding %T: %v", value, err)
	return data
}

// textOf reduces a route's response to the text of the schema.
func textOf(serve func(*request) any) func(*request) any {
	return func(r *request) any {
		response := serve(r)
		if body, ok := response.(*schemaBody); ok {
			return rawText(body.Text)
		}
		return response
	}
}

func orError(body any, err *state.Error) any {
	if err != nil {
		return err
	}
	return body
}

func fail(code int, format string, args ...any) *state.Error {
	return &state.Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

func storeFailure(err error) *state.Error {
	switch {
	case errors.Is(err, store.ErrTimeout), errors.Is(err, context.DeadlineExceeded):
		return fail(codeTimeout, "%v", err)
	case errors.Is(err, store.ErrNoLeader):
		return fail(codeNoLeader, "%v", err)
	case errors.Is(err, store.ErrReadOnly):
		return fail(codeNotPermitted, "%v", err)
	}
	return fail(codeStore, "%v", err)
}

func statusOf(response any) int {
	switch err, failed := response.(*state.Error); {
	case response == nil:
		return http.StatusNoContent
	case !failed:
		return http.StatusOK
	case err.Code >= 10000:
		return err.Code / 100
	default:
		return err.Code
	}
}

// respond ignores write errors, which mean that the client has disconnected.
func respond(w http.ResponseWriter, response any) {
	status := statusOf(response)
	w.Header().Set("Content-Type", mediaType)
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", `Basic realm="schema registry"`)
	}
	w.WriteHeader(status)
	switch response := response.(type) {
	case nil:
	case rawText:
		_, _ = io.WriteString(w, string(response))
	default:
		_ = json.MarshalWrite(w, response, encoding)
	}
}
