package adminapi

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestATopicIsRestoredFromThePointOfItsPlan(t *testing.T) {
	store := url.URL{Scheme: "file", Path: t.TempDir()}
	f := newRecordsFixture(t, 1, troupetest.Set("remote.storage.url", store.String()),
		troupetest.Set("backup.enable", "true"), troupetest.Set("backup.interval.ms", "100"),
		troupetest.Set("backup.encryption.key", strings.Repeat("k", 32)))
	await := func(done func(admin.BackupReport) bool) admin.BackupReport {
		t.Helper()
		var r admin.BackupReport
		testkit.Eventually(t, func() error {
			r = fetch[admin.BackupReport](f.testAPI, "GET /cluster/backup", "")
			return testkit.Expect(done(r), "%+v", r)
		})
		return r
	}
	after := func(millis int64) int64 {
		return await(func(r admin.BackupReport) bool { return r.Latest != nil && r.Latest.Time > millis }).Latest.Time
	}
	after(after(time.Now().UnixMilli()))
	plan := fetch[admin.TopicRestore](f.testAPI, "POST /topics/t/restore?dry_run=true", `{"as":"u"}`).Plan
	after(plan.Point.Time)

	f.want("POST /topics/t/restore", `{"as":"u"}`, 400, "series and point")
	f.want("POST /topics/t/restore?dry_run=true", `{}`, 409, "topic t exists")
	f.want("POST /topics/t/restore?dry_run=true", `{"at":"2001-01-01T00:00:00Z"}`, 404, "as early as")
	body := fmt.Sprintf(`{"as":"u","series":%q,"point":%d}`, plan.Series, plan.Point.Point)
	began := fetch[admin.TopicRestore](f.testAPI, "POST /topics/t/restore", body).Plan
	r := await(func(r admin.BackupReport) bool { return len(r.Restores) == 1 && r.Restores[0].Independent })
	if p := r.Restores[0]; plan.Restore != "" || p.ID != began.Restore || p.Point != plan.Point || p.Topic != "u" {
		t.Errorf("planned %+v, restored %+v", plan, p)
	}
}
