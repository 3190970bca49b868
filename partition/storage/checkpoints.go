package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Names of the files a log directory has beside its partitions. Those Kafka has too have Kafka's names and formats.
const (
	RecoveryPointsName = "recovery-point-offset-checkpoint"
	LogStartsName      = "log-start-offset-checkpoint"
	HighWatermarksName = "replication-offset-checkpoint"
	PositionsName      = "positions-checkpoint"
	CleanerOffsetsName = "cleaner-offset-checkpoint"
	metaName           = "meta.properties"
	cleanShutdownName  = ".kafka_cleanshutdown"
	bootName           = "boot-checkpoint"
)

// WriteOffsets replaces an offset checkpoint of a log directory in Kafka's format: version 0, the number of entries, then topic (its
// id in text here), partition and offset a line. Source: CheckpointFile, OffsetCheckpointFile.
func WriteOffsets(files env.FS, name string, entries []format.PartitionOffset) error {
	return ReplaceFile(files, ".", name, format.EncodeOffsets(entries))
}

// ReadOffsets reads what WriteOffsets wrote; nothing if the file does not exist. ErrCorrupt if it does not hold together: use none
// of it.
func ReadOffsets(files env.FS, name string) ([]format.PartitionOffset, error) {
	b, err := ReadFile(files, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	entries, err := format.ParseOffsets(string(b))
	if err != nil {
		return nil, &Corruption{File: name, Offset: -1, Reason: err.Error()}
	}
	return entries, nil
}

// SyncLogs makes all files of closed logs durable, and their names: at once, or one by one where the system cannot do that. Blocks.
func SyncLogs(files env.FS, logs []format.PartitionPosition) error {
	if err := files.SyncAll(); !errors.Is(err, env.ErrUnsupported) {
		return err
	}
	for _, l := range logs {
		if err := syncFilesOf(files, DirName(l.Partition)); err != nil {
			return err
		}
	}
	return files.SyncDir(".")
}

func syncFilesOf(files env.FS, dir string) error {
	entries, err := files.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // only a checkpoint knows of it
	} else if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir {
			continue
		}
		f, err := files.Open(dir+"/"+e.Name, false)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return files.SyncDir(dir)
}

// WritePositions replaces the positions checkpoint of a log directory. 10,000 entries are 880 KB and one sync.
func WritePositions(files env.FS, entries []format.PartitionPosition) error {
	return ReplaceFile(files, ".", PositionsName, format.EncodePositions(entries))
}

