package api

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

var errTieringTimeout = errors.New("the object store has not responded in time; the change may still take effect")

// replyWithTiering serves tagged.TieringRequest, and reports false if the request has none.
//
// Any principal gets the status, so that no health check passes for lack of a permission. Claim and discard need ALTER
// on the cluster.
func (c *Call) replyWithTiering(req *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) bool {
	q, err := tagged.TieringRequest.Get(&req.UnknownTags)
	if q == nil && err == nil {
		return false
	}
	respond := func(fault protocol.Fault) {
		if fault.Failed() {
			out.ErrorCode, out.ErrorMessage = c.failed(fault.Code), messageOf(fault)
		} else {
			tagged.TieringResponse.Set(&out.UnknownTags, c.describeTiering(q))
		}
		c.reply(out)
	}
	if err != nil || q.Action > tagged.DiscardRemote {
		respond(protocol.Fault{Code: protocol.InvalidRequest, Reason: "invalid request for tiered storage"})
	} else if q.Action == tagged.DescribeTiering {
		respond(protocol.Fault{})
	} else if denied := c.deniedCluster(protocol.ACLAlter); denied.Failed() {
		respond(denied)
	} else {
		c.alterTiering(q, respond)
	}
	return true
}

// alterTiering claims or discards, and calls respond once.
func (c *Call) alterTiering(q *tagged.TieringQuery, respond func(protocol.Fault)) {
	host, ended := c.Conn.Host, false
	end := func(code protocol.Code, err error) {
		if ended {
			return
		}
		ended = true
		if err != nil {
			respond(protocol.Fault{Code: code, Reason: err.Error()})
		} else {
			respond(protocol.Fault{})
		}
	}
	timer := host.After(alterWait, func() { end(protocol.RequestTimedOut, errTieringTimeout) })
	done := func(err error) {
		host.Post(func() {
			timer.Stop()
			end(protocol.KafkaStorageError, err)
		})
	}
	if q.Action == tagged.ClaimStore {
		c.Conn.Remote.Claim(done)
	} else {
		c.Conn.Remote.Discard(q.Discard, done)
	}
}

func (c *Call) describeTiering(q *tagged.TieringQuery) tagged.TieringResult {
	tiered := func(topic string) bool {
		t, ok := c.Conn.Images.Load().Topic(topic)
		return ok && config.IsTiered(t.Config) && c.may(protocol.ACLDescribe, protocol.ACLTopic, topic)
	}
	if len(q.Among) > 0 {
		return tagged.TieringResult{InStore: slices.DeleteFunc(q.Among, func(t string) bool { return !tiered(t) })}
	}
	out := tagged.TieringResult{Status: c.Conn.Remote.Status(c.Conn.Table), Tiered: tiered(q.Topic)}
	onCluster := func(what protocol.ACLOperation) bool {
		return c.may(what, protocol.ACLCluster, protocol.ACLClusterName)
	}
	if len(q.Measure) > 0 && onCluster(protocol.ACLDescribe) {
		out.Sizes = c.remoteSizes(q.Measure)
	}
	hideTiering(&out.Status, onCluster(protocol.ACLDescribe), onCluster(protocol.ACLAlter), func(topic string) bool {
		return c.may(protocol.ACLDescribe, protocol.ACLTopic, topic)
	})
	return out
}

// remoteSizes returns tagged.TieringResult.Sizes for those of the topics that the principal may describe.
func (c *Call) remoteSizes(topics []string) map[string]map[int32]int64 {
	sizes, img := map[string]map[int32]int64{}, c.Conn.Images.Load()
	for _, name := range topics {
		if _, ok := img.Topic(name); ok && sizes[name] == nil && c.may(protocol.ACLDescribe, protocol.ACLTopic, name) {
			sizes[name] = map[int32]int64{}
		}
	}
	c.Conn.Table.Each(func(h *partition.Handle) bool {
		if view, of := h.View(), sizes[h.TopicName]; of != nil && view.Leader && view.RemoteLog().Known {
			of[h.Partition.Partition] = view.RemoteLog().Bytes
		}
		return true
	})
	return sizes
}

// hideTiering removes what a principal may not see, but no problem. describe and alter are its permissions on the
// cluster. With DESCRIBE, a hidden topic appears by ID. Reasons can name the store, and "unowned" names a topic.
func hideTiering(s *partition.RemoteStatus, describe, alter bool, visible func(topic string) bool) {
	if !describe {
		s.Store = ""
	}
	if !describe && s.Move != nil {
		s.Move.From, s.Move.To = "", ""
	}
	for i := range s.Problems {
		p := &s.Problems[i]
		named := p.Topic != "" && visible(p.Topic)
		switch {
		case named || p.Topic == "":
		case describe:
			p.Topic = p.Partition.Topic.String()
		default:
			p.Topic, p.Partition = "", protocol.TopicPartition{}
		}
		switch {
		case p.Kind == "unowned" && !alter:
			p.Reason = "the reason needs ALTER on the cluster"
		case !describe && (!named || p.Kind != "lost" && p.Kind != "set_aside"):
			p.Reason = "the reason needs DESCRIBE on the cluster"
		}
	}
}
