package restore

import (
	"encoding/json"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition/backup"
)

// FuzzSettings describes the metadata of a restore point, as a plan does. Unless they are empty, records replace those
// in the document, where Base64 would hide them.
func FuzzSettings(f *testing.F) {
	document, err := EncodeSettings(image.Empty(), config.Values{}, backup.Omissions{})
	if err != nil {
		f.Fatal(err)
	}
	setting := &image.ConfigChanged{Resource: protocol.ResourceGroup, Name: "g", Key: "k"}
	for _, seed := range [][]image.Record{
		{&image.ScramCredentialSet{}, &image.TokenSet{}, &image.ACLAdded{}, &image.QuotaChanged{}, setting},
		{&image.PartitionChanged{}}, // of no known topic
		{&image.ACLAdded{}, &image.ACLAdded{}},
		{&image.QuotaChanged{Key: protocol.QuotaKeys}},
	} {
		records, err := controller.AppendRecords(nil, seed)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(document, records)
	}
	f.Add([]byte(`{"topics":[{"name":"t","config":[{"key":"cleanup.policy","value":"compact"}]}]}`), []byte{})
	fuzztest.Run(f, func(t *testing.T, document, records []byte) {
		if len(records) > 0 {
			document, _ = json.Marshal(Settings{Format: settingsFormat, Records: records}) // it cannot fail
		}
		settings, metadata, err := DecodeSettings(document)
		if err != nil {
			return
		}
		source := &Source{Settings: settings, Metadata: metadata}
		for _, topic := range settings.Topics {
			source.compacted(topic)
			selection{Topic: topic, as: "copy"}.settings()
		}
		p := &planner{Planned: &Planned{source: source}}
		p.describeCluster()
		if p.Users+p.ACLs+p.Quotas > len(metadata) {
			t.Errorf("%d records have %d users, %d ACLs and %d quotas", len(metadata), p.Users, p.ACLs, p.Quotas)
		}
	})
}
