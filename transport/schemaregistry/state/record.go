package state

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

const (
	keySchema        = "SCHEMA"
	keyConfig        = "CONFIG"
	keyMode          = "MODE"
	keyDeleteSubject = "DELETE_SUBJECT"
	keyClearSubject  = "CLEAR_SUBJECT"
	keyContext       = "CONTEXT"
	keyNoop          = "NOOP"
)

// key is a decoded record key. Karapace orders the fields differently; Redpanda adds "seq" and "node".
type key struct {
	Type     string `json:"keytype"`
	Subject  string `json:"subject"`
	Version  int32  `json:"version"`
	Context  string `json:"context"`
	LastIDOf string `json:"lastIdOf"` // the context of an ID marker
	Sequence *int64 `json:"seq"`      // the offset that Redpanda expected the record to get
}

// smallValue is the value of every record but SCHEMA and CONFIG.
type smallValue struct {
	Subject string `json:"subject,omitzero"`
	Version int32  `json:"version,omitzero"`
	Mode    string `json:"mode,omitzero"`
	Tenant  string `json:"tenant,omitzero"`
	Context string `json:"context,omitzero"`
	ID      *int32 `json:"id,omitzero"`
}

func schemaKey(subject string, version int32) key {
	return key{Type: keySchema, Subject: subject, Version: version}
}

// String spells the key as Confluent does.
func (k key) String() string {
	switch {
	case k.Type == keySchema:
		return fmt.Sprintf(`{"keytype":"SCHEMA","subject":%s,"version":%d,"magic":1}`, encode(k.Subject), k.Version)
	case k.Type == keyContext:
		return fmt.Sprintf(`{"keytype":"CONTEXT","tenant":"default","context":%s,"magic":0}`, encode(k.Context))
	case k.Type == keyNoop:
		return fmt.Sprintf(`{"keytype":"NOOP","magic":0,"lastIdOf":%s}`, encode(k.LastIDOf))
	case k.Subject == "":
		return fmt.Sprintf(`{"keytype":%q,"subject":null,"magic":0}`, k.Type)
	}
	return fmt.Sprintf(`{"keytype":%q,"subject":%s,"magic":0}`, k.Type, encode(k.Subject))
}

func (k key) record(value any) store.Record {
	return store.Record{Key: []byte(k.String()), Value: encode(value)}
}

func (v Version) record() store.Record {
	if v.GUID == v.guid() {
		v.GUID = [16]byte{} // Redpanda's reader knows no "md5"
	}
	return schemaKey(v.Subject, v.Version).record(v)
}

func encode(value any) []byte {
	data, err := json.Marshal(value, json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
	invariant.Check(err == nil, "encoding %T: %v", value, err)
	return data
}

func decodeKey(data []byte) (key, error) {
	var k key
	if err := json.Unmarshal(data, &k); err != nil {
		return key{}, fmt.Errorf("invalid key: %w", err)
	}
	if k.Type == keySchema && k.Version < 1 {
		return key{}, errors.New("invalid key: no version")
	}
	k.Subject = Qualify(DefaultContext, k.Subject)
	return k, nil
}

func decodeVersion(k key, data []byte) (*Version, error) {
	v := &Version{ID: -1}
	if err := json.Unmarshal(data, v); err != nil {
		return nil, err
	}
	if v.ID < 0 || v.Text == "" {
		return nil, errors.New(`the value lacks "id" or "schema"`)
	}
	v.Subject, v.Version, v.context = k.Subject, k.Version, contextOf(k.Subject)
	v.unify()
	if v.GUID == [16]byte{} {
		v.GUID = v.guid()
	}
	return v, nil
}
