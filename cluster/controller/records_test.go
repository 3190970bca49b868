package controller

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/codec"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// What was released can be read for ever: ids stay, fields are only added at the end of a line.
func TestRecordTableIsPinned(t *testing.T) {
	var out strings.Builder
	for _, e := range recordTable.Entries() {
		out.WriteString(recordTable.Describe(e.ID) + "\n")
	}
	actortest.Golden(t, "testdata/records.txt", out.String())
}

func sampleRecords() []image.Record {
	id := protocol.TopicID{1, 2, 3}
	some := []protocol.NodeID{1, 2, 300}
	return []image.Record{
		&image.ClusterFounded{ClusterID: "c"},
		&image.FeatureLevelSet{Name: "f", Level: -2},
		&image.BrokerRegistered{Node: 1, Incarnation: [16]byte{1}, Rack: "r", Fenced: true, Listeners: []protocol.Listener{{Name: "n", Protocol: "p", Host: "h", Port: 9}}, Epoch: 5, InControlledShutdown: true, Member: 7},
		&image.BrokerChanged{Node: 1, Epoch: 5, Fenced: true, InControlledShutdown: true},
		&image.BrokerUnregistered{Node: 1, Epoch: 5},
		&image.TopicCreated{Name: "t", ID: id},
		&image.TopicDeleted{ID: id},
		&image.PartitionAdded{Topic: id, Partition: 1, Leader: 2, LeaderEpoch: 3, PartitionEpoch: 4, Replicas: some, ISR: some[:1], Recovery: image.LeaderRecovering, Adding: some, Removing: some, ELR: some, LastKnownELR: some},
		&image.PartitionChanged{Topic: id, Partition: 1, Leader: -1, LeaderEpoch: 3, PartitionEpoch: 4, Replicas: some, Recovery: image.LeaderRecovering, ELR: some},
		&image.ConfigChanged{Resource: protocol.ResourceTopic, Name: "t", Key: "k", Value: "v", Null: true},
		&image.ProducerIDsReserved{Node: 1, Epoch: 2, First: 1000, Next: 1 << 40},
		&image.ScramCredentialSet{User: "u", Mechanism: protocol.ScramSHA512, Iterations: 8192, Salt: []byte{1}, StoredKey: []byte{2, 3}, ServerKey: []byte{4}},
		&image.ScramCredentialRemoved{User: "u", Mechanism: protocol.ScramSHA256},
		&image.ACLAdded{ACL: protocol.ACL{Resource: protocol.ACLTopic, Name: "t", Pattern: protocol.ACLLiteral, Principal: "User:u", Host: "*", Operation: protocol.ACLRead, Permission: protocol.ACLDeny}},
		&image.ACLRemoved{ACL: protocol.ACL{Resource: protocol.ACLGroup, Name: "g", Pattern: protocol.ACLPrefixed, Principal: "User:*", Host: "::1", Operation: protocol.ACLAll, Permission: protocol.ACLAllow}},
		&image.QuotaChanged{Entity: protocol.QuotaEntity{User: protocol.QuotaName{Scope: protocol.QuotaNamed, Name: "u"}}, Key: protocol.QuotaFetch, Value: 0.5},
		&image.TokenSet{DelegationToken: protocol.DelegationToken{ID: "i", Owner: "User:o", Requester: "User:r", Renewers: []string{"User:n"}, Issued: 1, Expiry: 2, Max: 3}},
		&image.TermStarted{MetadataPosition: protocol.MetadataPosition{Term: 1, ID: 2, Changes: 3}, RaftTerm: 4},
		&image.LineageBroken{},
		&image.ProducerIDFloorSet{Floor: 1 << 47},
		&image.PartitionTruncated{Topic: id, Partition: 1, Truncation: protocol.Truncation{LeaderEpoch: 2, End: 3}},
		&image.RemoteGenerationSet{Topic: id, Generation: 2},
		&image.RemoteStoreSet{Store: protocol.RemoteStore{ID: "s", Sequence: 1 << 40}},
		&image.ActiveStoreSet{Store: protocol.ActiveStore{Version: 3, Locations: []string{"s3://b"}, ForkEpoch: 9}},
		&image.RestoreSet{Restore: protocol.Restore{
			ID: "r", URL: "s3://b", Point: 7, Source: id, Topics: []protocol.TopicID{id}, Partitions: []int32{2},
			Warnings: []string{"w"},
		}},
		&image.TokenRemoved{ID: "i"},
		&image.TopicGone{ID: id},
		&image.ReplicasWanted{Topic: id, Factor: 3},
	}
}

func TestRecordsRoundTrip(t *testing.T) {
	want := sampleRecords()
	if len(want) != len(recordTable.Entries()) {
		t.Errorf("%d samples of %d records", len(want), len(recordTable.Entries()))
	}
	data, err := AppendRecords([]byte("head"), want)
	if err != nil {
		t.Fatal(err)
	}
	got, err := DecodeRecords(data[4:])
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v\n got %+v\nwant %+v", err, got, want)
	}
	for i := range data[4:] {
		if _, err := DecodeRecords(data[4 : 4+i]); err == nil {
			t.Fatalf("%d of %d bytes decode", i, len(data)-4)
		}
	}
	if empty, err := AppendRecords(nil, nil); err != nil || len(empty) != 2 {
		t.Errorf("no records are %x, %v", empty, err)
	}
}

func TestRecordsOfANewerReleaseStopTheNode(t *testing.T) {
	if _, err := DecodeRecords([]byte{recordsVersion + 1, 0}); err == nil || !strings.Contains(err.Error(), "newer release") {
		t.Error(err)
	}
	if _, err := DecodeRecords([]byte{recordsVersion, 1, 3, 0xff, 0xff, 0x90}); !errors.Is(err, codec.ErrUnknownType) {
		t.Error(err)
	}
}

