package security

import (
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/kafka/oauth"
)

// oauthStricter are the remedies with which troupe may refuse what Kafka accepts.
var oauthStricter = []string{
	"have the provider issue JWT access tokens", // shared secrets
	"use an RSA, EC or Ed25519 key",
	"have the provider follow RFC 7515",
	"have the provider omit it",
	"use a plain signed JWT",
	"correct the clocks",
	"bits: use 2048 to 16384", // Kafka may drop such a key for another reason, and then try the next
	"aud must be a string or an array of strings",
}

// validators are Kafka's token validator and troupe's, with the same settings.
type validators struct {
	kafka    *javaOracle
	keys     *oauth.Keys
	rules    *oauth.Rules
	failure  error // of troupe's start
	dir      string
	url      string // of the key set
	files    int
	outcomes map[string]int
	// eachAlone, if not nil, reports whether each irregularity of a combination is admitted by itself.
	eachAlone func() bool
}

type admission struct{ Principal, Refusal string }

// publish writes a key set to a new file, and starts both validators with it.
func (v *validators) publish(t *testing.T, text string, settings ...string) (path string) {
	v.files++
	path = filepath.Join(v.dir, fmt.Sprint(v.files))
	must(0, os.WriteFile(path, []byte(text), 0o600))
	v.start(t, "file://"+path, settings...)
	return path
}

// start takes pairs of settings, named without "sasl.oauthbearer.".
func (v *validators) start(t *testing.T, url string, settings ...string) {
	all := map[string]string{}
	defaults := []string{"jwks.endpoint.url", url, "expected.audience", "kafka,more", "expected.issuer", "id"}
	for pair := range slices.Chunk(append(defaults, settings...), 2) {
		all["sasl.oauthbearer."+pair[0]] = pair[1]
		if pair[1] == "" {
			delete(all, "sasl.oauthbearer."+pair[0])
		}
	}
	v.kafka.call(t, jsonObject{"settings": all}, &admission{})
	entries := []protocol.ConfigEntry{
		{Key: "listeners", Value: "SASL_SSL://:9092"}, {Key: "sasl.enabled.mechanisms", Value: oauth.Name},
	}
	for key, value := range all {
		entries = append(entries, protocol.ConfigEntry{Key: key, Value: value})
	}
	v.close()
	v.url, v.rules = url, nil
	var b *config.Broker
	b, v.failure = config.NewBroker(config.Values{Static: config.Sort(entries)})
	if v.failure != nil {
		return
	}
	o := b.OAuth("SASL_SSL")
	v.keys, v.failure = oauth.OpenKeys(oauth.Source{
		URL: o.KeysURL, Refresh: o.Refresh, Backoff: time.Hour, MaxPause: time.Hour,
		Logger: slog.New(slog.DiscardHandler),
	})
	v.rules = &oauth.Rules{
		Keys: v.keys, Audience: o.Audience, Issuer: o.Issuer, Subject: o.Subject,
		Skew: o.Skew, Now: time.Now,
	}
}

func (v *validators) close() {
	if v.keys != nil {
		v.keys.Close()
		v.keys = nil
	}
}

// compare gives a token to both, and reports whether troupe admits it.
func (v *validators) compare(t *testing.T, token string, input ...any) bool {
	t.Helper()
	var kafka admission
	v.kafka.call(t, jsonObject{"token": token}, &kafka)
	user, err := "", v.failure
	if err == nil {
		x := v.rules.Mechanism()(nil, "")
		_, err = x.Step([]byte("n,,\x01auth=Bearer " + token + "\x01\x01"))
		user = x.User()
	}
	explains := func(remedy string) bool { return strings.Contains(err.Error(), remedy) }
	released := v.releasedUser(token)
	switch {
	case err != nil && released != "" && !slices.ContainsFunc(oauthCorrections, explains):
		t.Errorf("release 3284c55b accepts; troupe: %v\n%s", err, toJSON(input))
	case err != nil && kafka.Refusal != "":
		v.outcomes["both refuse"]++
	case err == nil && user == kafka.Principal:
		v.outcomes["both accept"]++
	case err == nil && user == released:
		v.outcomes["as released"]++
	case err == nil && kafka.Refusal != "" && v.eachAlone != nil && v.eachAlone():
		v.outcomes["partly as Kafka, partly as released"]++
	case err != nil && slices.ContainsFunc(oauthStricter, explains):
		v.outcomes["only Kafka accepts"]++
	default:
		t.Errorf("Kafka: %+v; troupe: %q, %v\n%s", kafka, user, err, toJSON(input))
	}
	return err == nil
}

