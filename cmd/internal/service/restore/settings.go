package restore

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition/backup"
)

// A partial point has partialFormat, so that a release which would take it for a complete one refuses it.
const settingsFormat, partialFormat = 1, 2

// Settings is the metadata in a restore point. It has nothing that changes with an election, so most points share it.
type Settings struct {
	Format int     `json:"format"`
	Topics []Topic `json:"topics"`
	// Defaults are those of protocol.BeginRestore.
	Defaults []Setting `json:"defaults"`
	// Records are the other metadata records, as in the metadata log.
	Records []byte `json:"records"`
	// Authorizer says that the ACLs were enforced, and NodeSettings counts the dynamic settings of single brokers.
	Authorizer   bool `json:"authorizer"`
	NodeSettings int  `json:"node_settings"`
	// Transactions says that the cluster had used transactions. Only a partial point has it.
	Transactions bool `json:"transactions,omitempty"`
	// TablePlaces is what the function of that name returns for the brokers.
	TablePlaces []string `json:"table_places,omitempty"`
}

// Topic is one in Settings.
type Topic struct {
	Name              string    `json:"name"`
	Partitions        int32     `json:"partitions"`
	ReplicationFactor int16     `json:"replication_factor"`
	Config            []Setting `json:"config,omitempty"`
	// Inherited is that of protocol.RestoredTopic.
	Inherited []string `json:"inherited,omitempty"`
}

// Setting is a key and its value.
type Setting struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

func settingsOf(entries []protocol.ConfigEntry) (out []Setting) {
	for _, e := range entries {
		out = append(out, Setting{e.Key, e.Value})
	}
	return out
}

func entriesOf(settings []Setting) (out []protocol.ConfigEntry) {
	for _, s := range settings {
		out = append(out, protocol.ConfigEntry{Key: s.Key, Value: s.Value})
	}
	return out
}

func enforcesACLs(v config.Values) bool {
	name, _ := config.Find(v.Static, "authorizer.class.name")
	return name != ""
}

// EncodeSettings returns those of an image, on a broker with some settings.
func EncodeSettings(img *image.Image, v config.Values, omitted backup.Omissions) ([]byte, error) {
	s := Settings{Format: settingsFormat, Defaults: settingsOf(controller.RestoreDefaults(v)),
		Authorizer: enforcesACLs(v), TablePlaces: TablePlaces(v.Static)}
	if len(omitted.Lacking) > 0 {
		s.Format = partialFormat
		_, s.Transactions = img.Topic(protocol.TransactionsTopic)
	}
	for t := range img.EachTopic {
		_, excluded := slices.BinarySearch(omitted.Excluded, t.Name)
		if t.Name != protocol.TransactionsTopic && !excluded {
			factor := max(t.ReplicationFactor(), t.Wanted)
			settings, inherited := controller.SettingsOf(img, t).Effective()
			s.Topics = append(s.Topics, Topic{t.Name, t.NumPartitions(), factor, settingsOf(settings), inherited})
		}
	}
	for _, n := range img.Nodes() {
		s.NodeSettings += len(img.BrokerConfig(n.ID))
	}
	var records []image.Record
	for r := range img.Records {
		if controller.Restorable(r) {
			records = append(records, r)
		}
	}
	var err error
	s.Records, err = controller.AppendRecords(nil, records)
	if err != nil {
		return nil, err
	}
	return json.Marshal(s)
}

// DecodeSettings returns them with their records.
func DecodeSettings(data []byte) (*Settings, []image.Record, error) {
	s := &Settings{}
	err := json.Unmarshal(data, s)
	if s.Format > partialFormat {
		err = fmt.Errorf("format version %d is %w", s.Format, backup.ErrLaterFormat)
	}
	var records []image.Record
	if err == nil {
		records, err = controller.DecodeRecords(s.Records)
	}
	if err != nil {
		return nil, nil, permanent{fmt.Errorf("the metadata of the restore point: %w", err)}
	}
	return s, records, nil
}

// permanent is an error that another attempt would get too.
type permanent struct{ error }

func (p permanent) Unwrap() error { return p.error }
