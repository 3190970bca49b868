package node

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/cluster"
)

func TestAddressesThatWereNotWrittenAreWrittenLater(t *testing.T) {
	files, err := osenv.New().OpenFS(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer files.Close()
	k := &keeper{fs: files, text: "2 n2:9\n"}
	h := actortest.New(t, k)
	k.write(h.Context())
	h.RunOffload() // which lacks its directory
	if err := files.Mkdir(cluster.MetadataDir); err != nil {
		t.Fatal(err)
	}
	if h.Offloads() > 0 {
		t.Fatal("it is tried again without a rest")
	}
	if h.Advance(time.Minute); h.Offloads() == 0 {
		t.Fatal("it is not tried again")
	}
	if h.RunOffload(); lastAddresses(files)[2] != "n2:9" || h.Offloads()+h.Waiting() > 0 {
		t.Errorf("the addresses are %v, and %d things are to be done", lastAddresses(files), h.Offloads()+h.Waiting())
	}
}
