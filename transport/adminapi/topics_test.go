package adminapi

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestTopicRoutes(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t)
	api := serve(t, cluster)
	api.want("POST /topics?dry_run=true", `{"name":"a"}`, 200, "would be")
	api.want("POST /topics", `{"name":"a"}`, 200)
	api.want("POST /topics", `{"name":"b","partitions":1,"configs":{"retention.ms":"7654321"}}`, 200)
	c, err := admin.Connect(t.Context(), admin.Config{Brokers: cluster.Bootstrap()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "b"}, &kgo.Record{Topic: "b"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if _, err := c.SeekExactly(t.Context(), "g", admin.OffsetChanges{{Topic: "b", After: new(int64)}}); err != nil {
		t.Fatal(err)
	}
	api.want("POST /topics", `{"name":"a"}`, 409)
	api.want("POST /topics", `{"name":"a b"}`, 400)
	api.want("GET /topics?sort=-bytes&limit=1", "", 200, `"topic":"b"`, `"groups":1,"lag":2`, `"total":2`)
	api.want("GET /topics?q=a&usage=true", "", 200, `"groups":0}`)
	api.want("GET /topics/none", "", 404)
	api.want("GET /topics/none/settings", "", 404)
	api.want("GET /topics/b/settings", "", 200, `"value":"7654321","source":"topic","doc":"`)
	api.want("PATCH /topics/b", `{}`, 400)
	api.want("PATCH /topics/b", `{"configs":{"retention.ms":"soon"}}`, 400, "retention.ms")
	api.want("PATCH /topics/b?dry_run=true", `{"configs":{"max.message.bytes":"5"}}`, 200, "rejects larger records")
	api.want("GET /topics/b/settings", "", 200, `"owner":"broker"`)
	api.want("PATCH /topics/b", `{"configs":{"retention.ms":null}}`, 200, "unset retention.ms")
	api.want("POST /topics/b/trim?dry_run=true", `{"to":"end"}`, 200, `"offsets":2`, `"dry_run":true`)
	for _, bad := range []string{`{}`, `{"to":"x"}`, `{"offsets":{"0":-1}}`, `{"offsets":{"0":3}}`} {
		api.want("POST /topics/b/trim", bad, 400)
	}
	api.want("POST /topics/b/trim", `{"offsets":{"0":1}}`, 200, `"low_watermark":1`)
	api.want("DELETE /topics/b?dry_run=true", "", 200, "would be deleted")
	for _, query := range []string{"dry_run=", "id=", "dry_run=false&dry_run=true", "dry_run%=true"} {
		api.want("DELETE /topics/b?"+query, "", 422)
	}
	api.want("GET /topics/b/records?key=", "", 422)
	api.header.Set("Content-Type", "application/x-www-form-urlencoded")
	api.want("POST /topics", `{"name":"by-curl"}`, 200)
	api.want("DELETE /topics/b?id=other", "", 409)
	api.want("GET /topics/b", "", 200, `"offsets":1`)
	api.want("DELETE /topics/b", "", 200, `"deleted"`)
}
