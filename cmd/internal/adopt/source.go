package adopt

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/kraft"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

const (
	lockName    = ".lock"
	metadataDir = "__cluster_metadata-0"
)

// Refused is why nothing is adopted, and what to do.
type Refused struct{ Why, Next string }

func (r *Refused) Error() string { return r.Why }

func refuse(next, format string, args ...any) error {
	return &Refused{fmt.Sprintf(format, args...), next}
}

// restart is what helps where Kafka has something to finish.
const restart = "start Kafka again, stop it with kafka-server-stop.sh or SIGTERM, wait for it to exit, and adopt again"

// source is a log directory of Kafka's, locked.
type source struct {
	path  string
	fs    env.FS
	lock  io.Closer
	meta  storage.MetaProperties
	logs  bool            // it is one of log.dirs, and not for the metadata alone
	dirs  map[string]bool // of partitions that nobody asked for yet
	start map[string]int64
	clean map[string]int64 // up to where logs are compacted
	// watermarks are the high watermarks.
	watermarks map[string]int64
	// zooKeeper says that a broker in ZooKeeper mode began it. It stays so when that has migrated.
	zooKeeper bool
}

// openSource opens and locks a directory that Kafka left in order. Nothing in it is changed but the process id in the lock file.
func openSource(e env.Env, path string) (s *source, err error) {
	s = &source{path: path, dirs: map[string]bool{}}
	if s.fs, err = e.LookFS(path); err != nil {
		return s, refuse("the directory in log.dirs of Kafka's server.properties, or that file", "%v", err)
	}
	text, err := storage.ReadFile(s.fs, "meta.properties")
	if errors.Is(err, fs.ErrNotExist) {
		return s, refuse("the directory in log.dirs of Kafka's server.properties, or that file", "%s is not an Apache Kafka data directory: it has no meta.properties", path)
	}
	if err != nil {
		return s, err
	}
	if s.meta, s.zooKeeper = zooKeeperMeta(string(text)); !s.zooKeeper {
		s.meta, err = storage.ReadMetaProperties(s.fs)
	}
	if err != nil {
		return s, err
	}
	if s.meta.Format > 0 {
		return s, refuse("troupe start --set log.dirs="+path, "%s is already a troupe data directory", path)
	}
	if s.lock, err = s.fs.Lock(lockName); errors.Is(err, env.ErrLocked) {
		return s, refuse("stop Kafka and wait for it to exit", "Kafka is running in %s", path)
	} else if err != nil {
		return s, err
	}
	return s, s.read()
}

// read lists the partitions, and what checkpoints say about them.
func (s *source) read() error {
	entries, err := s.fs.ReadDir(".")
	if err != nil {
		return err
	}
	ended := false
	for _, e := range entries {
		ended = ended || e.Name == ".kafka_cleanshutdown"
		if e.IsDir && e.Name != metadataDir {
			s.dirs[e.Name] = true
		}
	}
	s.logs = ended || len(s.dirs) > 0
	if len(s.dirs) > 0 && !ended {
		return refuse(restart+"; the last node of a cluster can take 5 minutes to exit",
			"Kafka was not shut down cleanly and must recover the logs in %s", s.path)
	}
	if s.start, err = readOffsets(s.fs, storage.LogStartsName); err == nil {
		s.clean, err = readOffsets(s.fs, storage.CleanerOffsetsName)
	}
	if err == nil {
		s.watermarks, err = readOffsets(s.fs, storage.HighWatermarksName)
	}
	return err
}

// readOffsets reads a checkpoint of Kafka's, by directory.
func readOffsets(files env.FS, name string) (map[string]int64, error) {
	text, err := storage.ReadFile(files, name)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(text) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	out, err := format.ParseNamedOffsets(string(text))
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", storage.ErrCorrupt, name, err)
	}
	return out, nil
}

func (s *source) close() (err error) {
	if s.lock != nil {
		err = s.lock.Close()
	}
	if s.fs != nil {
		err = errors.Join(err, s.fs.Close())
	}
	return err
}

