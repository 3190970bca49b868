package process_test

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/env/objectstore/storetest"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

func TestObjectStoreOnAzurite(t *testing.T) {
	t.Parallel()
	node, script := need.Azurite(t)
	e, err := process.StartAzurite(node, script, t.TempDir(), testkit.Ports(t, 1))
	if err != nil {
		t.Fatal(err)
	}
	testEmulator(t, e)
	err = openEmulated(t, e, e.URL, "azure.account.key", "d3Jvbmcga2V5").Create("key", nil)
	if !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), "backup.azure.account.key") {
		t.Errorf("with a wrong key: %v", err)
	}
	s := openEmulated(t, e, e.URL, "azure.account.key", "", "azure.sas.token", process.AzuriteSAS("rwl"),
		"storage.class", "Cool")
	if err := s.Create("key", nil); err != nil {
		t.Error(err)
	}
	err = s.Delete("key")
	if !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), "delete permission") {
		t.Errorf("with a narrow SAS: %v", err)
	}
}

func TestObjectStoreOnFakeGCS(t *testing.T) {
	t.Parallel()
	e, err := process.StartFakeGCS(need.FakeGCS(t), t.TempDir(), testkit.Ports(t, 1))
	if err != nil {
		t.Fatal(err)
	}
	testEmulator(t, e)
}

func openEmulated(t *testing.T, e *process.Emulator, address string, pairs ...string) storetest.Blocking {
	for name, value := range e.Settings {
		pairs = append([]string{name, value}, pairs...)
	}
	return openStore(t, objectstore.Config{URL: address, Connection: storetest.Family("backup.", pairs...)})
}

func testEmulator(t *testing.T, e *process.Emulator) {
	t.Cleanup(e.Kill)
	storetest.Run(t, storetest.Deviations{}, func(t *testing.T) env.ObjectStore {
		return openEmulated(t, e, e.URL+"/"+path.Base(t.Name())).Store
	})
	t.Run("AMissingBucketIsNoMissingObject", func(t *testing.T) {
		s := openEmulated(t, e, e.URL+"-absent")
		_, read := s.Read("key", 1)
		for _, err := range []error{read, s.Delete("key")} {
			if err == nil || errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), `"troupe-absent"`) {
				t.Errorf("got %v", err)
			}
		}
	})
	t.Run("CorruptUploadsAreRejected", func(t *testing.T) {
		endpoint, _ := url.Parse(e.Settings["endpoint"])
		s := openEmulated(t, e, e.URL, "endpoint", corruptingProxy(t, endpoint.Host)+endpoint.Path)
		if err := s.Create("key", make([]byte, 100)); !strings.Contains(fmt.Sprint(err), "HTTP 400") {
			t.Errorf("got %v", err)
		}
	})
}
