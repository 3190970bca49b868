package monitoring

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/cluster/condition"
)

// cluster is a set of brokers. The first is the controller.
type cluster struct {
	name   string // begins each instance
	labels string // of its targets
	id     string // empty for a release without troupe_cluster_info
}

func (c cluster) target(i int) string { return fmt.Sprintf(`%s,instance="%s%d"`, c.labels, c.name, i) }

// identity are the labels of an alert about the whole cluster.
func (c cluster) identity() string {
	if c.id == "" {
		return c.labels
	}
	return fmt.Sprintf("%s,cluster_id=%q", c.labels, c.id)
}

// layouts are pairs of a sick and a healthy cluster, in the scrape configurations that must tell them apart.
var layouts = map[string][2]cluster{
	"one job":        {{"a", `job="kafka"`, "A"}, {"b", `job="kafka"`, "B"}},
	"two jobs":       {{"a", `job="a"`, ""}, {"b", `job="b"`, ""}},
	"same instances": {{"a", `job="kafka",cluster="a"`, "A"}, {"a", `job="kafka",cluster="b"`, "A"}},
	"Helm": {{"a", `job="troupe",namespace="n",service="a"`, "A"},
		{"b", `job="troupe",namespace="n",service="b"`, ""}},
}

const (
	zero    = "0+0x130"
	one     = "1+0x130"
	growing = "0+600x130"
)

// healthy are the series of every healthy broker.
var healthy = map[string]string{
	"up": one, "troupe_controller_active": zero, "troupe_partitions_leaderless": zero,
	"troupe_partitions_under_min_isr": zero, "troupe_partitions_offline": zero, "troupe_brokers_fenced": zero,
	"troupe_partitions_under_replicated": zero, "troupe_unclean_election_partitions": zero,
	"troupe_acks_one_offsets_lost_total": zero,

	"troupe_metadata_rollback": zero, "troupe_logs_damaged_total": zero, "troupe_share_deleted_offsets_total": zero,
	"troupe_authentications_failed_total": "0+1x130", "troupe_actor_failures_total": zero,
	"troupe_connection_panics_total": zero, "troupe_remote_upload_lag_seconds": one, "troupe_backup_problem": zero,
	"troupe_restore_problems": zero, "troupe_backup_interval_seconds": "60+0x130",
	"troupe_backup_point_age_seconds": one, flushFailures: zero,
	diskFree: "900+0x130", `troupe_disk_total_bytes{dir="d"}`: "1000+0x130",
	fastFlushes: growing, `troupe_fsync_duration_seconds_bucket{dir="d",how="h",le="1"}`: growing,
	`troupe_fsync_duration_seconds_bucket{dir="d",how="h",le="+Inf"}`: growing, groupLag: one,
	certificateExpiry: "9000000+0x130", certificateStale: zero, `troupe_remote_problems{kind="behind"}`: one,
	signingKeys: one, signingKeysStale: zero,
	limitUsed: "50+0x130", `troupe_limit_max{limit="l"}`: "100+0x130", `troupe_limit_evictable{limit="l"}`: "10+0x130",
	tableLag: "200+0x130", `troupe_iceberg_commit_interval_seconds{topic="t"}`: "60+0x130",
}

const (
	diskFree          = `troupe_disk_free_bytes{dir="d"}`
	flushFailures     = `troupe_fsync_failures_total{dir="d"}`
	fastFlushes       = `troupe_fsync_duration_seconds_bucket{dir="d",how="h",le="0.1"}`
	groupLag          = `troupe_group_lag_seconds{group="g",topic="t",partition="0"}`
	certificateExpiry = `troupe_certificate_expiry_timestamp_seconds{listener="l"}`
	certificateStale  = `troupe_certificate_stale{listener="l"}`
	tableLag          = `troupe_iceberg_lag_seconds{topic="t"}`
	limitUsed         = `troupe_limit_used{limit="l"}`
	signingKeys       = `troupe_oauth_signing_keys{listener="l"}`
	signingKeysStale  = `troupe_oauth_signing_keys_stale{listener="l"}`
)

