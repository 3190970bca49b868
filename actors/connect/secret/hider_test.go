package secret

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Errors quote a URL as it was asked, with an offset or a key in it.
func TestValuesAreHiddenWhenConnectorsHaveFilledThemIn(t *testing.T) {
	p, err := New(connect.Config{"config.providers": "env"})
	if err != nil {
		t.Fatal(err)
	}
	for _, value := range []string{"https://h/events?key=s3cret&after=${offset}", "https://h/${topic}/${key}?key=s3cret"} {
		t.Setenv("URL", value)
		_, hide, err := p.Resolve(connect.Config{"http.url": "${env:URL}"})
		asked := strings.NewReplacer("${offset}", "7", "${topic}", "t", "${key}", "k").Replace(value)
		if got := hide.Replace("GET " + asked + ": 401"); err != nil || strings.Contains(got, "s3cret") || !strings.HasSuffix(got, ": 401") {
			t.Error(got, err)
		}
	}
}
