package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/growth"
)

const (
	// scratch begins the names that are used once.
	scratch     = "scratch-"
	metadataLog = "__cluster_metadata-0"
	// processWarmup is how long a process may grow, and runWarmup how long stored data may: until the first of each
	// thing has expired.
	processWarmup, runWarmup = 150 * time.Second, retention + 4*time.Minute
	mebibyte                 = 1 << 20
)

// A measure is a chart of the report. Unless its slack is 0, each of its lines must level off.
type measure struct {
	title  string
	slack  float64
	stored bool // follows the retention of the records, not the age of a process
}

var (
	latency       = measure{title: "Median produce latency, ms"}
	worstLatency  = measure{title: "Longest wait for an acknowledgement, ms"}
	resident      = measure{title: "Resident memory, MiB"}
	heap          = measure{title: "Heap goal without pooled buffers, MiB", slack: 8}
	goroutines    = measure{title: "Goroutines", slack: 15}
	descriptors   = measure{title: "File descriptors, except those of segments", slack: 20}
	segmentFiles  = measure{title: "Open files of segments", slack: 100, stored: true}
	metricSeries  = measure{title: "Distinct metric series of a cluster", slack: 20}
	metadataBytes = measure{title: "Metadata log, KiB", slack: 8192} // it is deleted in segments of that size
	snapshotSize  = measure{title: "Records of the metadata snapshot, except deletions and rollbacks", slack: 40}
	objectCount   = measure{title: "Stored objects", slack: 100, stored: true}
	objectBytes   = measure{title: "Stored KiB, except tables", slack: 4096, stored: true}

	measures = []measure{
		latency, worstLatency, resident, heap, goroutines, descriptors, segmentFiles, metricSeries, metadataBytes,
		snapshotSize, objectCount, objectBytes,
	}
)

func (t *watch) note(m measure, line string, value float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.series[m] == nil {
		t.series[m] = map[string][]growth.Point{}
	}
	t.series[m][line] = append(t.series[m][line], growth.Point{At: t.w.elapsed(), Value: value})
}

func (t *watch) sampleLatency() {
	t.mu.Lock()
	latencies := t.latencies
	t.latencies = nil
	t.mu.Unlock()
	if len(latencies) > 0 {
		slices.Sort(latencies)
		t.note(latency, canary, latencies[len(latencies)/2].Seconds()*1000)
		t.note(worstLatency, canary, latencies[len(latencies)-1].Seconds()*1000)
	}
}

// line gives each start of a node a line of its own.
func (n *node) line() string { return fmt.Sprintf("%s, start %d", n.name, n.starts) }

func (t *watch) sampleNodes() {
	t.sampleCluster(t.w.prod.view().nodes)
	t.sampleCluster(t.w.standby.view().nodes)
}

// sampleCluster counts the distinct metric series of all nodes together. Those of one node also rise when it takes over
// a role, such as a group's coordinator.
func (t *watch) sampleCluster(nodes []node) {
	series := map[string]float64{}
	var lines []string
	for _, n := range nodes {
		lines = append(lines, n.line())
		metrics, err := t.scrape(n)
		if err != nil {
			continue // it is down
		}
		line := n.line()
		t.note(resident, line, metrics["process_resident_memory_bytes"]/mebibyte)
		t.note(goroutines, line, metrics["go_goroutines"])
		segments, others := openFiles(n.process.cmd.Process.Pid)
		t.note(segmentFiles, line, segments)
		t.note(descriptors, line, others)
		maps.Copy(series, metrics)
		if n.twoDisks {
			t.note(metadataBytes, line, size(t.w.path(n.metadataDir(), metadataLog, "*"))/1024)
		}
	}
	// A histogram's fixed buckets would double the count, and so the share of it that passes as noise.
	maps.DeleteFunc(series, func(name string, _ float64) bool { return strings.Contains(name, "_bucket{") })
	if len(series) > 0 {
		t.note(metricSeries, strings.Join(lines, " + "), float64(len(series)))
	}
}

// download keeps the node's last response in the logs, for the reader of a finding.
func (t *watch) download(n node, route, extension string) ([]byte, error) {
	body, err := t.w.get(httpclient.Network{Dial: t.w.site.dialOn(n.host)}, "http://"+metricsAddress+route)
	if err == nil {
		_ = os.WriteFile(t.w.path("logs", n.name+extension), body, 0o644)
	}
	return body, err
}

func (t *watch) scrape(n node) (map[string]float64, error) {
	body, err := t.download(n, "/metrics", ".metrics")
	metrics := map[string]float64{}
	for row := range strings.Lines(string(body)) {
		if last := strings.LastIndexByte(row, ' '); last > 0 && row[0] != '#' {
			metrics[row[:last]], _ = strconv.ParseFloat(strings.TrimSpace(row[last:]), 64)
		}
	}
	return metrics, err
}

func (t *watch) sampleHeaps() {
	for _, n := range slices.Concat(t.w.prod.view().nodes, t.w.standby.view().nodes) {
		if goal, err := t.heapGoal(n); err == nil { // or it is down
			t.note(heap, n.line(), goal/mebibyte)
		}
	}
}

