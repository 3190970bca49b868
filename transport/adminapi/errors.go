package adminapi

import (
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// apiError is the body of every error response.
type apiError struct {
	Status int    `json:"status"`
	What   string `json:"what"`
	Why    string `json:"why,omitempty"`
	Next   string `json:"next,omitempty" doc:"What to try next."`
	Code   string `json:"code,omitempty" doc:"The name of Kafka's error code."`
}

// refuse returns an error with a specific HTTP status.
func refuse(status int, what, next string) *apiError {
	return &apiError{Status: status, What: what, Next: next}
}

func (e *apiError) Error() string             { return e.What }
func (e *apiError) GetStatus() int            { return e.Status }
func (e *apiError) ContentType(string) string { return "application/problem+json" }

func (e *apiError) write(w http.ResponseWriter) {
	w.Header().Set("Content-Type", e.ContentType(""))
	if e.Status == http.StatusUnauthorized { // a Basic challenge would open the browser's own dialog
		w.Header().Set("WWW-Authenticate", `Bearer realm="troupe"`)
	}
	w.WriteHeader(e.Status)
	_ = json.NewEncoder(w).Encode(e)
}

// explain converts any error to a response.
func (c *caller) explain(err error) *apiError {
	if e, ok := errors.AsType[*apiError](err); ok {
		return e
	}
	if e, ok := errors.AsType[huma.StatusError](err); ok {
		return refuse(e.GetStatus(), e.Error(), "")
	}
	if c.Client != nil {
		err = c.Explain(err)
	}
	p := problem.Explain(err)
	e := &apiError{Status: problemStatus(p), What: p.What, Why: p.Why, Next: advice(p)}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		e.Code = code.Message
	}
	return e
}

const askForACL = "ask an administrator for the ACL; Security > Check access shows them which one decides"

var cliFlag = regexp.MustCompile(`(^|[\s'])--[a-z]`)

// advice returns the problem's next step without the parts that are about flags of the command that failed. A complete
// command stays: it can be copied.
func advice(p *problem.Error) string {
	code, coded := errors.AsType[*kerr.Error](p)
	if coded && strings.HasSuffix(code.Message, "_AUTHORIZATION_FAILED") {
		return askForACL
	}
	steps := slices.DeleteFunc(strings.Split(p.Next, "; "), func(step string) bool {
		before, _, _ := strings.Cut(step, "troupe ")
		return cliFlag.MatchString(before)
	})
	return strings.TrimPrefix(strings.Join(steps, "; "), "or ")
}

func problemStatus(p *problem.Error) int {
	code, coded := errors.AsType[*kerr.Error](p)
	switch {
	case p.Kind == problem.Auth:
		return http.StatusForbidden
	case p.Kind == problem.NotFound:
		return http.StatusNotFound
	case p.Kind == problem.Timeout:
		return http.StatusGatewayTimeout
	case p.Kind == problem.Invalid, coded && strings.HasPrefix(code.Message, "INVALID_"):
		return http.StatusBadRequest
	case coded && code.Retriable, errors.As(p, new(net.Error)):
		return http.StatusServiceUnavailable
	case coded, p.Cause == nil: // the cluster's state does not allow it
		return http.StatusConflict
	}
	return http.StatusBadGateway
}

// explainValidation gives huma's errors the form of apiError. It omits the rejected values, which may be passwords.
func explainValidation(_ huma.Context, _ string, body any) (any, error) {
	model, ok := body.(*huma.ErrorModel)
	if !ok {
		return body, nil
	}
	var reasons []string
	for _, e := range model.Errors {
		reasons = append(reasons, strings.TrimPrefix(e.Location+": "+e.Message, ": "))
	}
	return &apiError{Status: model.Status, What: model.Detail, Why: strings.Join(reasons, "; ")}, nil
}
