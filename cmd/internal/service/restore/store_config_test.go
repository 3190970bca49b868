package restore

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

func TestABackupHasItsOwnSettingsUnderTheURLOfTieredStorage(t *testing.T) {
	const bucket = "s3://bucket"
	s, err := config.NewBroker(config.Values{Static: config.Sort([]protocol.ConfigEntry{
		{Key: config.RemoteURL, Value: bucket}, {Key: "remote.storage.endpoint", Value: "http://127.0.0.1:9"},
		{Key: "remote.storage.access.key.id", Value: "a"}, {Key: "remote.storage.secret.access.key", Value: "b"},
		{Key: "backup.access.key.id", Value: "c"},
	})})
	if err != nil {
		t.Fatal(err)
	}
	stores := NewStores(s, func() *image.Image { return &image.Image{} }, nil, nil)
	defer stores.Close()
	if _, err := stores.Tiered(); err != nil {
		t.Fatal(err)
	}
	if _, err := stores.Open(bucket); !strings.Contains(fmt.Sprint(err), "requires backup.secret.access.key") {
		t.Errorf("got %v", err)
	}
}
