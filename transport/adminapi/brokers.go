package adminapi

import (
	"cmp"
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin"
)

func brokerRoutes() []route {
	return []route{
		get("/brokers/{id}/settings", "List a broker's settings with their documentation",
			onCluster(protocol.ACLDescribeConfigs, listBrokerSettings)),
		patch("/brokers/{id}/settings", "Set or unset dynamic settings of one broker", alterBroker),
		get("/brokers/{id}/disks", "List a broker's log directories and its replicas, the largest first",
			onCluster(protocol.ACLDescribe, listBrokerDisks)),
	}
}

func listBrokerSettings(ctx context.Context, c *caller, in *struct {
	ID int32 `path:"id" minimum:"0"`
}) ([]admin.TopicSetting, error) {
	return c.BrokerSettings(ctx, in.ID)
}

type brokerChange struct {
	Configs map[string]*string `json:"configs" minProperties:"1" doc:"A null value unsets the setting."`
}

func alterBroker(ctx context.Context, c *caller, in *struct {
	Destructive
	ID   int32 `path:"id" minimum:"0"`
	Body brokerChange
}) (admin.Changes, error) {
	return c.AlterConfigs(ctx, fmt.Sprint("broker/", in.ID), alterations(in.Body.Configs), in.DryRun)
}

type storedReplica struct {
	admin.PartitionSize
	Topic     string `json:"topic"`
	Directory string `json:"directory"`
}

type brokerDisks struct {
	Directories admin.LogDirs       `json:"directories" nullable:"false" doc:"Their topics are in replicas."`
	Replicas    page[storedReplica] `json:"replicas"`
}

func listBrokerDisks(ctx context.Context, c *caller, in *struct {
	Paging
	ID int32 `path:"id" minimum:"0"`
}) (out brokerDisks, err error) {
	out.Directories, err = c.BrokerLogDirs(ctx, in.ID)
	if err != nil {
		return out, err
	}
	var replicas []storedReplica
	for i, dir := range out.Directories {
		for _, topic := range dir.Topics {
			for _, p := range topic.Parts {
				replicas = append(replicas, storedReplica{p, topic.Topic, dir.Dir})
			}
		}
		out.Directories[i].Topics = nil
	}
	in.Sort = cmp.Or(in.Sort, "-bytes")
	out.Replicas, err = paginate(in.Paging, replicas, func(r storedReplica) string { return r.Topic },
		columns[storedReplica]{"bytes": by(func(r storedReplica) int64 { return r.Bytes })})
	return out, err
}