func TestFieldsOfANewerReleaseAreIgnored(t *testing.T) {
	// TopicDeleted with a second field.
	data := append([]byte{recordsVersion, 1, 22, 0, 7, 0x92, 0xc4, 16}, make([]byte, 16)...)
	got, err := DecodeRecords(append(data, 7))
	if err != nil || !reflect.DeepEqual(got, []image.Record{&image.TopicDeleted{}}) {
		t.Errorf("%+v, %v", got, err)
	}
}

func FuzzMetadataRecord(f *testing.F) {
	for _, r := range sampleRecords() {
		data, err := AppendRecords(nil, []image.Record{r})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Add([]byte{recordsVersion, 0xff, 0xff, 0xff, 0xff, 0x0f})
	fuzztest.Run(f, func(t *testing.T, data []byte) {
		records, err := DecodeRecords(data)
		if err != nil {
			return
		}
		again, err := AppendRecords(nil, records)
		if err != nil {
			t.Fatal(err)
		}
		twice, err := DecodeRecords(again)
		if err != nil {
			t.Fatal(err)
		}
		// A quota that is NaN is not equal to itself; its bytes are.
		if third, _ := AppendRecords(nil, twice); !reflect.DeepEqual(records, twice) && !slices.Equal(again, third) {
			t.Fatalf("%x became %x", again, third)
		}
	})
}

func joined(t testing.TB) (*image.Image, Now) {
	n := uint64(0)
	now := Now{Self: 1, Rand: func() uint64 { n += 0x9e3779b97f4a7c15; return n }}
	img, _ := image.Empty().Apply(2, Lead(image.Empty(), now, "c", &protocol.Registration{Node: 1}))
	return img, now
}

// One request creates ten thousand partitions in one entry; at every step the figures of the log line.
func BenchmarkTenThousandPartitions(b *testing.B) {
	img, now := joined(b)
	request := &protocol.CreateTopics{Topics: []protocol.NewTopic{{Name: "big", Partitions: 10_000, ReplicationFactor: 1}}}
	records := Decide(img, now, request).Records
	data, err := AppendRecords(nil, records)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("decide", func(b *testing.B) {
		for range b.N {
			Decide(img, now, request)
		}
	})
	b.Run("encode", func(b *testing.B) {
		b.SetBytes(int64(len(data)))
		for range b.N {
			if _, err := AppendRecords(nil, records); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("decode", func(b *testing.B) {
		b.SetBytes(int64(len(data)))
		for range b.N {
			if _, err := DecodeRecords(data); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("apply", func(b *testing.B) {
		for range b.N {
			img.Apply(3, records)
		}
	})
	b.Run("new epochs", func(b *testing.B) {
		full, _ := img.Apply(3, records)
		for range b.N {
			Lead(full, now, "c", &protocol.Registration{Node: 1, Incarnation: [16]byte{9}})
		}
	})
}

func BenchmarkCreateOneTopic(b *testing.B) {
	img, now := joined(b)
	request := &protocol.CreateTopics{Topics: []protocol.NewTopic{{Name: "small", Partitions: -1, ReplicationFactor: -1}}}
	b.ReportAllocs()
	for range b.N {
		Decide(img, now, request)
	}
}

// What does not fit into one entry follows in the next.
func TestPartitionsAreSettledInParts(t *testing.T) {
	img, now := joined(t)
	img, _ = img.Apply(img.MetadataOffset+1, Lead(img, now, "c", &protocol.Registration{Node: 2, Member: 2}))
	img, _ = img.Apply(img.MetadataOffset+1, Decide(img, now, &protocol.CreateTopics{Topics: []protocol.NewTopic{{Name: "t", Partitions: 70, ReplicationFactor: 2}}}).Records)
	n, _ := img.Node(2)
	img, _ = img.Apply(img.MetadataOffset+1, []image.Record{&image.BrokerChanged{Node: 2, Epoch: n.Epoch, Fenced: true}})
	for _, want := range []int{30, 30, 10, 0} {
		changes, more := Settle(img, now, 30)
		if len(changes) != want || more != (want == 30) {
			t.Fatalf("%d changes, more: %v; want %d", len(changes), more, want)
		}
		img, _ = img.Apply(img.MetadataOffset+1, changes)
	}
}

// A broker of three that leads 6,000 partitions and follows in 12,000 is gone.
func BenchmarkFailover(b *testing.B) {
	img, now := joined(b)
	for n := protocol.NodeID(2); n <= 3; n++ {
		img, _ = img.Apply(img.MetadataOffset+1, Lead(img, now, "c", &protocol.Registration{Node: n, Member: uint64(n)}))
	}
	for i := range 60 {
		request := &protocol.CreateTopics{Topics: []protocol.NewTopic{{
			Name: fmt.Sprint("t", i), Partitions: 300, ReplicationFactor: 3, Configs: []protocol.ConfigEntry{{Key: "min.insync.replicas", Value: "2"}},
		}}}
		img, _ = img.Apply(img.MetadataOffset+1, Decide(img, now, request).Records)
	}
	gone, _ := img.Node(3)
	fenced, _ := img.Apply(img.MetadataOffset+1, []image.Record{&image.BrokerChanged{Node: 3, Epoch: gone.Epoch, Fenced: true}})
	b.ResetTimer()
	for range b.N {
		if changes, more := Settle(fenced, now, 20_000); len(changes) != 18_000 || more {
			b.Fatalf("%d changes, more: %v", len(changes), more)
		}
	}
}