// file is one of a log's.
type file struct {
	name   string
	size   int64
	linked bool // else copied
}

// part is a partition on its way.
type part struct {
	tp          protocol.TopicPartition
	topic       string
	from, to    int // which of the directories
	dir         string
	files       []file
	start, last int64
	compacted   int64 // -1: nobody knows
	first       int64 // base offset of the first segment
	watermark   int64
	edit        *partition.AdoptedEdit
}

// taken are the files of a log that are taken along.
var taken = regexp.MustCompile(`^(\d{20})\.(log|index|timeindex|txnindex|snapshot)$`)

// find looks for the files of a partition in the directories. p.from is -1 if there are none.
func find(sources []*source, p *part) error {
	p.from, p.compacted = -1, -1
	for i, s := range sources {
		if !s.dirs[p.dir] {
			continue
		}
		if p.from >= 0 {
			return refuse(restart, "%s is both in %s and in %s", p.dir, sources[p.from].path, s.path)
		}
		delete(s.dirs, p.dir)
		p.from = i
	}
	if p.from < 0 {
		return nil
	}
	s := sources[p.from]
	meta, err := storage.ReadPartitionMetadata(s.fs, p.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err == nil && meta.Topic != p.tp.Topic {
		return refuse(restart, "%s in %s belongs to another topic of that name (id %v, not %v)", p.dir, s.path, meta.Topic, p.tp.Topic)
	}
	p.start = s.start[p.dir]
	if offset, ok := s.clean[p.dir]; ok {
		p.compacted = offset
	}
	return p.list(s)
}

// list finds the files, and says what becomes of each.
func (p *part) list(s *source) error {
	entries, err := s.fs.ReadDir(p.dir)
	if err != nil {
		return err
	}
	p.first, p.last = math.MaxInt64, -1
	for _, e := range entries {
		m := taken.FindStringSubmatch(e.Name)
		switch {
		case strings.HasSuffix(e.Name, ".swap"):
			return refuse(restart, "Kafka must finish an interrupted compaction in %s/%s", s.path, p.dir)
		case m == nil && e.Name != "leader-epoch-checkpoint":
			continue
		case m != nil && m[2] == "log":
			if p.last, err = strconv.ParseInt(m[1], 10, 64); err != nil {
				return fmt.Errorf("%s/%s/%s: %w", s.path, p.dir, e.Name, err)
			}
			p.first = min(p.first, p.last)
		}
		if info, err := os.Lstat(filepath.Join(s.path, p.dir, e.Name)); err != nil || !info.Mode().IsRegular() { // a link leads to another's, a pipe waits for ever
			return refuse("replace it with the actual file, or remove it", "%s/%s/%s is not a regular file", s.path, p.dir, e.Name)
		}
		p.files = append(p.files, file{name: e.Name, size: e.Size, linked: m != nil && m[2] == "log"})
	}
	if p.last < 0 {
		return refuse(restart, "there is no segment in %s/%s", s.path, p.dir)
	}
	last := segmentName(p.last)
	i := slices.IndexFunc(p.files, func(f file) bool { return f.name == last })
	p.files[i].linked = false
	return nil
}

// parts are the partitions of which the node has a log, with their files.
func parts(state *kraft.State, sources []*source) (out []*part, err error) {
	for _, t := range slices.SortedFunc(maps.Values(state.Topics), func(a, b *kraft.Topic) int { return cmp.Compare(a.Name, b.Name) }) {
		for _, number := range slices.Sorted(maps.Keys(t.Partitions)) {
			p := &part{tp: protocol.TopicPartition{Topic: t.ID, Partition: number}, topic: t.Name, dir: fmt.Sprintf("%s-%d", t.Name, number)}
			if err := find(sources, p); err != nil {
				return nil, err
			}
			if p.from >= 0 {
				out = append(out, p)
			}
		}
	}
	return out, nil
}
