package backup

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
)

func TestARestoreThatDoesNotFitIsRefused(t *testing.T) {
	for _, c := range []struct {
		store                    string
		noCopy, allowed, refused bool
	}{
		{refused: true}, {store: "file:///tiered", refused: true},
		{store: "s3://bucket/prefix"}, {noCopy: true}, {allowed: true},
	} {
		static := []protocol.ConfigEntry{{Key: config.RemoteURL, Value: c.store}}
		settings, err := config.NewBroker(config.Values{Static: static})
		if err != nil {
			t.Fatal(err)
		}
		p := &restore.Planned{TieredBytes: 70 << 20}
		p.Restore.NoCopy = c.noCopy
		err = checkSpace(settings, p, c.allowed, func(string) (int64, error) { return 48 << 20, nil })
		if (err != nil) != c.refused || err == nil && len(p.Warnings) != 1 {
			t.Errorf("%+v: %v, with the warnings %q", c, err, p.Warnings)
		}
	}
}
