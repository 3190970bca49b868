package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Report lists what is on the source, and how the target compares.
type Report struct {
	Clusters
	Items link.Items `json:"items"`
}

// Plan lists what Run would copy, change and leave out. It changes nothing. If something cannot be copied, it returns
// the report with an error.
func (m *Migration) Plan(ctx context.Context) (*Report, error) {
	if ok, err := link.Supported(ctx, m.config.Target.Client); err != nil {
		return nil, err
	} else if !ok {
		return nil, problem.Usage("check --from and --to",
			"cannot migrate to cluster %s: %v", m.clusters.Target, link.ErrUnsupported)
	}
	items, err := m.link.Compare(ctx, link.Scope{})
	if err != nil {
		return nil, explain(err)
	}
	progress, problems, err := m.link.Progress(ctx, nil, false)
	if err != nil {
		return nil, err
	}
	items = asPlanned(items)
	out := &Report{m.clusters, m.report(items, problems, m.unmatched(items), m.permissions(ctx, progress),
		m.space(ctx, progress, items), m.schemas(ctx, items), m.brokerSettings(ctx), m.notCopied(ctx), m.clients(ctx),
		m.access(ctx, nil), m.sourceLimits(ctx), m.hiddenRules(ctx))}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return out, unhealthy("the migration would be incomplete", out.Items.Differences())
}

// asPlanned shows what only waits for the copy as copied, unless another item says more about it.
func asPlanned(all link.Items) link.Items {
	for n, i := range all {
		if i.State == link.Pending && !i.Unknown {
			all[n].State, all[n].Reason = link.Copied, ""
		}
	}
	return all.Consistent()
}

func clusterItem(name string, state link.State, format string, args ...any) link.Items {
	return link.Items{{Kind: link.KindCluster, Name: name, State: state, Reason: fmt.Sprintf(format, args...),
		Unknown: state == link.Pending}}
}

func unchecked(name string, err error) link.Items {
	return clusterItem(name, link.LeftOut, "not checked: %v", err)
}

// unmatched finds selections that match no topic, which are probably misspelled.
func (m *Migration) unmatched(items link.Items) (out link.Items) {
	for _, e := range m.options.Topics {
		names, _ := wholeNames([]string{e}) // validated by Open
		if !slices.ContainsFunc(items, func(i link.Item) bool {
			return i.Kind == link.KindTopic && names.MatchString(i.Name)
		}) {
			out = append(out, clusterItem("selection", link.Failed, "no source topic matches --topics %s", e)...)
		}
	}
	return out
}

// permissions checks the operations that the comparison has not exercised.
func (m *Migration) permissions(ctx context.Context, progress []link.PartitionProgress) (out link.Items) {
	const name = "permissions"
	needed := []kmsg.ACLOperation{kmsg.ACLOperationClusterAction, kmsg.ACLOperationDescribe}
	if both := link.ACLs | link.Users; m.link.Skip&both != both {
		needed = append(needed, kmsg.ACLOperationAlter)
	}
	if m.link.Skip&link.Quotas == 0 {
		needed = append(needed, kmsg.ACLOperationAlterConfigs)
	}
	if lacks := clusterLacks(ctx, m.config.Target, needed...); lacks != "" {
		out = clusterItem(name, link.Failed, "the target denies %s on the cluster", lacks)
	}
	if clusterLacks(ctx, m.config.Source, kmsg.ACLOperationDescribe) != "" {
		out = append(out, clusterItem(name, link.Failed,
			"the source denies DESCRIBE on the cluster, so topics and groups may be hidden")...)
	}
	req := kmsg.NewPtrMetadataRequest()
	req.IncludeTopicAuthorizedOperations = true
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: new(link.StateTopic(m.link.Alias))}}
	for _, p := range progress {
		if p.Partition.Partition == 0 {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &p.Topic})
		}
	}
	resp, err := req.RequestWith(ctx, m.config.Target)
	if err != nil {
		return append(out, unchecked(name, err)...)
	}
	for _, t := range resp.Topics {
		if lacks := lacking(t.AuthorizedOperations, kmsg.ACLOperationRead, kmsg.ACLOperationWrite,
			kmsg.ACLOperationDelete, kmsg.ACLOperationAlter, kmsg.ACLOperationAlterConfigs); lacks != "" {
			out = append(out, link.Item{Kind: link.KindTopic, Name: display.OrEmpty(t.Topic), State: link.Failed,
				Reason: "the target denies " + lacks})
		}
	}
	return out
}

