package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// TieringReport is the state of tiered storage on the brokers.
type TieringReport struct {
	Brokers  []TieringBroker  `json:"brokers" doc:"empty for Apache Kafka"`
	Problems []TieringProblem `json:"problems"`
	Missing  []MissingNode    `json:"missing_nodes,omitempty" doc:"nodes whose status is unknown"`
	Move     *TieringMove     `json:"move,omitempty" doc:"absent unless the store is being moved"`
}

// TieringBroker is the status of one broker. Counters reset when it starts.
type TieringBroker struct {
	Node         int32            `json:"node"`
	Configured   bool             `json:"configured" doc:"the broker has a remote.storage.url"`
	Store        string           `json:"store" doc:"empty without DESCRIBE on the cluster"`
	Owned        bool             `json:"owned" doc:"the store's catalog belongs to this cluster"`
	Writable     bool             `json:"writable" doc:"the broker can commit to the catalog"`
	Sequence     int64            `json:"catalog_sequence" doc:"of the last entry that the broker has read"`
	Partitions   int              `json:"partitions" doc:"in the whole store"`
	Bytes        int64            `json:"bytes" doc:"in the whole store"`
	PendingBytes int64            `json:"pending_bytes" doc:"waiting for upload from this broker"`
	UploadLag    float64          `json:"upload_lag_seconds" doc:"since its uploads had last caught up"`
	Requests     map[string]int64 `json:"requests,omitempty" doc:"by operation: put, get, list, delete"`
	Errors       map[string]int64 `json:"errors,omitempty" doc:"by operation"`
	Uploaded     int64            `json:"uploaded_bytes"`
	Downloaded   int64            `json:"downloaded_bytes"`
	CacheBytes   int64            `json:"cache_bytes"`
	CacheHits    int64            `json:"cache_hits"`
	CacheMisses  int64            `json:"cache_misses"`
}

// TieringProblem is something about tiered storage that an operator must know.
type TieringProblem struct {
	Node      int32      `json:"node"`
	Kind      string     `json:"kind"`
	Task      string     `json:"task" doc:"what it affects, such as upload or download"`
	Topic     string     `json:"topic,omitempty" doc:"absent for the whole store; absent or the ID if it is hidden"`
	Partition int32      `json:"partition" doc:"-1 without a topic"`
	Reason    string     `json:"reason"`
	Since     *time.Time `json:"since" doc:"null if unknown"`
	Next      string     `json:"next" doc:"what to do about it"`

	topicID protocol.TopicID
}

// Where names the node, and the partition if there is one.
func (p TieringProblem) Where() string {
	if p.Topic == "" {
		return fmt.Sprintf("node %d", p.Node)
	}
	return fmt.Sprintf("%s-%d on node %d", p.Topic, p.Partition, p.Node)
}

func (p TieringProblem) String() string { return p.Where() + ": " + p.Reason }

// Concerns reports whether the problem affects a topic. A broker reports "unconfigured" for only one of its topics, and
// names the topic of "unowned" only in the reason.
func (p TieringProblem) Concerns(topic string, tiered bool) bool {
	if p.Kind == "unowned" {
		return strings.Contains(p.Reason, " topic "+topic+" (")
	}
	return p.Topic == topic || tiered && (p.Topic == "" || p.Kind == "unconfigured")
}

const endTiering = "remote.storage.enable=false and remote.log.delete.on.disable=true"

const repairsItself = "wait if the cluster's backup has the records; otherwise "

// tieringAdvice is the next step for each kind of problem.
var tieringAdvice = map[status.TieringProblemKind]string{
	"unconfigured": "set remote.storage.url on the broker as on the others, and restart it",
	"unavailable":  "check the store, remote.storage.endpoint and the network; requests are retried automatically",
	"denied":       "check the broker's credentials, and allow them to put, get, list and delete objects",
	"unsupported":  "use a store with conditional writes (If-None-Match) and consistent reads",
	"foreign":      "check remote.storage.url; if the other cluster is gone for good: troupe cluster tiering claim",
	"mismatch": "check remote.storage.url and restore the store; " +
		"if it is lost, continue with what is left and what the backup has: troupe cluster tiering claim",
	"corrupt":      repairsItself + "restore the object or an earlier version of it",
	"missing":      repairsItself + "restore the object or an earlier version of it; check the store's lifecycle rules",
	"move_blocked": "change what the reason names; the cluster keeps its present store meanwhile",
	"lost": repairsItself + "seek consumers past the gap, or accept the loss by deleting all records up to its end, " +
		"also the intact earlier ones: troupe topic trim TOPIC -p PARTITION --to OFFSET",
	"set_aside": "the records may have been acknowledged; to delete them: troupe cluster tiering discard TOPIC",
	"unowned":   "check whether the cluster metadata was restored from a backup that is older than the topic",
	"behind": "check the store's throughput and remote.log.manager.copy.max.bytes.per.second, " +
		"and watch the free space with 'troupe cluster logdirs'",
	"stopped": "restart the broker, and report the error in its log as a bug",
	"exposed": "rotate the secrets; if all partitions have their records on local disk, set " + endTiering +
		"; otherwise delete the topic and restore it from a new restore point",
	"secret": "set " + endTiering + " on the topic",
}

