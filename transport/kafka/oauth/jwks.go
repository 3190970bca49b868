package oauth

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	strictjson "github.com/go-jose/go-jose/v4/json" // unlike encoding/json, it refuses duplicate members
)

// notesMax bounds the log lines about one key set.
const notesMax = 100

// keySet is a JSON Web Key Set.
type keySet struct {
	text   string
	keys   []signingKey
	usable int
	notes  []keyNote
}

// keyNote is a log line about one key.
type keyNote struct {
	level           slog.Level
	message, reason string
	index           int
	id              string
}

// parseKeySet skips keys that cannot be used, with a note. Source: RFC 7517, 5.
func parseKeySet(text string) (*keySet, error) {
	var document struct {
		Keys []json.RawMessage
		URI  any `json:"jwks_uri"`
	}
	err := json.Unmarshal([]byte(text), &document)
	switch {
	case err != nil:
		return nil, fmt.Errorf("invalid JSON Web Key Set: %w", err)
	case document.Keys == nil && document.URI != nil:
		return nil, errors.New("this is an OpenID discovery document, not a JSON Web Key Set: use its jwks_uri")
	case document.Keys == nil:
		return nil, errors.New(`invalid JSON Web Key Set: it has no "keys" array`)
	}
	set := &keySet{text: text}
	for i, element := range document.Keys {
		set.add(i, element)
	}
	return set, nil
}

func (s *keySet) add(index int, element []byte) {
	var object map[string]any
	var key signingKey
	err := strictjson.Unmarshal(element, &object)
	if err == nil {
		key, err = parseKey(object)
	}
	if err == nil {
		s.keys, err = append(s.keys, key), key.unusable
	}
	note := keyNote{level: slog.LevelWarn, message: "ignoring a key in the JWKS", index: index}
	note.id, _ = object["kid"].(string)
	switch {
	case errors.Is(err, errNotForSigning):
		note.level, note.reason = slog.LevelInfo, err.Error()
	case err != nil:
		note.reason = err.Error()
	case key.private:
		note.message, note.reason = "the JWKS contains a private key", "its readers can forge tokens: replace the key"
	}
	if err == nil {
		s.usable++
	}
	if note.reason != "" && len(s.notes) < notesMax {
		s.notes = append(s.notes, note)
	}
}

// check returns an error if the set verifies no token.
func (s *keySet) check() error {
	switch {
	case s.usable > 0:
		return nil
	case len(s.notes) > 0:
		return fmt.Errorf("the JSON Web Key Set has no public signing key; key %d is ignored: %s",
			s.notes[0].index, s.notes[0].reason)
	}
	return errors.New("the JSON Web Key Set has no public signing key")
}

// candidates returns the keys that may have signed a token. Providers mislabel the alg of keys, so as in Kafka it does
// not count for the only key that the header describes. Source: jose4j's VerificationJwkSelector.
func (s *keySet) candidates(h header) (keys []signingKey) {
	described := 0
	for _, key := range s.keys {
		if key.kind != h.kind || h.id != nil && (key.id == nil || *key.id != *h.id) {
			continue
		}
		keys = append(keys, key)
		if key.hasThumbprints(h) {
			described++
		}
	}
	return slices.DeleteFunc(keys, func(key signingKey) bool {
		only := described == 1 && key.hasThumbprints(h)
		return !only && differs(&h.algorithm, key.algorithm) && *key.algorithm != ""
	})
}

// hasThumbprints reports whether no thumbprint in a header contradicts the key's.
func (k *signingKey) hasThumbprints(h header) bool {
	return !differs(h.sha1, k.sha1) && !differs(h.sha256, k.sha256)
}

func differs(a, b *string) bool { return a != nil && b != nil && *a != *b }