// fault is a series of a sick cluster's first broker, and the only alert that it may cause.
type fault struct {
	alert, metric, values string
	clusterWide           bool
}

var faults = []fault{
	{"TroupePartitionsWithoutLeader", "troupe_partitions_leaderless", one, true},
	{"TroupeWritesRefused", "troupe_partitions_under_min_isr", one, true},
	{"TroupeNoController", "troupe_controller_active", zero, true},
	{"TroupeBrokerGone", "troupe_brokers_fenced", one, true},
	{"TroupeUnderReplicated", "troupe_partitions_under_replicated", one, true},
	{"TroupeGroupBehind", groupLag, "700+0x130", true},
	{"TroupeUncleanElection", "troupe_unclean_election_partitions", one, true},
	{"TroupeMetadataRolledBack", "troupe_metadata_rollback", one, true},
	{"TroupeReplicasOffline", "troupe_partitions_offline", one, false},
	{"TroupeDiskNearlyFull", diskFree, "50+0x130", false},
	{"TroupeDiskFullTomorrow", diskFree, "900-1x130", false},
	{"TroupeFlushFailed", flushFailures, growing, false},
	{"TroupeFlushSlow", fastFlushes, "0+585x130", false},
	{"TroupeCertificateExpires", certificateExpiry, "86400+0x130", false},
	{"TroupeCertificateExpires", certificateStale, one, false},
	{"TroupeTokensRefused", signingKeys, zero, false},
	{"TroupeSigningKeysStale", signingKeysStale, one, false},
	{"TroupeRecordsSetAside", `troupe_set_aside_records{topic="t"}`, one, false},
	{"TroupeTieredStorageProblem", `troupe_remote_problems{kind="store"}`, one, false},
	{"TroupeTieredUploadsLag", "troupe_remote_upload_lag_seconds", "1000+0x130", false},
	{"TroupeBackupOverdue", "troupe_backup_point_age_seconds", "300+60x130", false},
	{"TroupeBackupProblem", "troupe_backup_problem", one, false},
	{"TroupeRestoreHeldUp", "troupe_restore_problems", one, false},
	{"TroupeIcebergTableStopped", `troupe_iceberg_state{topic="t",state="stopped"}`, one, false},
	{"TroupeIcebergTableDiffers", `troupe_iceberg_state{topic="t",state="incomplete"}`, one, false},
	{"TroupeIcebergTableLags", tableLag, "400+0x130", false},
	{"TroupeAcksOneRecordsLost", "troupe_acks_one_offsets_lost_total", growing, false},
	{"TroupeLogDamaged", "troupe_logs_damaged_total", growing, false},
	{"TroupeShareGroupMissedRecords", "troupe_share_deleted_offsets_total", growing, false},
	{"TroupeLimitNearlyReached", limitUsed, "100+0x130", false},
	{"TroupeLimitEvicting", limitUsed, "85+0x130", false},
	{"TroupeLimitRefuses", `troupe_limit_refusals_total{limit="l"}`, growing, false},
	{"TroupeLoginsFail", "troupe_authentications_failed_total", growing, false},
	{"TroupeBug", "troupe_actor_failures_total", growing, false},
	{"TroupeBug", "troupe_connection_panics_total", growing, false},
	{"TroupeClusterIDMismatch", `troupe_links_ended_total{reason="cluster"}`, growing, false},
	{"TroupeRepairBlocked", "troupe_balancer_unrepaired_partitions", one, false},
	{"TroupeRecordsUncompared", `troupe_set_aside_copies{state="uncompared"}`, one, false},
	{"TroupeCoordinatorUnavailable", `troupe_kafka_errors_total{api="a",error="COORDINATOR_NOT_AVAILABLE"}`, growing,
		false},
	{"TroupeTransactionBlocksConsumers", `troupe_condition{condition="transaction-long"}`, one, false},
	{"TroupeUnknownTopics", `troupe_kafka_errors_total{api="Metadata",error="UNKNOWN_TOPIC_OR_PARTITION"}`, growing,
		false},
	{"TroupeGroupsRebalance", `troupe_group_rebalances_total{cause="left"}`, growing, false},
	{"TroupeClientsDenied", "troupe_authorizations_denied_total", growing, false},
	{"TroupeClientsThrottled", `troupe_quota_wait_seconds_total{quota="q"}`, growing, false},
	{"TroupeIcebergTableIncomplete", `troupe_iceberg_dead_letters{topic="t"}`, growing, false},
	{"TroupeIcebergTableIncomplete", `troupe_iceberg_skipped_offsets{topic="t"}`, growing, false},
	{"TroupeConnectorFailed", `troupe_condition{condition="connector-failed"}`, one, false},
	{"TroupeConnectorFailed", `troupe_connect_tasks{connector="c",state="FAILED"}`, one, false},
	{"TroupeConnectorFailed", `troupe_connect_state{connector="c",state="FAILED"}`, one, false},
}