var errTieringUnsupported = &problem.Error{What: "tiered storage cannot be described", Why: otherBrokers}

// DescribeTiering asks all brokers but the skipped ones for the state of their tiered storage.
func (c *Client) DescribeTiering(ctx context.Context, skip ...int32) (TieringReport, error) {
	r, _, err := c.describeTiering(ctx, "", skip)
	return r, err
}

// TieringOf is DescribeTiering with only the problems that concern a topic, which need not exist. Missing is empty
// unless the topic is tiered.
func (c *Client) TieringOf(ctx context.Context, topic string) (TieringReport, error) {
	r, tiered, err := c.describeTiering(ctx, topic, nil)
	r.Problems = slices.DeleteFunc(r.Problems, func(p TieringProblem) bool { return !p.Concerns(topic, tiered) })
	if !tiered {
		r.Missing = nil
	}
	return r, err
}

func (c *Client) describeTiering(ctx context.Context, topic string, skip []int32,
) (out TieringReport, tiered bool, _ error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	cluster, _, err := c.describeBrokers(ctx)
	if err != nil {
		return out, false, err
	}
	brokers := slices.DeleteFunc(cluster.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool {
		return slices.Contains(skip, b.NodeID)
	})
	results, errs := make([]tagged.TieringResult, len(brokers)), make([]error, len(brokers))
	var wait sync.WaitGroup
	for i, b := range brokers {
		errs[i] = errors.New("the node is fenced")
		if !b.IsFenced {
			wait.Go(func() { results[i], errs[i] = c.askTiering(ctx, b.NodeID, tagged.TieringQuery{Topic: topic}) })
		}
	}
	wait.Wait()
	out = TieringReport{Brokers: []TieringBroker{}, Problems: []TieringProblem{}}
	for i, b := range brokers {
		if errs[i] == nil {
			out.add(b.NodeID, results[i].Status)
			tiered = tiered || results[i].Tiered
		} else if !errors.Is(errs[i], errTieringUnsupported) {
			out.Missing = append(out.Missing, MissingNode{b.NodeID, problem.Explain(errs[i]).Error()})
		}
	}
	slices.SortStableFunc(out.Problems, func(a, b TieringProblem) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), ComparePartitions(a.Topic, a.Partition, b.Topic, b.Partition))
	})
	return out, tiered, nil
}

func (r *TieringReport) add(node int32, s status.Tiering) {
	r.Brokers = append(r.Brokers, TieringBroker{
		Node: node, Configured: s.Configured, Store: s.Store, Owned: s.Owned, Writable: s.Writable,
		Sequence: s.Sequence, Partitions: s.Partitions, Bytes: s.Bytes, PendingBytes: s.PendingBytes,
		UploadLag: s.UploadLag.Seconds(), Requests: s.Requests, Errors: s.Errors, Uploaded: s.Uploaded,
		Downloaded: s.Downloaded, CacheBytes: s.CacheBytes, CacheHits: s.CacheHits, CacheMisses: s.CacheMisses,
	})
	r.addMove(s.Move)
	for _, p := range s.Problems {
		row := TieringProblem{
			Node: node, Kind: string(p.Kind), Task: p.Task, Topic: p.Topic, Partition: -1, Reason: p.Reason,
			Next: cmp.Or(tieringAdvice[p.Kind], "check the broker's log"), topicID: p.Partition.Topic,
		}
		if p.Topic != "" {
			row.Partition = p.Partition.Partition
		}
		if !p.Since.IsZero() {
			row.Since = &p.Since
		}
		r.Problems = append(r.Problems, row)
	}
}

