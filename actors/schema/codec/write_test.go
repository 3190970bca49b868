package codec

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
)

type fixedResponse string

func (body fixedResponse) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(string(body)))}, nil
}

func TestOnlyRulesThatChangeTheDataStopAWriterWithoutChecks(t *testing.T) {
	for _, c := range []struct {
		rule, skipped string
		refused       bool
	}{
		{`"kind": "CONDITION", "mode": "WRITE", "type": "CEL"`, "r", false},
		{`"kind": "TRANSFORM", "mode": "READ", "type": "CEL_FIELD"`, "", false},
		{`"kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT", "disabled": true`, "", false},
		{`"kind": "TRANSFORM", "mode": "WRITE", "type": "CEL_FIELD"`, "", true},
		{`"kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT"`, "", true},
	} {
		const version = `{"id": 1, "schema": "\"int\"", "ruleSet": {"domainRules": [{"name": "r", %s}]}}`
		registry := &http.Client{Transport: fixedResponse(fmt.Sprintf(version, c.rule))}
		client, err := sr.NewClient(sr.HTTPClient(registry))
		if err != nil {
			t.Fatal(err)
		}
		var skipped string
		_, _, err = New(client).LatestWithoutChecks(t.Context(), "s", func(rule string) { skipped += rule })
		if skipped != c.skipped || (err != nil) != c.refused {
			t.Errorf("%s: skipped %q, error %v", c.rule, skipped, err)
		}
	}
}
