package adminapi

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestGroupsAndTransactions(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t)
	cluster.CreateTopic("t", 1)
	producer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.TransactionalID("x/y"))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	err = errors.Join(producer.BeginTransaction(),
		producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"}).FirstErr())
	if err != nil {
		t.Fatal(err)
	}
	api := serve(t, cluster)
	checkGroupRoutes(api, "/groups/a%2Fb%3Fc%23d")

	api.want("GET /transactions?state=Ongoing", "", 200, `"x/y"`)
	api.want("GET /transactions?state=Empty", "", 200, `"total":0`)
	api.want("GET /transactions/x%2Fy", "", 200, `"topic":"t"`)
	api.want("GET /transactions/none", "", 404)
	api.want("DELETE /open-transactions/t/0/0", "", 409, "is not hanging")
	api.want("DELETE /open-transactions/t/0/1?force=true", "", 404)
	api.want("DELETE /open-transactions/t/0/0?force=true&dry_run=true", "", 200, `"x/y"`)
	api.want("GET /open-transactions", "", 200, `"state":"open"`)
	api.want("DELETE /open-transactions/t/0/0?force=true", "", 200, `"aborted"`)
	api.want("GET /open-transactions", "", 200, `"total":0`)
}

func checkGroupRoutes(api testAPI, group string) {
	reset := "POST " + group + "/reset"
	plan := fetch[resetResult](api, reset+"?dry_run=true", `{"to":"1","topics":["t"]}`)
	exact, _ := json.Marshal(resetRequest{Offsets: plan.Offsets})
	api.want(reset+"?dry_run=true", string(exact), 400)
	for _, bad := range []string{`{}`, `{"to":"soon"}`, `{"to":"1","like":"z"}`, `{"offsets":[]}`} {
		api.want(reset, bad, 400)
	}
	api.want(reset, `{"to":"1","topics":["t","none"]}`, 404)
	api.want(reset, `{"to":"1","topics":["t:0,7"]}`, 409, "no such partition")
	api.want("GET "+group, "", 404)
	api.want("GET "+group+"/why", "", 404)
	api.want(reset, string(exact), 200)
	api.want(reset, string(exact), 409, "out of date")
	api.want("POST /groups/z/reset", `{"like":"a/b?c#d"}`, 200, `"after":1`)
	api.want("POST /groups/z/reset", `{"to":"-1"}`, 200, "1 to read again")
	api.want("GET /groups?limit=1&topic=t&type=classic&state=empty", "", 200, `"group":"z"`, `"total":2`)
	api.want("GET /groups?brief=true&q=Z", "", 200, `"lag":null`, `"total":1`)
	for _, filter := range []string{"q=u", "topic=u", "type=share", "state=Stable"} {
		api.want("GET /groups?"+filter, "", 200, `"total":0`)
	}
	api.want("DELETE "+group+"?dry_run=true", "", 200, `"committed":1`)
	api.want("GET "+group+"/why", "", 200, "has no members")
	api.want("GET "+group+"/topology", "", 200, `"reads":["t"]`)
	api.want("DELETE "+group, "", 200)
	api.want("GET "+group, "", 404)
}