// Configured returns the brokers that have an object store.
func (r TieringReport) Configured() []TieringBroker {
	return slices.DeleteFunc(slices.Clone(r.Brokers), func(b TieringBroker) bool { return !b.Configured })
}

// Incomplete returns why the report may lack problems, or nil.
func (r TieringReport) Incomplete() error {
	switch {
	case len(r.Missing) > 0:
		return &problem.Error{
			What: fmt.Sprintf("the tiered storage of node %d is unknown", r.Missing[0].ID), Why: r.Missing[0].Error,
			Next: "troupe cluster health",
		}
	case len(r.Brokers) == 0:
		return errTieringUnsupported
	}
	return nil
}

// PlanClaim returns the broker for ClaimStore: the one that has read most of the catalog, because a claim keeps what
// that broker knows of a corrupt catalog.
func (c *Client) PlanClaim(ctx context.Context) (TieringBroker, error) {
	r, err := c.DescribeTiering(ctx)
	brokers := r.Configured()
	if len(brokers) == 0 {
		return TieringBroker{}, cmp.Or[error](err, r.Incomplete(), &problem.Error{
			What: "no broker has an object store", Next: "set remote.storage.url", Kind: problem.NotFound,
		})
	}
	return slices.MaxFunc(brokers, func(a, b TieringBroker) int { return cmp.Compare(a.Sequence, b.Sequence) }), nil
}

// ClaimStore makes this cluster the owner of a broker's object store. Any other cluster that uses the store becomes
// read-only, and data that is missing from it stays missing. It needs ALTER on the cluster.
func (c *Client) ClaimStore(ctx context.Context, node int32) error {
	_, err := c.askTiering(ctx, node, tagged.TieringQuery{Action: tagged.ClaimStore})
	return err
}

// RemoteSetAside returns the problems that report a topic's set-aside records in the object store, or an error if
// there are none. It fails if a node cannot be asked, because DiscardRemote would also delete what that node reports.
func (c *Client) RemoteSetAside(ctx context.Context, topic string) ([]TieringProblem, error) {
	r, err := c.DescribeTiering(ctx)
	if err = cmp.Or(err, r.Incomplete()); err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(r.Problems, func(p TieringProblem) bool {
		return p.Kind != "set_aside" || p.Topic == "" || p.Topic != topic && p.topicID.String() != topic
	})
	if len(found) == 0 {
		return nil, &problem.Error{
			What: fmt.Sprintf("no records of %q are set aside in the object store", topic),
			Next: "troupe cluster tiering", Kind: problem.NotFound,
		}
	}
	return found, nil
}

// DiscardRemote deletes all set-aside remote records of the topic of a problem from RemoteSetAside. It needs ALTER on
// the cluster.
func (c *Client) DiscardRemote(ctx context.Context, p TieringProblem) error {
	_, err := c.askTiering(ctx, p.Node, tagged.TieringQuery{Action: tagged.DiscardRemote, Discard: p.topicID})
	return err
}

func (c *Client) askTiering(ctx context.Context, node int32, q tagged.TieringQuery,
) (none tagged.TieringResult, _ error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	req := kmsg.NewPtrDescribeClusterRequest()
	tagged.TieringRequest.Set(&req.UnknownTags, q)
	resp, err := req.RequestWith(ctx, c.Broker(int(node)))
	if err != nil && q.Action == tagged.DescribeTiering { // the connection may have been stale
		resp, err = req.RequestWith(ctx, c.Broker(int(node)))
	}
	if err != nil {
		return none, err
	}
	switch err := kerr.ErrorForCode(resp.ErrorCode); {
	case errors.Is(err, kerr.KafkaStorageError), errors.Is(err, kerr.RequestTimedOut):
		return none, &problem.Error{
			What: fmt.Sprintf("the request to the object store failed on node %d", node),
			Why:  display.OrEmpty(resp.ErrorMessage), Next: "troupe cluster tiering", Cause: err,
		}
	case err != nil && resp.ErrorMessage != nil:
		return none, fmt.Errorf("%s: %w", *resp.ErrorMessage, err)
	case err != nil:
		return none, err
	}
	result, err := tagged.TieringResponse.Get(&resp.UnknownTags)
	if result == nil {
		return none, cmp.Or[error](err, errTieringUnsupported)
	}
	return *result, nil
}
