package adopt

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/kraft"
	"github.com/troupe-broker/troupe/partition/storage"
)

// Config says what is adopted and where it goes.
type Config struct {
	// From are Kafka's log.dirs, and its metadata.log.dir if that is elsewhere.
	From []string
	// To are the new directories: one for each of From, which gets what that has, or one for all.
	To []string
	// SkipUnknown passes over records of the metadata that nobody here knows. Without it they are a refusal.
	SkipUnknown bool
	Build       string // this release, for people
	Logger      *slog.Logger
	// Peer is what the node's settings say about its address.
	Peer PeerHint
}

// Topic is a topic that is taken.
type Topic struct {
	Name       string
	ID         protocol.TopicID
	Partitions int
	Bytes      int64
}

// Adoption is what was found. From and To stay locked until Close.
type Adoption struct {
	Cluster string
	Node    protocol.NodeID
	Topics  []Topic
	// Linked and Copied are the bytes that will be, and once carried those that were.
	Linked, Copied int64
	// LogDirs and MetadataDir are log.dirs and metadata.log.dir of the new node.
	LogDirs     []string
	MetadataDir string
	*kraft.Moved
	// Done says that an earlier run has adopted the node from the same data. Carry then changes nothing.
	Done bool

	state     *kraft.State // the node's own view
	origin    storage.Origin
	members   []uint64 // of the new metadata quorum, in order of node ID
	config    Config
	env       env.Env
	sources   []*source
	targets   []*target
	parts     []*part
	keeper    int    // the source that has the metadata log, and then the target that gets it
	directory string // directory.id of that target
}

// open locks the directories of a node and lists its logs. The caller closes the Adoption, also after an error.
func open(e env.Env, c Config) (a *Adoption, err error) {
	a = &Adoption{config: c, env: e}
	for _, path := range c.From {
		s, err := openSource(e, path)
		a.sources = append(a.sources, s)
		if s.zooKeeper && !slices.ContainsFunc(c.From, hasMetadata) { // before anybody is told to stop Kafka
			return a, inZooKeeper(s)
		}
		if err != nil {
			return a, err
		}
	}
	if err := a.identify(); err != nil {
		return a, err
	}
	if a.state, err = a.metadata(); err != nil {
		return a, err
	}
	a.origin.Path = a.sources[a.keeper].path
	if a.origin.End, err = storage.KafkaMetadataEnd(a.sources[a.keeper].fs); err != nil {
		return a, err
	}
	a.parts, err = parts(a.state, a.sources)
	return a, err
}

// isBroker is false for a dedicated controller.
func (a *Adoption) isBroker() bool {
	return slices.ContainsFunc(a.sources, func(s *source) bool { return s.logs })
}

// strays returns the directories that are not the log of a partition.
func (a *Adoption) strays() (left []kraft.Left) {
	for _, s := range a.sources {
		for _, dir := range slices.Sorted(maps.Keys(s.dirs)) {
			why := "not part of any topic in the cluster"
			if strings.HasSuffix(dir, "-future") {
				why = "an unfinished move between log directories: the partition stays where it was"
			}
			if !strings.HasSuffix(dir, "-delete") { // Kafka is about to remove those
				left = append(left, kraft.Left{What: filepath.Join(s.path, dir), Why: why})
			}
		}
	}
	return left
}

// identify makes sure that the directories are of one broker.
func (a *Adoption) identify() error {
	first := a.sources[0]
	a.Cluster, a.Node = first.meta.ClusterID, first.meta.NodeID
	for _, s := range a.sources[1:] {
		if s.meta.ClusterID != a.Cluster || s.meta.NodeID != a.Node {
			return refuse("pass the log.dirs of a single broker", "%s belongs to broker %d of cluster %s, but %s to broker %d of cluster %s",
				first.path, a.Node, a.Cluster, s.path, s.meta.NodeID, s.meta.ClusterID)
		}
	}
	return nil
}

func (a *Adoption) metadata() (*kraft.State, error) {
	for i, s := range a.sources {
		state, err := readMetadata(s.fs)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case errors.Is(err, storage.ErrCorrupt):
			return nil, refuse(restart, "the metadata log in %s is corrupt: %v", s.path, err)
		case err != nil:
			return nil, refuse("", "the metadata log in %s cannot be read: %v", s.path, err)
		}
		if len(state.Unknown) > 0 && !a.config.SkipUnknown {
			return nil, refuse("a later release of troupe, or --skip-unknown to ignore these records", "the metadata has records that this release does not support: %s",
				strings.Join(slices.Sorted(maps.Keys(state.Unknown)), ", "))
		}
		if k := slices.IndexFunc(a.sources, func(s *source) bool { return s.zooKeeper }); k >= 0 && !state.Migrated && !state.Migrating {
			return nil, inZooKeeper(a.sources[k])
		}
		a.keeper = i
		return state, nil
	}
	return nil, refuse("also pass metadata.log.dir, or pass Kafka's server.properties", "there is no %s in %s", metadataDir, strings.Join(a.config.From, ", "))
}

// target is a new directory.
type target struct {
	path       string
	unfinished bool // an earlier adoption was interrupted
	linkable   bool // from the source of the same number, or the first
	space      int64
	copied     int64 // will be
}

