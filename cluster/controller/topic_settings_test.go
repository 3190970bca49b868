package controller

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// restore brings the topic t back from brokers with some defaults.
func (c *tiering) restore(settings, defaults string) {
	c.decide(&protocol.BeginRestore{
		Restore: protocol.Restore{ID: "r", Name: "t", Source: protocol.TopicID{1}}, Defaults: parseSettings(defaults),
		Topics: []protocol.RestoredTopic{
			{Name: "t", Partitions: 1, ReplicationFactor: 1, Config: parseSettings(settings)},
		},
	})
	c.decide(&protocol.AdvanceRestore{Restore: "r", Phase: protocol.RestoreDone})
	c.catalogSays(protocol.RestoredPresent)
}

func (c *tiering) catalogSays(found protocol.RestoredRecords) {
	c.now.RestoredRecords = func(protocol.TopicID, int32) protocol.RestoredRecords { return found }
}

// expectKept checks the own settings of t, and that any release serves its history.
func (c *tiering) expectKept(own string) {
	c.t.Helper()
	t := c.topic("t")
	got := SettingsOf(c.img, t).Own
	if !slices.Equal(got, config.Sort(parseSettings(own))) || !config.IsTiered(t.Config) || t.RemoteGeneration > 0 {
		c.t.Errorf("own %v, want %s; stored %v in generation %d", got, own, t.Config, t.RemoteGeneration)
	}
}

func (c *tiering) alterCluster(settings string, replace bool) {
	r := protocol.AlterResource{Type: protocol.ResourceBroker}
	for _, e := range parseSettings(settings) {
		r.Ops = append(r.Ops, protocol.AlterOp{ConfigEntry: e})
	}
	c.decide(&protocol.AlterConfigs{Resources: []protocol.AlterResource{r}, Replace: replace})
}

func TestARestoredTopicTakesChangesAsItsOriginalDoes(t *testing.T) {
	states := []string{"", "retention.ms=5", tierOff, tierOff + deletesRemote, deletesRemote, tierOn,
		"remote.log.copy.disable=true local.retention.ms=1"}
	for _, first := range states {
		c := newTiering(t, withStore+"log.local.retention.ms=1000")
		c.create("original", first)
		c.restore(first, "")
		own := first
		for _, next := range slices.Concat(states, states) {
			c.expectKept(own)
			want, got := c.alter("original", next, true), c.alter("t", next, true)
			if got != want {
				t.Errorf("from %q to %q: %v, but %v for the original", own, next, got, want)
			}
			if !got.Failed() {
				own = next
			}
		}
	}
}

func TestTieringEndsOnceTheRestoredRecordsHaveExpired(t *testing.T) {
	c := newTiering(t, withStore)
	c.restore(tierOn, "")
	c.catalogSays(protocol.RestoredExpired)
	c.expect(c.alter("t", tierOff+deletesRemote, false), "")
	if c.topic("t").RemoteGeneration != 1 {
		t.Error("the remote data stays")
	}
}

func TestATopicThatAnEarlierReleaseRestoredIsProtected(t *testing.T) {
	for _, own := range []string{"retention.ms=5", tierOff + deletesRemote} {
		c := newTiering(t, withStore+"log.local.retention.ms=1000")
		c.restore(own, "")
		id := c.topic("t").ID
		c.apply(replaceConfig(image.RestoreResource(id), c.img.RestoreNotes(id), nil)...)
		c.expect(c.alter("t", "max.message.bytes=5", false), "")
		c.catalogSays(protocol.RestoredUnknown)
		if f := c.alter("t", own, true); !f.Failed() {
			t.Error("tiering was turned off without the catalog")
		}
		c.catalogSays(protocol.RestoredPresent)
		c.expect(c.alter("t", own, true), "")
		c.expectKept(own)
	}
}

func TestARestoredTopicKeepsItsDefaultsUntilTheyAreChanged(t *testing.T) {
	c := newTiering(t, withStore+"log.retention.hours=1")
	c.restore("", "max.message.bytes=8000000 retention.ms=-1")
	expect := func(key, described, stored string) {
		t.Helper()
		e := SettingsOf(c.img, c.topic("t")).Describe(Values(c.img, c.now.Self, c.now.Static), []string{key})[0]
		if got, _ := config.Find(c.topic("t").Config, key); got != stored || e.Value != described {
			t.Errorf("%s is described as %q and stored as %q", key, e.Value, got)
		}
	}
	c.alter("t", "retention.ms=5", true)
	expect("retention.ms", "5", "5")
	c.alter("t", "retention.ms", false)
	c.alter("t", "", true)
	c.expectKept("")
	expect("retention.ms", "-1", "-1")
	c.alter("t", "retention.ms", false)
	expect("retention.ms", "-1", "-1") // a repeated reset changes nothing
	expect("max.message.bytes", "8000000", "8000000")
	c.alterCluster("message.max.bytes=9000000", false)
	expect("max.message.bytes", "9000000", "")
}

func TestReplacingSettingsKeepsThoseOfTheBrokers(t *testing.T) {
	c := newTiering(t, "")
	c.create("t", "mirror.source=a/t retention.ms=5 leader.replication.throttled.replicas=*")
	c.alter("t", "", true)
	c.alterCluster("backup.series=s metadata.rollback.detected=r log.retention.ms=5", false)
	c.alterCluster("", true)
	got := slices.Concat(c.topic("t").Config, c.img.DefaultBrokerConfig())
	if !slices.Equal(got, parseSettings("mirror.source=a/t backup.series=s metadata.rollback.detected=r")) {
		t.Error(got)
	}
}

func TestSecretTopicsAreNotTieredByDefault(t *testing.T) {
	c := newTiering(t, tieredByDefault+"backup.secret.topics=cards connect.config.storage.topic=w")
	c.apply(noteSecretTopics(c.img, &protocol.Registration{Node: 7, SecretTopics: []string{"elsewhere"}})...)
	for name, secret := range map[string]bool{
		"cards": true, "cards.restored-1": true, "w": true, "elsewhere": true, "connect-configs": true,
		"eu.connect-configs": true, "mm2-configs.eu.internal": true, "cards2": false, "disconnect-configs": false,
	} {
		c.expect(c.create(name, ""), "")
		if config.IsTiered(c.topic(name).Config) == secret {
			t.Errorf("%s has %v", name, c.topic(name).Config)
		}
	}
}