// generatedFaults are those of the alerts that package condition generates.
func generatedFaults() (out []fault) {
	for _, c := range condition.All() {
		if c.Delay > 0 {
			out = append(out, fault{c.Alerts[0], fmt.Sprintf("troupe_condition{condition=%q}", c.Name), one, false})
		}
	}
	return out
}

// addBroker adds a broker's series, and those that identify its cluster.
func (s *scenario) addBroker(c cluster, i int, values map[string]string) {
	if c.id != "" {
		s.add(fmt.Sprintf("troupe_cluster_info{cluster_id=%q}", c.id), c.target(i), one)
	}
	for metric, values := range values {
		s.add(metric, c.target(i), values)
	}
}

// addCluster adds a healthy cluster, in which the controller has some other series.
func (s *scenario) addCluster(c cluster, other map[string]string) {
	controller := maps.Clone(healthy)
	controller["troupe_controller_active"] = one
	maps.Copy(controller, other)
	s.addBroker(c, 0, controller)
	s.addBroker(c, 1, map[string]string{"up": one, "troupe_controller_active": zero})
}

// firing expects exactly these alerts, each given by its labels.
func (s *scenario) firing(at time.Duration, alert string, labels ...string) {
	q := query{At: fmt.Sprint(at.Seconds(), "s"),
		Expr: "count by (alertname, cluster, namespace, service, job, cluster_id, instance) " +
			`(ALERTS{alertstate="firing"})`}
	for _, l := range labels {
		q.Want = append(q.Want, sample{"{" + strings.Trim(fmt.Sprintf("alertname=%q,%s", alert, l), ",") + "}", 1})
	}
	s.Queries = append(s.Queries, q)
}

// delays returns the `for` of each alert.
func delays(t *testing.T) map[string]time.Duration {
	text, err := os.ReadFile(docs + "alerts.yml")
	must(t, err)
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert string
				For   time.Duration
			}
		}
	}
	must(t, yaml.Unmarshal(text, &file))
	out := map[string]time.Duration{}
	for _, g := range file.Groups {
		for _, r := range g.Rules {
			out[r.Alert] = r.For
		}
	}
	delete(out, "") // recording rules
	return out
}

func TestEveryAlertFiresForTheSickClusterOnly(t *testing.T) {
	t.Parallel()
	delay, untested := delays(t), delays(t)
	var scenarios []scenario
	for _, f := range append(generatedFaults(), faults...) {
		delete(untested, f.alert)
		for name, pair := range layouts {
			if !f.clusterWide && name != "same instances" { // the only layout that can confuse two brokers
				continue
			}
			s := scenario{Name: f.alert + ", " + name}
			s.addCluster(pair[0], map[string]string{f.metric: f.values})
			s.addCluster(pair[1], nil)
			labels := pair[0].target(0)
			if f.clusterWide {
				labels = pair[0].identity()
			}
			s.firing(delay[f.alert]+2*time.Minute, f.alert, labels)
			scenarios = append(scenarios, s)
		}
	}
	if len(untested) > 0 {
		t.Errorf("alerts without a test: %v", untested)
	}
	promtool(t, scenarios, docs+"alerts.yml")
}