func keySetOf(keys ...jsonObject) string {
	return toJSON(jsonObject{"keys": append([]jsonObject{}, keys...)})
}

func (k *providerKey) token(header, claims jsonObject) string {
	return k.sign(toJSON(changed(jsonObject{"alg": k.algorithm, "kid": "k"}, header)),
		toJSON(changed(goodClaims(), claims)))
}

func TestOAuthBesideKafka(t *testing.T) {
	v := &validators{kafka: startJavaOracle(t, "OAuthOracle.java"), dir: t.TempDir()}
	defer v.close()
	keys := providerKeys()
	for _, part := range []struct {
		name string
		run  func(*testing.T, []*providerKey)
	}{
		{"keys", v.eachKeyShape}, {"tokens", v.eachTokenShape}, {"text", v.malformedText},
		{"combinations", v.combinations}, {"file changes", v.fileChanges}, {"endpoint", v.endpoint},
	} {
		t.Run(part.name, func(t *testing.T) {
			v.outcomes = map[string]int{}
			part.run(t, keys)
			t.Log(v.outcomes)
			if v.outcomes["both accept"] == 0 || v.outcomes["both refuse"] == 0 {
				t.Error("the inputs must cover both outcomes")
			}
		})
	}
}

func (v *validators) eachKeyShape(t *testing.T, keys []*providerKey) {
	for _, k := range slices.Delete(slices.Clone(keys), 1, 3) {
		token := k.token(nil, nil)
		for _, shape := range k.keyShapes(keys[1]) {
			v.publish(t, keySetOf(changed(k.jwk, shape)))
			v.compare(t, token, k.algorithm, shape)
		}
	}
}

var oauthSettings = [][]string{
	nil,
	{"sub.claim.name", "azp", "scope.claim.name", "scp", "clock.skew.seconds", "1000"},
	{"expected.audience", "", "allow.unverified.audience", "true", "expected.issuer", "",
		"allow.unverified.issuer", "true"},
	{"allow.unverified.audience", "true", "allow.unverified.issuer", "true"},
	{"expected.audience", ""},
	{"expected.issuer", ""},
}

func (v *validators) eachTokenShape(t *testing.T, keys []*providerKey) {
	k := keys[4]
	for _, settings := range oauthSettings {
		v.publish(t, keySetOf(k.jwk), settings...)
		for _, shape := range k.headerShapes() {
			v.compare(t, k.token(shape, nil), settings, shape)
		}
		for _, shape := range claimShapes() {
			v.compare(t, k.token(nil, shape), settings, shape)
		}
	}
}

func (v *validators) malformedText(t *testing.T, keys []*providerKey) {
	k := keys[0]
	key, header, claims := toJSON(k.jwk), `{"alg":"RS256","kid":"k"}`, toJSON(goodClaims())
	token := k.sign(header, claims)
	for _, text := range []string{
		`{"KEYS":[%s]}`, `{"keys":%s}`, `[%s]`, `%s`, `{"keys":[%s,1]}`, `{"keys":[null,{},%s]}`, `{"keys":[%s]`,
		`{"keys":[],"keys":[%s]}`, `{"keys":[%s,{"a":1,"a":2}]}`, `{"keys":[%s]}x`, "\n" + `{"x":1,"keys":[%s]}` + "\n",
	} {
		v.publish(t, fmt.Sprintf(text, key))
		v.compare(t, token, text)
	}
	parts := strings.Split(token, ".")
	for i, token := range []string{
		token + "==", token + ".", token[:len(token)-4], parts[0] + "." + parts[1] + ".",
		parts[0] + "\n." + parts[1] + "." + parts[2], parts[0] + "=." + parts[1] + "." + parts[2],
		toJSON(jsonObject{"protected": parts[0], "payload": parts[1], "signature": parts[2]}),
		k.sign(`{"kid":"k",`+header[1:], claims), k.sign(header, `{"sub":"admin",`+claims[1:]),
		k.sign(header, `{"x":{"a":1,"a":2},`+claims[1:]), k.sign(header, "["+claims+"]"), k.sign(header, "null"),
		k.sign(header, claims+"x"), k.sign(" "+header, claims+"\n"), k.sign(header, token),
	} {
		v.compare(t, token, i)
	}
}