// heapGoal first runs the two garbage collections that empty every sync.Pool. With GOMAXPROCS=16, pooled buffers and
// compressors can be a third of the heap, and they follow the recent load.
func (t *watch) heapGoal(n node) (float64, error) {
	for range 2 {
		if _, err := t.download(n, "/debug/pprof/heap?gc=1", ".heap"); err != nil {
			return 0, err
		}
	}
	metrics, err := t.scrape(n)
	return metrics["go_memstats_next_gc_bytes"], err
}

// sampleGoroutines keeps every profile, named by the second of the run. The difference between two of them shows which
// goroutines have grown in number.
func (t *watch) sampleGoroutines() {
	extension := fmt.Sprintf(".%05.0f.goroutines", t.w.elapsed().Seconds())
	for _, n := range slices.Concat(t.w.prod.view().nodes, t.w.standby.view().nodes) {
		_, _ = t.download(n, "/debug/pprof/goroutine", extension) // fails if it is down
	}
}

// sampleSnapshots leaves out the IDs of deleted topics. A cluster keeps the last 65,536, which no run reaches. It also
// leaves out one truncation for each partition and rollback, which stays for replicas that may return.
func (t *watch) sampleSnapshots() {
	for _, n := range slices.Concat(t.w.prod.view().nodes, t.w.standby.view().nodes) {
		if !n.twoDisks {
			continue
		}
		files, _ := filepath.Glob(t.w.path(n.metadataDir(), metadataLog, "*.checkpoint"))
		if len(files) == 0 {
			continue
		}
		r := t.w.standby.query("debug log dump " + slices.Max(files))
		if r.code == 0 { // or a newer one has replaced it
			count := strings.Count(r.stdout, "\n") - strings.Count(r.stdout, " TopicGone ")
			allowed := int(t.rollbacks.Load()) * strings.Count(r.stdout, " PartitionAdded ")
			count -= min(allowed, strings.Count(r.stdout, " PartitionTruncated "))
			t.note(snapshotSize, n.line(), float64(count))
		}
	}
}

// segmentFile does not match a file that is open although it has been deleted.
var segmentFile = regexp.MustCompile(`/\d{20}\.\w+$`)

// openFiles counts those of segments apart, since they follow the retention of the topics.
func openFiles(pid int) (segments, others float64) {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	for _, link := range links {
		if target, _ := os.Readlink(link); segmentFile.MatchString(target) {
			segments++
		} else {
			others++
		}
	}
	return segments, others
}

func size(pattern string) (bytes float64) {
	files, _ := filepath.Glob(pattern)
	for _, name := range files {
		if info, err := os.Stat(name); err == nil {
			bytes += float64(info.Size())
		}
	}
	return bytes
}

// sampleStore gives the tiered stores, the backups and the tables a line each. The table of orders keeps all its rows.
func (t *watch) sampleStore() {
	objects, err := t.w.site.list("")
	if err != nil {
		return // it is down
	}
	counts, bytes := map[string]float64{}, map[string]float64{}
	for _, object := range objects {
		area := object.Key[:strings.IndexAny(object.Key+"/", "-/")]
		counts[area]++
		bytes[area] += float64(object.Size)
	}
	delete(bytes, "lake")
	for area, count := range counts {
		t.note(objectCount, area, count)
	}
	for area, total := range bytes {
		t.note(objectBytes, area, total/1024)
	}
}

// churn uses a topic, a client ID, a transactional ID and a group once, so that whatever a broker keeps of them shows.
// Faults make it fail, which leaves a topic for the next call to delete.
func (c *cluster) churn() {
	ctx, cancel := context.WithTimeout(c.w.ctx, 10*time.Second)
	defer cancel()
	name := fmt.Sprint(scratch, c.w.ledger.Number())
	client := c.client("admin", name, kgo.TransactionalID(name), kgo.TransactionTimeout(5*time.Second))
	defer client.Close()
	context.AfterFunc(ctx, client.Close)
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return
	}
	used := slices.DeleteFunc(topics.Names(), func(topic string) bool { return !strings.HasPrefix(topic, scratch) })
	_, _ = admin.DeleteTopics(ctx, used...)
	_, err = admin.CreateTopic(ctx, 1, -1, nil, name)
	if err != nil || client.BeginTransaction() != nil {
		return
	}
	err = client.ProduceSync(ctx, &kgo.Record{Topic: name, Value: []byte(name)}).FirstErr()
	if client.EndTransaction(ctx, kgo.TransactionEndTry(err == nil)) != nil {
		return
	}
	var offsets kadm.Offsets
	offsets.AddOffset(name, 0, 1, -1)
	offsets.AddOffset(canary, 0, 0, -1) // outlives the topic, until it expires
	if _, err := admin.CommitOffsets(ctx, name, offsets); err == nil {
		c.w.watch.churned.Add(1)
	}
}

// checkGrowth judges the lines that are long enough, and returns their number. Stored data is judged once it has
// filled its retention since an operation last replaced it.
func (t *watch) checkGrowth(steady time.Duration) (judged int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, m := range measures {
		for _, line := range slices.Sorted(maps.Keys(t.series[m])) {
			points := t.series[m][line]
			from := points[0].At + processWarmup
			if m.stored {
				from = max(from, runWarmup, steady+retention)
			}
			enough, err := growth.Judge(points, from, m.slack)
			if m.slack == 0 || !enough {
				continue
			}
			judged++
			if err != nil {
				t.w.report(leveling, "%s of %s: %v", m.title, line, err)
			}
		}
	}
	return judged
}