const noController = "TroupeNoController"

// addDyingBroker adds a broker that is scraped for three minutes. Then its up series continues with rest.
func (s *scenario) addDyingBroker(c cluster, i int, active, rest string) {
	if c.id != "" {
		s.add(fmt.Sprintf("troupe_cluster_info{cluster_id=%q}", c.id), c.target(i), "1+0x2 stale")
	}
	s.add("troupe_controller_active", c.target(i), active+"+0x2 stale")
	s.add("up", c.target(i), "1+0x2 "+rest)
}

func TestAHealthyClusterDoesNotHideADeadOne(t *testing.T) {
	t.Parallel()
	var scenarios []scenario
	for name, pair := range layouts {
		s := scenario{Name: "down, " + name}
		s.addDyingBroker(pair[0], 0, "1", zero)
		s.addDyingBroker(pair[0], 1, "0", zero)
		s.addCluster(pair[1], nil)
		s.firing(2*time.Minute, noController)
		s.firing(5*time.Minute, noController, pair[0].identity())
		s.firing(70*time.Minute, noController, pair[0].identity())
		scenarios = append(scenarios, s)
	}
	dead, alive := layouts["Helm"][0], layouts["Helm"][1]
	removed, neverUp, nothing := scenario{Name: "removed"}, scenario{Name: "never up"}, scenario{Name: "no targets"}
	removed.addDyingBroker(dead, 0, "1", "stale")
	removed.addCluster(alive, nil)
	removed.firing(5*time.Minute, noController, dead.labels)
	removed.firing(65*time.Minute, noController)
	neverUp.add("up", dead.target(0), zero)
	neverUp.add("up", `job="other"`, zero)
	neverUp.addCluster(alive, nil)
	neverUp.firing(2*time.Minute, noController, dead.labels)
	nothing.firing(2*time.Minute, noController, "")
	promtool(t, append(scenarios, removed, neverUp, nothing), docs+"alerts.yml")
}

func TestAClusterWithAControllerIsNotPaged(t *testing.T) {
	t.Parallel()
	current := layouts["Helm"][0]
	earlier, former := cluster{current.name, current.labels, ""}, cluster{current.name, current.labels, "former"}
	follower := map[string]string{"up": one, "troupe_controller_active": zero}
	var scenarios []scenario
	for name, add := range map[string]func(*scenario){
		"a broker is down": func(s *scenario) {
			s.addCluster(current, nil)
			s.addDyingBroker(current, 2, "0", zero)
		},
		"a broker never ran":   func(s *scenario) { s.addCluster(current, nil); s.add("up", current.target(2), zero) },
		"an upgraded follower": func(s *scenario) { s.addCluster(earlier, nil); s.addBroker(current, 2, follower) },
		"an earlier follower":  func(s *scenario) { s.addCluster(current, nil); s.addBroker(earlier, 2, follower) },
		"reinstalled": func(s *scenario) {
			s.addCluster(current, nil)
			s.addDyingBroker(former, 2, "1", "stale")
		},
		"a broker changed its cluster, and is down": func(s *scenario) {
			s.addCluster(current, nil)
			s.add(`troupe_cluster_info{cluster_id="former"}`, current.target(2), "1 stale")
			s.add(`troupe_cluster_info{cluster_id="A"}`, current.target(2), "_ 1 1 stale")
			s.add("up", current.target(2), "1 1 1 "+zero)
		},
	} {
		s := scenario{Name: name}
		add(&s)
		s.firing(10*time.Minute, noController)
		scenarios = append(scenarios, s)
	}
	promtool(t, scenarios, docs+"alerts.yml")
}
