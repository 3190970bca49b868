package registry

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env/bounded"
)

const (
	answerTime = 30 * time.Second
	// answerMax bounds an answer of the registry, in bytes.
	answerMax = 16 << 20
	// knownMax bounds how many schemas are remembered; with one more all are forgotten.
	knownMax = 1000
)

var login = connect.Settings{
	{Name: "schema.registry.basic.auth.user.info", Type: connect.Password, Doc: "USER:PASSWORD of the registry."},
	{Name: "basic.auth.user.info", Type: connect.Password, Doc: "The same, by its other name."},
}

// asks gives up on one URL in time to try the next.
var asks = &http.Client{Timeout: 5 * time.Second, Transport: bounded.Answers(http.DefaultTransport, answerMax)}

func newClient(config connect.Config) (*sr.Client, error) {
	options := []sr.ClientOpt{sr.URLs(config.List("schema.registry.url")...), sr.UserAgent("troupe"), sr.HTTPClient(asks)}
	who := config.Text("schema.registry.basic.auth.user.info")
	if who == "" {
		who = config.Text("basic.auth.user.info")
	}
	if user, password, ok := strings.Cut(who, ":"); ok {
		options = append(options, sr.BasicAuth(user, password))
	}
	return sr.NewClient(options...)
}

// suffix makes the subject of a topic.
func suffix(isKey bool) string {
	if isKey {
		return "-key"
	}
	return "-value"
}

func remember[K comparable, V any](all map[K]V, k K, v V) {
	if len(all) >= knownMax {
		clear(all)
	}
	all[k] = v
}

// unanswered marks what is no answer of the registry, or one that says that it is ill.
func unanswered(err error) error {
	var said *sr.ResponseError
	if errors.As(err, &said) && said.StatusCode < 500 && said.StatusCode != 429 {
		return err
	}
	return connect.Retriable(err)
}
