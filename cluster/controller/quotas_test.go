package controller

import (
	"math"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/quota"
)

func entry(key string, value float64, parts ...protocol.QuotaPart) protocol.QuotaEntry {
	return protocol.QuotaEntry{Parts: parts, Changes: []protocol.QuotaChange{{Key: key, Value: value}}}
}

func TestQuotasAreSetAndRemoved(t *testing.T) {
	img, now := joined(t)
	user, client := protocol.QuotaPart{Type: "user", Name: "u"}, protocol.QuotaPart{Type: "client-id", Default: true}
	ip := protocol.QuotaPart{Type: "ip", Name: "::ffff:10.0.0.1"}
	const good = 4
	entries := []protocol.QuotaEntry{
		entry("producer_byte_rate", 1000, user), entry("request_percentage", 0.5, user, client), entry("consumer_byte_rate", 1, client), entry("connection_creation_rate", 5, ip),
		entry("consumer_byte_rate", 1), entry("consumer_byte_rate", 1, protocol.QuotaPart{Type: "wizard", Name: "m"}), entry("consumer_byte_rate", 1, protocol.QuotaPart{Type: "user"}),
		entry("consumer_byte_rate", 1, user, user), entry("connection_creation_rate", 1, ip, user), entry("connection_creation_rate", 1, protocol.QuotaPart{Type: "ip", Name: "host.example"}),
		entry("consumer_byte_rate", 1, protocol.QuotaPart{Type: "ip", Default: true}), entry("connection_creation_rate", 1, protocol.QuotaPart{Type: "user", Name: "v"}),
	}
	for i, value := range []float64{0, -1, 1.5, math.NaN(), math.Inf(1), 1e30} {
		entries = append(entries, entry("consumer_byte_rate", value, protocol.QuotaPart{Type: "user", Name: string(rune('a' + i))}))
	}
	d := Decide(img, now, &protocol.AlterQuotas{Entries: entries})
	for i, f := range d.Answer.(*protocol.QuotasAltered).Faults {
		if wrong := i >= good; f.Failed() != wrong || wrong && (f.Code != protocol.InvalidRequest || f.Reason == "") {
			t.Errorf("entry %d: %+v", i, f)
		}
	}
	if len(d.Records) != good {
		t.Fatalf("%d records", len(d.Records))
	}
	img, delta := img.Apply(4, d.Records)
	if rate, _ := img.Quotas().OfAddress("10.0.0.1"); rate != 5 || !delta.Quotas {
		t.Errorf("%v, %+v", rate, delta)
	}
	if again := Decide(img, now, &protocol.AlterQuotas{Entries: entries[:good]}); len(again.Records) != 0 {
		t.Errorf("what is there is set again: %+v", again.Records)
	}
	if checked := Decide(img, now, &protocol.AlterQuotas{ValidateOnly: true, Entries: []protocol.QuotaEntry{entry("producer_byte_rate", 2, user)}}); len(checked.Records) != 0 {
		t.Errorf("%+v", checked.Records)
	}
	twice := Decide(img, now, &protocol.AlterQuotas{Entries: []protocol.QuotaEntry{entry("producer_byte_rate", 2, user), entry("producer_byte_rate", 3, user)}})
	for _, f := range twice.Answer.(*protocol.QuotasAltered).Faults {
		if f.Code != protocol.InvalidRequest || len(twice.Records) != 0 {
			t.Errorf("%+v, %+v", f, twice.Records)
		}
	}

	gone := []protocol.QuotaChange{{Key: "producer_byte_rate", Remove: true}, {Key: "consumer_byte_rate", Remove: true}, {Key: "wishes", Remove: true}}
	d = Decide(img, now, &protocol.AlterQuotas{Entries: []protocol.QuotaEntry{{Parts: []protocol.QuotaPart{user}, Changes: gone}}})
	if f := d.Answer.(*protocol.QuotasAltered).Faults[0]; f.Failed() || len(d.Records) != 1 {
		t.Errorf("%+v, %d records", f, len(d.Records))
	}
	if img, _ = img.Apply(5, d.Records); img.Quotas().Len() != good-1 {
		t.Errorf("%d entities", img.Quotas().Len())
	}
}

// KIP-599: clients that know the error are refused while their quota has no room, others are served and wait; both count for all clients of the user.
func TestChangesAreHeldToTheQuota(t *testing.T) {
	img, now := joined(t)
	now.Mutations, now.Mono = quota.NewMutations(quota.NewWindow(10, time.Second)), time.Hour
	img, _ = img.Apply(3, []image.Record{&image.QuotaChanged{
		Entity: protocol.QuotaEntity{User: protocol.QuotaName{Scope: protocol.QuotaNamed, Name: "u"}}, Key: protocol.QuotaMutations, Value: 1,
	}})
	by := protocol.Requester{Principal: "User:u", Client: "c"}
	create := func(by protocol.Requester, strict bool, names ...string) *protocol.TopicsCreated {
		c := &protocol.CreateTopics{By: by, Strict: strict}
		for _, name := range names {
			c.Topics = append(c.Topics, protocol.NewTopic{Name: name, Partitions: 15, ReplicationFactor: 1})
		}
		d := Decide(img, now, c)
		img, _ = img.Apply(img.MetadataOffset+1, d.Records)
		return d.Answer.(*protocol.TopicsCreated)
	}
	if a := create(by, true, "a", "b"); a.Topics[0].Failed() || a.Topics[1].Code != protocol.ThrottlingQuotaExceeded || a.Wait != 5*time.Second {
		t.Errorf("%+v", a)
	}
	by.Client = "d"
	now.Mono += 2 * time.Second
	if a := create(by, false, "c"); a.Topics[0].Failed() || a.Wait != 18*time.Second {
		t.Errorf("who does not know the error: %+v", a)
	}
	for _, other := range []protocol.Requester{{}, {Principal: "User:v"}} {
		if a := create(other, true, "of "+other.Principal); a.Wait != 0 || a.Topics[0].Code == protocol.ThrottlingQuotaExceeded {
			t.Errorf("%+v: %+v", other, a)
		}
	}
	now.Mono += 17 * time.Second
	remove := &protocol.DeleteTopics{Topics: []protocol.TopicRef{{Name: "a"}}, By: by, Strict: true}
	grow := &protocol.CreatePartitions{Topics: []protocol.GrowTopic{{Name: "c", Count: 16}}, By: by, Strict: true}
	gone, grown := Decide(img, now, remove).Answer.(*protocol.TopicsDeleted), Decide(img, now, grow).Answer.(*protocol.PartitionsCreated)
	if gone.Topics[0].Code != protocol.ThrottlingQuotaExceeded || gone.Wait != time.Second || grown.Topics[0].Code != protocol.ThrottlingQuotaExceeded {
		t.Errorf("%+v, %+v", gone, grown)
	}
	now.Mono += time.Second
	if d := Decide(img, now, remove); d.Answer.(*protocol.TopicsDeleted).Topics[0].Failed() || len(d.Records) != 1 {
		t.Errorf("%+v", d.Answer)
	}
}
