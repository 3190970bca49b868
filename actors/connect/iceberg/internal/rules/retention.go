package rules

import (
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// The names of new files have the start of the table's UUID and its sequence number. random is 12 hexadecimal digits.
// Manifests have the forms of Iceberg's Java library, since some stores admit no others, with "troupe" in their UUID.
const marker = "-7472-6f75-7065-"

func nameSequence(m *format.Metadata) int64 {
	if m.NameSequence != nil {
		return *m.NameSequence
	}
	return m.LastSequence
}

// DataName names a data file or a delete file for a commit to m.
func DataName(m *format.Metadata, random string) string {
	return fmt.Sprintf("troupe-%s-%d-%s.parquet", m.UUID[:8], nameSequence(m), random)
}

// ManifestName names a manifest.
func ManifestName(m *format.Metadata, random string) string {
	return fmt.Sprintf("%s%s%s-m%d.avro", m.UUID[:8], marker, random, nameSequence(m))
}

// ListName names the manifest list of a snapshot.
func ListName(m *format.Metadata, snapshotID int64, random string) string {
	return fmt.Sprintf("snap-%d-%d-%s%s%s.avro", snapshotID, nameSequence(m), m.UUID[:8], marker, random)
}

var ownNames = []*regexp.Regexp{
	regexp.MustCompile(`^troupe-(?P<table>.{8})-(?P<sequence>\d+)-\w+\.parquet$`),
	regexp.MustCompile(`^(?P<table>.{8})` + marker + `\w+-m(?P<sequence>\d+)\.avro$`),
	regexp.MustCompile(`^snap-\d+-(?P<sequence>\d+)-(?P<table>.{8})` + marker + `\w+\.avro$`),
}

// IsOwn reports whether a data file has a name from DataName.
func IsOwn(file string) bool { return strings.HasPrefix(path.Base(file), "troupe-") }

// BelowFloor reports whether a file has one of those names for the table with a UUID, and may no longer be added. Such
// a file can be deleted unless a snapshot refers to it. Both must be read from the same version of the metadata.
func BelowFloor(file, uuid string, floor int64) bool {
	for _, form := range ownNames {
		if m := form.FindStringSubmatch(path.Base(file)); m != nil {
			sequence, err := strconv.ParseInt(m[form.SubexpIndex("sequence")], 10, 64)
			return err == nil && m[form.SubexpIndex("table")] == uuid[:8] && sequence < floor
		}
	}
	return false
}

// CheckFloor returns ErrFenced if a commit to the table m, which has c, must not add a file.
func (c Checkpoint) CheckFloor(m *format.Metadata, file string) error {
	if BelowFloor(file, m.UUID, c.Floor) {
		return fmt.Errorf("%w: its files are so old that they may have been removed as orphans", ErrFenced)
	}
	return nil
}

// Retention says which snapshots are kept.
type Retention struct {
	Age      int64 // milliseconds for which a snapshot stays readable after it was replaced
	CountMax int   // of the main branch; 0 is no limit
}

// MayDelete honors Iceberg's property for tables that share files with others.
func MayDelete(m *format.Metadata) bool {
	return !strings.EqualFold(m.Properties["gc.enabled"], "false")
}

// Expire returns the snapshots that a commit removes, and the floor that it may set. Tags, other branches and the
// table's minimum number of snapshots are kept.
func Expire(m *format.Metadata, r Retention, now int64) (expired []int64, floor int64) {
	if !MayDelete(m) {
		return nil, 0
	}
	least := snapshotsMin(m)
	for i, s := range m.Ancestors(m.SnapshotID) {
		if i+1 >= least && (s.Time <= now-r.Age || r.CountMax > 0 && i+2 >= r.CountMax) {
			floor = s.Sequence
			break
		}
	}
	kept := map[int64]bool{}
	for name, ref := range m.Refs {
		kept[ref.SnapshotID] = true
		if name != format.MainBranch && ref.Type == "branch" {
			for _, s := range m.Ancestors(ref.SnapshotID) {
				kept[s.ID] = true
			}
		}
	}
	for _, s := range m.Snapshots {
		if s.Sequence < floor && !kept[s.ID] {
			expired = append(expired, s.ID)
		}
	}
	return expired, floor
}

func snapshotsMin(m *format.Metadata) int {
	least, _ := strconv.Atoi(m.Properties["history.expire.min-snapshots-to-keep"])
	return max(least, m.Refs[format.MainBranch].MinSnapshots)
}

// ExpiryKey marks the summary of a snapshot that only expires others. The floor can rise only with a new snapshot,
// because a REST catalog compares nothing else.
const ExpiryKey = "troupe.expiry"
