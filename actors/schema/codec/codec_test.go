package codec

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

// response is a transport that gives every request the same response.
type response struct {
	status int
	body   string
}

func (r *response) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: r.status, Body: io.NopCloser(strings.NewReader(r.body))}, nil
}

func TestOutagesAreNotCachedAndUnknownIDsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var current response
		client, _ := sr.NewClient(sr.HTTPClient(&http.Client{Transport: &current}))
		c, found := New(client), response{200, `{"schema":"\"int\""}`}
		for i, step := range []struct {
			response
			want error
		}{
			{response{503, ""}, ErrRegistry}, {response{404, "<html>"}, ErrRegistry},
			{response{200, "{}"}, ErrRegistry},
			{response{404, `{"error_code":40403}`}, ErrUnknownID}, {found, ErrUnknownID},
			{found, nil}, {response{503, ""}, nil},
		} {
			current = step.response
			doc, err := c.Read(t.Context(), "s", append(frame.Append(nil, 1), 6), nil)
			if !errors.Is(err, step.want) || err == nil && string(doc.JSON) != "3" {
				t.Errorf("step %d: %s, %v", i, doc.JSON, err)
			}
			time.Sleep(failureLifetime / 2)
		}
	})
}

func TestCacheIsBounded(t *testing.T) {
	var c cache
	for i := range int32(30_000) {
		c.put(cacheKey{id: frame.ID{Number: i / 2}}, entry{})
	}
	if c.size > cacheSizeMax || c.size != len(c.entries)*entryOverhead {
		t.Errorf("%d entries in %d bytes", len(c.entries), c.size)
	}
}

func TestCyclicAndEndlessReferencesEnd(t *testing.T) {
	for suffix, want := range map[string]error{"": nil, "x": schema.ErrTooLarge} {
		get := func(at sr.SubjectVersion) (sr.Schema, error) {
			name := at.Subject + suffix
			return sr.Schema{Schema: `"int"`, References: []sr.SchemaReference{{Name: name, Subject: name}}}, nil
		}
		first, _ := get(sr.SubjectVersion{Subject: "s"})
		if _, err := Parse("s", first, get); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func TestNothingIsWrittenInCleartextForAnEncryptedSubject(t *testing.T) {
	for rules, refused := range map[string]bool{
		`"domainRules":[{"type":"ENCRYPT"}]`: true, `"encodingRules":[{"type":"ENCRYPT_PAYLOAD"}]`: true,
		`"migrationRules":[{"type":"JSONATA"}]`: false,
	} {
		found := response{200, `{"id":1,"schema":"\"int\"","ruleSet":{` + rules + `}}`}
		client, _ := sr.NewClient(sr.HTTPClient(&http.Client{Transport: &found}))
		c := New(client)
		_, _, byVersion := c.Version(t.Context(), "s", -1)
		_, registering := c.Register(t.Context(), "s", sr.Schema{})
		_, lookingUp := c.Lookup(t.Context(), "s", sr.Schema{})
		for _, err := range []error{byVersion, registering, lookingUp} {
			if refused != (err != nil) {
				t.Errorf("%s: %v", rules, err)
			}
		}
	}
}
