package diagnose

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin"
)

func TestAFailedRequestIsNoPassedCheck(t *testing.T) {
	broker := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	defer broker.Close()
	broker.ControlKey(int16(kmsg.DescribeLogDirs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
		resp.ErrorCode = kerr.UnknownServerError.Code
		return resp, nil, true
	})
	broker.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		resp.Resources = []kmsg.DescribeConfigsResponseResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t", ErrorCode: kerr.UnknownServerError.Code},
		}
		return resp, nil, true
	})
	c, err := admin.Connect(t.Context(), admin.Config{Brokers: broker.ListenAddrs()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var h Report
	h.partitions(t.Context(), c, admin.Layout{Parts: map[admin.TopicPartition]admin.Placement{
		{Topic: "t"}: {Replicas: []int32{0, 1}, ISR: []int32{0}},
	}})
	h.disks(t.Context(), c, admin.Nodes{{ID: 0}}, nil)
	unknown := 0
	for _, f := range h.Findings {
		if f.Check != "writes" && f.Check != "disks" {
			continue
		}
		unknown++
		if f.Status != StatusWarn || !strings.HasPrefix(f.Detail, unknownPrefix) {
			t.Errorf("%+v", f)
		}
	}
	if _, summary := h.Summary(); unknown != 2 || !strings.Contains(summary, "could not be completed") {
		t.Errorf("%s\n%+v", summary, h.Findings)
	}
}