// combinations publishes up to three keys of random shapes, often under one kid.
func (v *validators) combinations(t *testing.T, keys []*providerKey) {
	r, claims := rand.New(rand.NewPCG(56, 1)), claimShapes()
	keys = keys[:len(keys)-1] // not the shared secret
	pick := func(shapes []jsonObject, percent int) jsonObject {
		if r.IntN(100) >= percent {
			return nil
		}
		return shapes[r.IntN(len(shapes))]
	}
	for range 200 {
		var published []*providerKey
		var set, firsts, seconds []jsonObject
		for range 1 + r.IntN(3) {
			k := keys[r.IntN(len(keys))]
			shapes := k.keyShapes(keys[1])
			published = append(published, k)
			first, second := maps.Clone(pick(shapes, 70)), pick(shapes, 30)
			for name := range second {
				delete(first, name)
			}
			firsts, seconds = append(firsts, first), append(seconds, second)
			set = append(set, changed(changed(k.jwk, first), second))
		}
		settings := oauthSettings[r.IntN(3)]
		v.publish(t, keySetOf(set...), settings...)
		for i, k := range published {
			header, claim := pick(k.headerShapes(), 50), pick(claims, 30)
			admits := func(key, header, claim jsonObject) bool {
				v.publish(t, keySetOf(changed(k.jwk, key)), settings...)
				return v.compare(t, k.token(header, claim), settings, key, header, claim)
			}
			v.eachAlone = func() bool {
				v.eachAlone = nil
				defer v.publish(t, keySetOf(set...), settings...)
				return admits(firsts[i], nil, nil) && admits(seconds[i], nil, nil) && admits(nil, header, nil) &&
					admits(nil, nil, claim)
			}
			v.compare(t, k.token(header, claim), i, k.algorithm, settings, header, claim, set)
			v.eachAlone = nil
		}
	}
}

func (v *validators) fileChanges(t *testing.T, keys []*providerKey) {
	old, next := keys[0], keys[1]
	nextKey := changed(next.jwk, jsonObject{"kid": "next"})
	both := keySetOf(old.jwk, nextKey)
	texts := []string{keySetOf(old.jwk), both, keySetOf(nextKey), both[:len(both)/2], "", keySetOf(), removedFile}
	path := v.publish(t, texts[0])
	r := rand.New(rand.NewPCG(56, 2))
	for step := range 100 {
		i := r.IntN(len(texts))
		how := changeFile(r, path, texts[i], step)
		admitsOld := v.compare(t, old.token(nil, nil), step, how, i)
		admitsNext := v.compare(t, next.token(jsonObject{"kid": "next"}, nil), step, how, i)
		if admitsOld != (i <= 1) || admitsNext != (i == 1 || i == 2) || (v.keys.Status().Err == nil) != (i <= 2) {
			t.Fatalf("step %d, text %d %s: %v, %v, %+v", step, i, how, admitsOld, admitsNext, v.keys.Status())
		}
	}
}

func (v *validators) endpoint(t *testing.T, keys []*providerKey) {
	k := keys[0]
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(keySetOf(changed(k.jwk, jsonObject{"x5t": "?"}))))
	}))
	defer provider.Close()
	v.start(t, provider.URL)
	v.compare(t, k.token(nil, nil), "its key")
	v.compare(t, keys[1].token(nil, nil), "another key")
	provider.Close()
	v.compare(t, k.token(nil, nil), "the provider is down")
}

// removedFile is the text for which changeFile removes the file.
const removedFile = "removed"

// changeFile gives a path new content in one of the ways that deployments do, and a modification time of its own.
func changeFile(r *rand.Rand, path, text string, step int) (how string) {
	if text == removedFile {
		must(0, os.RemoveAll(path))
		return "removed"
	}
	how, target := []string{"overwritten", "renamed", "symlink swapped"}[r.IntN(3)], fmt.Sprint(path, ".", step)
	if how == "overwritten" {
		target = path
	}
	must(0, os.WriteFile(target, []byte(text), 0o600))
	must(0, os.Chtimes(target, time.Time{}, time.Unix(int64(1e9+step), 0)))
	if how == "symlink swapped" {
		must(0, os.Symlink(target, target+".link"))
		target += ".link"
	}
	must(0, os.Rename(target, path))
	return how
}