// clusterLacks returns "" if the cluster does not report permissions, as before Kafka 2.8.
func clusterLacks(ctx context.Context, c *admin.Client, needed ...kmsg.ACLOperation) string {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return ""
	}
	return lacking(resp.ClusterAuthorizedOperations, needed...)
}

func lacking(granted int32, needed ...kmsg.ACLOperation) string {
	var names []string
	for _, op := range needed {
		if granted >= 0 && granted&(1<<op) == 0 {
			names = append(names, op.String())
		}
	}
	return strings.Join(names, ", ")
}

// space compares what remains to be copied with the target's free space. Replicas are spread evenly, so each broker
// needs its share, and at least the largest partition. A tiered copy keeps about as much on disk as its source does.
func (m *Migration) space(ctx context.Context, progress []link.PartitionProgress, planned link.Items) link.Items {
	const name = "space"
	topics, err := m.config.Source.Admin.ListTopics(ctx)
	dirs, failure := m.config.Target.Admin.DescribeAllLogDirs(ctx, nil)
	if err = errors.Join(err, failure); err != nil || len(dirs) == 0 {
		return unchecked(name, err)
	}
	var needed, largest, lag, size, uploaded int64
	var unknown string
	left, copied := m.remainders(ctx, progress), setOf(planned.In(link.Copied))
	for _, p := range progress {
		replicas := int(m.options.ReplicationFactor)
		if replicas == 0 {
			replicas = len(topics[p.Topic].Partitions[p.Partition.Partition].Replicas)
		}
		rest := left[p.Partition]
		onDisk := rest.local + rest.remote
		tiered := link.Item{Kind: link.KindSetting, Name: p.Topic + "/remote.storage.enable", State: link.Copied,
			Detail: "true"}
		if copied[tiered] {
			uploaded += onDisk
			onDisk = min(onDisk, p.Bytes)
		}
		if rest.unknown {
			unknown = p.Topic
		}
		needed += onDisk * int64(min(replicas, len(dirs)))
		largest, lag, size = max(largest, onDisk), lag+p.Lag(), size+p.Bytes+rest.remote
	}
	if size == 0 && lag > 0 {
		return unchecked(name, errors.New("the source reports no partition sizes"))
	}
	share, total := max(largest, needed/int64(len(dirs))), int64(0)
	for broker, of := range dirs {
		free := freeBytes(of)
		total += free
		if free < share {
			return clusterItem(name, link.Failed, "broker %d of the target needs about %s, but has %s free",
				broker, display.Bytes(share), display.Bytes(free))
		}
	}
	detail := fmt.Sprintf("%s with replicas, of %s free", display.Bytes(needed), display.Bytes(total))
	if uploaded > 0 {
		detail += fmt.Sprintf("; %s in the object store", display.Bytes(uploaded))
	}
	if unknown != "" {
		return clusterItem(name, link.LeftOut, "at least %s; the size of the tiered history of topic %s is unknown",
			detail, unknown)
	}
	return link.Items{{Kind: link.KindCluster, Name: name, State: link.Copied, Detail: detail}}
}

// freeBytes counts directories with the same figures once, because they probably share a file system.
func freeBytes(dirs kadm.DescribedLogDirs) (out int64) {
	seen := map[[2]int64]bool{}
	for _, d := range dirs {
		if key := [2]int64{d.TotalBytes, d.UsableBytes}; d.Err == nil && !d.IsCordoned && !seen[key] {
			out, seen[key] = out+max(0, d.UsableBytes), true
		}
	}
	return out
}
