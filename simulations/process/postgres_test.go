package process_test

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

func TestPostgresKeepsWhatWasCommittedThroughKillAndStop(t *testing.T) {
	need.Postgres(t)
	began := time.Now()
	p, err := process.StartPostgres(testkit.Address(t), map[string]string{"max_connections": "20"})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Remove()
	if err := p.Exec("CREATE TABLE kept (n int)", "INSERT INTO kept VALUES (1)"); err != nil {
		t.Fatal(err)
	}
	p.Kill()
	if err := p.Start("max_connections=30"); err != nil {
		t.Fatal(err)
	}
	p.Stop()
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	if err := p.Exec("DO $$ BEGIN ASSERT (SELECT count(*) FROM kept) = 1; ASSERT current_setting('max_connections') = '30'; END $$"); err != nil {
		t.Fatal(err)
	}
	t.Logf("started, killed and stopped in %v", time.Since(began))
}