// ReadPositions reads what WritePositions wrote; nothing if the file does not exist. ErrCorrupt if it is damaged: use none of it and
// open every log without a Checkpoint.
func ReadPositions(files env.FS) ([]format.PartitionPosition, error) {
	b, err := ReadFile(files, PositionsName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	entries, reason := format.ParsePositions(b)
	if reason != "" {
		return nil, &Corruption{File: PositionsName, Offset: -1, Reason: reason}
	}
	return entries, nil
}

// MetaProperties identify a log directory. Source: MetaProperties, version 1.
type MetaProperties struct {
	ClusterID   string
	NodeID      protocol.NodeID
	DirectoryID string
	// Format is of what the directory holds, DirectoryFormat for what is written now; 0 for a directory of before there was a number, and
	// for one of Apache Kafka's: see Whose.
	Format int
	// Joined says that the node came to a cluster that was there: its metadata log begins with what the others have, and is never founded anew.
	Joined bool
}

// DirectoryFormat is the format of a log directory as a whole. A directory of a later one is not touched.
const DirectoryFormat = 1

// Keys that are not Kafka's, which ignores those that it does not know.
const (
	formatKey = "troupe.format"
	joinedKey = "troupe.joined"
)

// WriteMetaProperties replaces meta.properties, with DirectoryFormat.
func WriteMetaProperties(files env.FS, m MetaProperties) error {
	text := fmt.Sprintf("cluster.id=%s\ndirectory.id=%s\nnode.id=%d\n%s=%d\nversion=1\n", m.ClusterID, m.DirectoryID, m.NodeID, formatKey, DirectoryFormat)
	if m.Joined {
		text += joinedKey + "=true\n"
	}
	return ReplaceFile(files, ".", metaName, []byte(text))
}

// ReadMetaProperties reads meta.properties; fs.ErrNotExist if the directory was never formatted, ErrCorrupt if the file does not say
// what it must. Kafka's of the ZooKeeper era (version=0, broker.id) is of the latter kind.
func ReadMetaProperties(files env.FS) (MetaProperties, error) {
	b, err := ReadFile(files, metaName)
	if err != nil {
		return MetaProperties{}, err
	}
	values := map[string]string{}
	for line := range strings.Lines(string(b)) {
		line = strings.TrimSpace(line)
		if key, value, ok := strings.Cut(line, "="); ok && line[0] != '#' {
			values[strings.TrimSpace(key)] = strings.TrimSpace(value)
		}
	}
	node, err := strconv.ParseInt(values["node.id"], 10, 32)
	if err != nil || values["version"] != "1" || values["cluster.id"] == "" {
		return MetaProperties{}, &Corruption{File: metaName, Offset: -1, Reason: "cluster.id, node.id or version=1 is missing"}
	}
	format := 0
	if text, ok := values[formatKey]; ok {
		if format, err = strconv.Atoi(text); err != nil || format < 1 {
			return MetaProperties{}, &Corruption{File: metaName, Offset: -1, Reason: formatKey + " is not a positive integer"}
		}
	}
	return MetaProperties{values["cluster.id"], protocol.NodeID(node), values["directory.id"], format, values[joinedKey] == "true"}, nil
}

// CleanShutdown is what the marker of a clean shutdown says (KIP-966).
type CleanShutdown struct {
	BrokerEpoch int64
	DirectoryID string
}

// WriteCleanShutdown writes the marker: the last thing in a log directory after every log was closed clean, the positions were
// written and everything was synced.
func WriteCleanShutdown(files env.FS, c CleanShutdown) error {
	text := fmt.Sprintf("{\"version\":0,\"brokerEpoch\":%d,\"directoryId\":%q}", c.BrokerEpoch, c.DirectoryID)
	return ReplaceFile(files, ".", cleanShutdownName, []byte(text))
}

// TakeCleanShutdown reads the marker and removes it durably; call it first thing at start, so that a crash from then on is not taken
// for clean (KAFKA-10471). ok is false if there was none, or none that can be read.
func TakeCleanShutdown(files env.FS) (c CleanShutdown, ok bool, err error) {
	b, err := ReadFile(files, cleanShutdownName)
	if errors.Is(err, fs.ErrNotExist) {
		return c, false, nil
	}
	if err != nil && !errors.Is(err, ErrCorrupt) {
		return c, false, err
	}
	var version int
	_, scanned := fmt.Sscanf(string(b), `{"version":%d,"brokerEpoch":%d,"directoryId":%q}`, &version, &c.BrokerEpoch, &c.DirectoryID)
	if mutation.Is(mutation.CleanMarkerStays) {
		return c, err == nil && scanned == nil, nil
	}
	if err := files.Remove(cleanShutdownName); err != nil {
		return c, false, fmt.Errorf("removing %q: %w", cleanShutdownName, err)
	}
	if err := files.SyncDir("."); err != nil {
		return c, false, fmt.Errorf("syncing the log directory: %w", err)
	}
	return c, err == nil && scanned == nil && version == 0, nil
}

// Intact reports whether a log directory still holds everything that was written to it, synced or not: it was closed in order, or the machine has run ever
// since, and no log of it failed. boot is env.Env.Boot.
func Intact(files env.FS, boot string) bool {
	if _, err := ReadFile(files, cleanShutdownName); err == nil {
		return true
	}
	noted, err := ReadFile(files, bootName)
	return err == nil && boot != "" && string(noted) == boot
}

// NoteBoot writes down in which time of the machine the directory is written to.
func NoteBoot(files env.FS, boot string) error {
	if noted, err := ReadFile(files, bootName); err == nil && string(noted) == boot {
		return nil
	}
	return ReplaceFile(files, ".", bootName, []byte(boot))
}

// ForgetBoot says that something that was written to the directory may be lost.
func ForgetBoot(files env.FS) error {
	if err := files.Remove(bootName); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// PartitionMetadata is the partition.metadata file of a log. Source: PartitionMetadataFile; the name is ours and only for people.
type PartitionMetadata struct {
	Topic     protocol.TopicID
	TopicName string
}

// WritePartitionMetadata writes the file into the directory dir. It syncs nothing, as the file is for people and tools only: a crash may leave it
// empty, which Open takes for missing (Recovered.Named). Blocks.
func WritePartitionMetadata(files env.FS, dir string, m PartitionMetadata) error {
	name := path.Join(dir, partitionMetadataName)
	f, err := openOrCreate(files, name)
	if err != nil {
		return fmt.Errorf("opening %q: %w", name, err)
	}
	_, err = f.WriteAt(fmt.Appendf(nil, "version: 0\ntopic_id: %s\ntopic_name: %q\n", m.Topic, m.TopicName), 0)
	if closed := f.Close(); err == nil {
		err = closed
	}
	if err != nil {
		return fmt.Errorf("writing %q: %w", name, err)
	}
	return nil
}

// ReadPartitionMetadata reads the file, ours or Kafka's (which has no name); fs.ErrNotExist if there is none, ErrCorrupt if there is no
// topic id in it.
func ReadPartitionMetadata(files env.FS, dir string) (m PartitionMetadata, err error) {
	name := dir + "/" + partitionMetadataName
	b, err := ReadFile(files, name)
	if err != nil {
		return m, err
	}
	ok := false
	for line := range strings.Lines(string(b)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		switch key {
		case "topic_id":
			var tp protocol.TopicPartition
			tp, ok = ParseDirName(value + "-0")
			m.Topic = tp.Topic
		case "topic_name":
			if m.TopicName, err = strconv.Unquote(value); err != nil {
				return m, &Corruption{File: name, Offset: -1, Reason: "topic_name is not quoted"}
			}
		}
	}
	if !ok {
		return m, &Corruption{File: name, Offset: -1, Reason: "topic_id is missing"}
	}
	return m, nil
}
