package controller

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// stored returns the metadata of two nodes at a level, with some features. Level 0 has no level record.
func stored(level int16, features ...image.Record) *image.Image {
	records := []image.Record{
		&image.ClusterFounded{ClusterID: "c"}, &image.FeatureLevelSet{Name: image.LevelFeature, Level: level},
		&image.BrokerRegistered{Node: 1, Level: level}, &image.BrokerRegistered{Node: 2, Member: 2, Level: level},
	}
	img, _ := image.Empty().Apply(1, append(records, features...))
	return img
}

func upgraded(img *image.Image) *image.Image {
	img, _ = img.Apply(img.MetadataOffset+1, Upgrade(img))
	return img
}

func TestEveryEarlierLevelIsUpgradedOnce(t *testing.T) {
	for level := range image.LevelOldest {
		img := upgraded(stored(level, &image.FeatureLevelSet{Name: "transaction.version", Level: 1}))
		for _, f := range image.Features(image.LevelOldest) {
			want := f.Max
			if f.Name == "transaction.version" && level > 0 { // the operator has lowered it
				want = 1
			}
			if got := img.Feature(f.Name); got != want {
				t.Errorf("from level %d, %s is %d, want %d", level, f.Name, got, want)
			}
		}
		if again := Upgrade(img); len(again) > 0 {
			t.Errorf("from level %d, a second upgrade has %+v", level, again)
		}
	}
	for _, img := range []*image.Image{image.Empty(), stored(image.LevelOldest), stored(image.LevelNext)} {
		if records := Upgrade(img); len(records) > 0 {
			t.Errorf("level %d is changed by %+v", img.Level(), records)
		}
	}
}

func TestAnUpgradedClusterAgreesOnTheSettingsOfItsController(t *testing.T) {
	img := upgraded(stored(2))
	now := Now{Self: 1}
	self := &protocol.Registration{Node: 1, Incarnation: [16]byte{1}, Agreed: config.Agreed(nil)}
	img, _ = img.Apply(img.MetadataOffset+1, Lead(img, now, "c", self))
	other := []protocol.ConfigEntry{{Key: "log.durability", Value: "os"}}
	if value, _ := config.Find(Static(img, other), "log.durability"); value != "disk" {
		t.Errorf("another node uses log.durability=%s", value)
	}
}

func TestRecoveryUpgradesEarlierMetadata(t *testing.T) {
	img, err := Rebuild(stored(2), "new")
	if err != nil || img.Level() != image.LevelOldest || img.Feature("streams.version") != 1 || img.Term().ID == 0 {
		t.Errorf("level %d, term %+v, %v", img.Level(), img.Term(), err)
	}
}

// testdata/level5-settings.txt lists the dynamic settings of 0.5.0. It would ignore another one, refuse later changes
// to the resource, or fail to start.
func TestNewDynamicSettingsWaitForTheNextLevel(t *testing.T) {
	text, err := os.ReadFile("testdata/level5-settings.txt")
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(string(text), "\n")
	check := func(scope string, resource protocol.ResourceType, keys []config.Key) {
		for _, k := range keys {
			if resource == protocol.ResourceBroker && k.Update == config.ReadOnly {
				continue
			}
			allowed := isReleased(&image.ConfigChanged{Resource: resource, Key: k.Name})
			if allowed != slices.Contains(released, scope+" "+k.Name) {
				t.Errorf("correct isReleased for: %s %s", scope, k.Name)
			}
		}
	}
	check("topic", protocol.ResourceTopic, config.TopicKeys())
	check("group", protocol.ResourceGroup, config.GroupKeys())
	check("broker", protocol.ResourceBroker, config.BrokerKeys())
}

func TestNewRecordTypesWaitForTheNextLevel(t *testing.T) {
	const lastID = 28 // in 0.5.0
	for _, e := range recordTable.Entries() {
		if f := checkLevel(stored(image.LevelOldest), e.Message.(image.Record)); f.Failed() != (e.ID > lastID) {
			t.Errorf("%T at level 5: %+v", e.Message, f)
		}
	}
}
