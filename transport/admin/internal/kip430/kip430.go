// Package kip430 reads a principal's own permissions from the authorized operations in Kafka's responses (KIP-430).
package kip430

import (
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

// Operations returns the authorized operations by name: none for a topic or cluster that the principal may not
// describe, and all where Kafka cannot tell.
func Operations(ctx context.Context, c kmsg.Requestor, of protocol.ACLResource, names []string,
) (_ map[string]acl.Operations, err error) {
	out := map[string]acl.Operations{}
	var topics map[string]acl.Operations
	for _, name := range names {
		out[name] = acl.AllOperations
		switch {
		case name == "" || acl.IsSubject(of, name):
		case of == protocol.ACLCluster:
			out[name], err = onCluster(ctx, c)
		case of == protocol.ACLGroup && len(names) == 1: // for a list it would double the cost of describing them
			out[name] = onGroup(ctx, c, name)
		case of == protocol.ACLTopic:
			if topics == nil {
				topics, err = onTopics(ctx, c)
			}
			out[name] = topics[name]
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func reported(bits int32) acl.Operations {
	if bits == math.MinInt32 {
		return acl.AllOperations
	}
	return acl.Operations(bits)
}

func onCluster(ctx context.Context, c kmsg.Requestor) (acl.Operations, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return 0, err
	}
	return reported(resp.ClusterAuthorizedOperations), kerr.ErrorForCode(resp.ErrorCode)
}

// onTopics requests all topics, because naming one without DESCRIBE on it is a denial.
func onTopics(ctx context.Context, c kmsg.Requestor) (map[string]acl.Operations, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.IncludeTopicAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	out := map[string]acl.Operations{}
	for _, t := range resp.Topics {
		if t.Topic != nil {
			out[*t.Topic] = reported(t.AuthorizedOperations)
		}
	}
	return out, nil
}

// onGroup tries the request of each type of group. A broker that lacks one has no such groups.
func onGroup(ctx context.Context, c kmsg.Requestor, name string) acl.Operations {
	names := []string{name}
	for _, req := range []kmsg.Request{
		&kmsg.DescribeGroupsRequest{Groups: names, IncludeAuthorizedOperations: true},
		&kmsg.ConsumerGroupDescribeRequest{Groups: names, IncludeAuthorizedOperations: true},
		&kmsg.ShareGroupDescribeRequest{GroupIDs: names, IncludeAuthorizedOperations: true},
		&kmsg.StreamsGroupDescribeRequest{Groups: names, IncludeAuthorizedOperations: true},
	} {
		resp, err := c.Request(ctx, req)
		if err != nil {
			continue
		}
		switch code, bits := firstGroup(resp); code {
		case 0:
			return reported(bits)
		case kerr.GroupAuthorizationFailed.Code:
			return 0
		}
	}
	return acl.AllOperations
}

func firstGroup(resp kmsg.Response) (code int16, operations int32) {
	switch r := resp.(type) {
	case *kmsg.DescribeGroupsResponse:
		for _, g := range r.Groups {
			return g.ErrorCode, g.AuthorizedOperations
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		for _, g := range r.Groups {
			return g.ErrorCode, g.AuthorizedOperations
		}
	case *kmsg.ShareGroupDescribeResponse:
		for _, g := range r.Groups {
			return g.ErrorCode, g.AuthorizedOperations
		}
	case *kmsg.StreamsGroupDescribeResponse:
		for _, g := range r.Groups {
			return g.ErrorCode, g.AuthorizedOperations
		}
	}
	return kerr.GroupIDNotFound.Code, 0
}
