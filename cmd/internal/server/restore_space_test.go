package server

import (
	"testing"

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
		settings, err := StoreSettings("", []string{"remote.storage.url=" + c.store})
		if err != nil {
			t.Fatal(err)
		}
		r, p := restoring{allowLowSpace: c.allowed}, &restore.Planned{TieredBytes: 70 << 20}
		p.Restore.NoCopy = c.noCopy
		err = r.checkSpace(settings, p, func(string) (int64, error) { return 48 << 20, nil })
		if (err != nil) != c.refused || err == nil && len(p.Warnings) != 1 {
			t.Errorf("%+v: %v, with the warnings %q", c, err, p.Warnings)
		}
	}
}
