package registry

import (
	"errors"
	"net/http"
	"slices"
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
	{Name: "basic.auth.user.info", Type: connect.Password, Doc: "Alternative setting for the registry's USER:PASSWORD."},
	{Name: "bearer.auth.token", Type: connect.Password, Doc: "A bearer token for the registry."},
	{Name: "max.retries", Type: connect.Int, Default: "3", Valid: connect.AtLeast(0),
		Doc: "Maximum number of retries of a registry request after a transient error."},
	{Name: "retries.wait.ms", Type: connect.Int, Default: "250", Valid: connect.AtLeast(0),
		Doc: "Backoff before the first retry. It doubles with each retry."},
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
	if token := config.Text("bearer.auth.token"); token != "" {
		options = append(options, sr.BearerToken(token))
	}
	if config.Bool("normalize.schemas") {
		options = append(options, sr.DefaultParams(sr.Normalize))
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
	if errors.As(err, &said) && said.StatusCode < 500 && !slices.Contains(notTheRecordsFault, said.StatusCode) {
		return err
	}
	return connect.Retriable(err)
}

// notTheRecordsFault are statuses that every record would get, so errors.tolerance must not drop one for them.
var notTheRecordsFault = []int{
	http.StatusUnauthorized, http.StatusForbidden, http.StatusRequestTimeout, http.StatusTooManyRequests,
}
