package adopt

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/properties"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
)

// zooKeeperMeta reads a meta.properties of version 0; ok is false for any other. Source: MetaProperties, MetaPropertiesVersion.
func zooKeeperMeta(text string) (meta storage.MetaProperties, ok bool) {
	values, err := properties.Map(text)
	if err != nil {
		return meta, false
	}
	id, err := strconv.ParseInt(values["broker.id"], 10, 32)
	return storage.MetaProperties{ClusterID: values["cluster.id"], NodeID: protocol.NodeID(id)}, err == nil && values["version"] != "1"
}

// inZooKeeper refuses the directory of a broker that has not come to KRaft.
func inZooKeeper(s *source) error {
	return refuse("migrate Kafka to KRaft (KIP-866, with Kafka 3.9), then adopt; if it is already migrated, also pass its metadata.log.dir",
		"%s was written by Kafka in ZooKeeper mode and has no cluster metadata", s.path)
}

// hasMetadata reports whether there is a metadata log in a directory.
func hasMetadata(path string) bool {
	_, err := os.Stat(filepath.Join(path, metadataDir))
	return err == nil
}

// lookAtFormats refuses logs with messages of the formats 0 and 1, and names them all: no broker of ours reads those, and in a last segment it would take them for a
// torn end. Only Kafka with ZooKeeper wrote them, so only in a cluster that has migrated is every batch looked at, which may mean reading everything. In others it is
// the first of each segment, and all of the last segment.
func (a *Adoption) lookAtFormats(migrated bool) error {
	var found []string
	for _, p := range a.parts {
		var old []string
		for _, f := range p.files {
			if !strings.HasSuffix(f.name, ".log") {
				continue
			}
			has, err := storage.HasOldFormat(a.sources[p.from].fs, p.dir+"/"+f.name, migrated || f.name == segmentName(p.last))
			if err != nil {
				return refuse("", "%v", err)
			}
			if has {
				old = append(old, f.name)
			}
		}
		if len(old) > 0 {
			found = append(found, p.dir+"/"+strings.Join(slices.Compact([]string{old[0], old[len(old)-1]}), " to "))
		}
	}
	if len(found) == 0 {
		return nil
	}
	return refuse("copy the records you need to other topics; delete the topics or these segments in Kafka (by retention, or kafka-delete-records.sh up to the next segment), and adopt when the files are gone",
		"found records in the unsupported message format 0 or 1 (before Kafka 0.11): %s", strings.Join(found, ", "))
}

func segmentName(base int64) string { return fmt.Sprintf("%020d.log", base) }
