package ensemble_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/ensemble"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestAJoinWaitsForTheDownloadOfItsTable(t *testing.T) {
	t.Parallel()
	h := newHouse(t, 1, topicsOf("app"), troupetest.Set("remote.storage.url", "file://"+t.TempDir()),
		troupetest.Set("remote.log.manager.task.interval.ms", "100"),
		troupetest.Set("remote.storage.upload.interval.ms", "1000"),
		troupetest.Set("log.retention.check.interval.ms", "100"))
	adm := h.admin()
	tiered := map[string]*string{"remote.storage.enable": new("true"), "local.retention.ms": new("100")}
	_, err := adm.CreateTopic(h.ctx, 1, 1, tiered, "rows")
	must(err)
	h.write("rows", 0, "k", "row")
	for local := int64(0); local < 1; time.Sleep(20 * time.Millisecond) {
		starts, err := adm.ListLocalLogStartOffsets(h.ctx, "rows")
		must(err)
		local = starts["rows"][0].Offset
	}
	h.write("app-in", 0, "k", "event")
	b := streams.NewBuilder("app")
	table := streams.TableFrom(b, texts("rows"), "rows")
	found := func(_ string, row *string) string { return fmt.Sprint(row != nil) }
	streams.To(streams.LeftJoinTable(streams.From(b, texts("app-in")), table, "j", found), texts("app-out"))
	h.perform(0, b, ensemble.Config{})
	h.expect(h.watch("app-out"), "true")
}