// lookAtTargets makes sure that nothing is in the way, and finds out where there can be links.
func (a *Adoption) lookAtTargets() error {
	if n := len(a.config.To); n != 1 && n != len(a.sources) {
		return refuse("a single --to, or one for each Kafka directory", "there are %d source directories but %d target directories", len(a.sources), n)
	}
	if len(a.config.To) == 1 {
		a.keeper = 0
	}
	a.MetadataDir = a.config.To[a.keeper]
	a.Done = a.adoptedBefore()
	for i, path := range a.config.To {
		if len(a.config.To) == 1 || i != a.keeper || a.sources[i].logs { // a disk that Kafka kept for the metadata stays that
			a.LogDirs = append(a.LogDirs, path)
		}
		t := &target{path: path}
		a.targets = append(a.targets, t)
		if a.Done {
			continue
		}
		if err := t.look(a.env); err != nil {
			return err
		}
	}
	for _, p := range a.parts {
		if len(a.targets) > 1 {
			p.to = p.from
		}
		linkable := sameDevice(a.sources[p.from].path, a.targets[p.to].path)
		for i := range p.files {
			p.files[i].linked = p.files[i].linked && linkable
			if !p.files[i].linked {
				a.targets[p.to].copied += p.files[i].size
			}
		}
	}
	for _, t := range a.targets {
		if !a.Done && t.space < t.copied+spare {
			return refuse("free disk space, or choose another --to", "%d MiB have to be copied to %s, which has %d MiB free", t.copied>>20, t.path, t.space>>20)
		}
	}
	return nil
}

// adoptedBefore reports whether the targets are the complete result of the same reports.
func (a *Adoption) adoptedBefore() bool {
	files, err := a.env.LookFS(a.MetadataDir)
	if err != nil {
		return false
	}
	defer files.Close()
	siblings, err := storage.ReadSiblings(files)
	return err == nil && slices.EqualFunc(siblings, a.config.To, func(s storage.Sibling, path string) bool {
		meta, ok := readIdentity(a.env, path)
		return ok && meta.DirectoryID == s.ID && (path != a.MetadataDir || s.ID == a.directory)
	})
}

// NodeOf returns the ID of the node that a directory belongs to; ok is false if that cannot be read.
func NodeOf(e env.Env, dir string) (id protocol.NodeID, ok bool) {
	meta, ok := readIdentity(e, dir)
	return meta.NodeID, ok
}

func readIdentity(e env.Env, dir string) (meta storage.MetaProperties, ok bool) {
	files, err := e.LookFS(dir)
	if err != nil {
		return meta, false
	}
	defer files.Close()
	if meta, err = storage.ReadMetaProperties(files); err == nil {
		return meta, true
	}
	text, err := storage.ReadFile(files, "meta.properties")
	meta, ok = zooKeeperMeta(string(text))
	return meta, ok && err == nil
}

// spare is what must be free beside what is copied.
const spare = 64 << 20

// look refuses a directory in which something is, unless an adoption was interrupted there before it counted.
func (t *target) look(e env.Env) error {
	existing := t.path
	for {
		if _, err := os.Stat(existing); !errors.Is(err, fs.ErrNotExist) || existing == filepath.Dir(existing) {
			break
		}
		existing = filepath.Dir(existing)
	}
	files, err := e.LookFS(existing)
	if err != nil {
		return err
	}
	defer files.Close()
	if t.space, _, err = files.Space(); err != nil || existing != t.path {
		return err
	}
	entries, err := files.ReadDir(".")
	if err != nil {
		return err
	}
	if t.unfinished, err = storage.Adopting(files); err != nil {
		return err
	}
	if !t.unfinished && holds(entries, storage.OriginName) {
		return refuse("if no node has served clients, remove the new directories on every node and adopt again",
			"%s is not empty: it holds an earlier adoption, which has never served clients", t.path)
	}
	complete := holds(entries, "meta.properties") && holds(entries, metadataDir)
	for _, entry := range entries {
		if !stays(entry.Name) && (!t.unfinished || complete) {
			return refuse("an empty directory: --to DIR; or remove it, if it is an outdated adoption",
				"%s is not empty: it holds %s", t.path, entry.Name)
		}
	}
	return nil
}

func holds(entries []env.Entry, name string) bool {
	return slices.ContainsFunc(entries, func(e env.Entry) bool { return e.Name == name })
}

// stays reports whether something may be in an empty directory, and is left alone there.
func stays(name string) bool {
	return name == lockName || name == "lost+found" || name == storage.AdoptionName
}

// sameDevice reports whether there may be links between two directories, the second of which need not exist. A link says for certain.
func sameDevice(a, b string) bool {
	for {
		info, err := os.Stat(b)
		if err == nil {
			other, err := os.Stat(a)
			return err == nil && deviceOf(info) == deviceOf(other)
		}
		if b == filepath.Dir(b) {
			return false
		}
		b = filepath.Dir(b)
	}
}

func deviceOf(info fs.FileInfo) uint64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(s.Dev)
	}
	return 0
}

// count sums up the topics.
func (a *Adoption) count() {
	a.Topics = topicsOf(a.parts)
	for _, p := range a.parts {
		for _, f := range p.files {
			if f.linked {
				a.Linked += f.size
			} else {
				a.Copied += f.size
			}
		}
	}
}

// topicsOf counts each partition once, and the bytes of all its replicas.
func topicsOf(parts []*part) []Topic {
	topics, seen := map[protocol.TopicID]Topic{}, map[protocol.TopicPartition]bool{}
	for _, p := range parts {
		t := cmp.Or(topics[p.tp.Topic], Topic{Name: p.topic, ID: p.tp.Topic})
		if !seen[p.tp] {
			t.Partitions++
		}
		for _, f := range p.files {
			t.Bytes += f.size
		}
		topics[t.ID], seen[p.tp] = t, true
	}
	return slices.SortedFunc(maps.Values(topics), func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
}

// Close gives up Kafka's directories.
func (a *Adoption) Close() (err error) {
	for _, s := range a.sources {
		err = errors.Join(err, s.close())
	}
	return err
}
