package registry

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

const (
	answerTime = 30 * time.Second
	// answerMax bounds an answer of the registry, in bytes.
	answerMax = 16 << 20
	// knownMax bounds how many schemas are remembered; with one more all are forgotten.
	knownMax = 1000
)

// The settings of the converters that derive schemas.
var (
	urlSetting = connect.Setting{Name: "schema.registry.url", Type: connect.List, Required: true,
		Importance: connect.High, Doc: "URLs of the registry."}
	registerSetting = connect.Setting{Name: "auto.register.schemas", Type: connect.Boolean, Default: "true",
		Doc: "Whether to register new schemas. If false, they must already be registered."}
	keepNullsSetting = connect.Setting{Name: "ignore.default.for.nullables", Type: connect.Boolean, Default: "false",
		Doc: "Write null instead of the field's default value."}
	normalizeSetting = connect.Setting{Name: "normalize.schemas", Type: connect.Boolean, Default: "false",
		Doc: "Have the registry normalize schemas."}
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
var asks = httpclient.New(httpclient.Options{Timeout: 5 * time.Second, ResponseMax: answerMax, FollowRedirects: true})

// client is a converter's access to the registry. It belongs to one goroutine.
type client struct {
	codec    *codec.Codec
	suffix   string // of subjects
	idHeader string
	strategy string // of subject names
	register bool
	// ids caches schema IDs by subject and text, because some connectors build an equal schema for every record.
	ids map[[2]string]int32
}

func newClient(config connect.Config, isKey bool) (client, error) {
	api, err := newAPI(config)
	retry := codec.Retry{
		Max: int(config.Int("max.retries")), Backoff: config.Millis("retries.wait.ms"), Timeout: answerTime,
	}
	c := client{
		codec: codec.NewRetrying(api, retry), suffix: "-value", idHeader: frame.ValueHeader,
		register: config.Bool("auto.register.schemas"), ids: map[[2]string]int32{},
	}
	if isKey {
		c.suffix, c.idHeader = "-key", frame.KeyHeader
	}
	c.strategy = simpleName(config.Text(c.suffix[1:] + ".subject.name.strategy"))
	return c, err
}

func newAPI(config connect.Config) (*sr.Client, error) {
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

func remember[K comparable, V any](all map[K]V, k K, v V) {
	if len(all) >= knownMax {
		clear(all)
	}
	all[k] = v
}
