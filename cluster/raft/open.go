package raft

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage"
)

// logConfig of the metadata log: nothing is removed but by snapshots.
var logConfig = protocol.LogConfig{
	SegmentBytes: segmentBytes, SegmentTime: 1<<63 - 1, IndexIntervalBytes: 4096, MaxMessageBytes: 1<<31 - 1,
	RetentionTime: -1, RetentionBytes: -1, TimestampBeforeMax: time.Duration(1<<63 - 1), TimestampAfterMax: time.Duration(1<<63 - 1),
}

// Recovered is what Open found: the state to begin with, and what it had to repair.
type Recovered struct {
	// Snapshot is the encoded state at Index, nil for a new group; the entries after it are handed over by Effects.Commit once they are
	// known to be committed.
	Snapshot []byte
	Index    uint64
	// New says that the group was founded by this very Open. Who joins one has neither a snapshot nor this.
	New bool
	Log storage.Recovered
}

// Open recovers the member in cfg.Dir, or founds the group of cfg.Voters there, or joins one (Config.Join). ErrCorrupt if what was durable is damaged. Blocks; the
// member does nothing before Begin.
func Open(cfg Config, fx Effects) (*Member, Recovered, error) {
	if cfg.SnapshotBytes <= 0 {
		cfg.SnapshotBytes = bytesPerSnapshot
	}
	m := &Member{cfg: cfg, fx: fx, memory: raft.NewMemoryStorage(), heard: map[uint64]uint64{}}
	if cfg.Reserve {
		releaseReserve(cfg.FS, cfg.Dir)
	}
	recovered, err := m.recover()
	if err == nil {
		err = m.start()
	}
	if err != nil {
		return nil, recovered, fmt.Errorf("opening the metadata log in %q: %w", cfg.Dir, err)
	}
	m.refill = cfg.Reserve && !fillReserve(cfg.FS, cfg.Dir)
	return m, recovered, nil
}

func (m *Member) recover() (Recovered, error) {
	snapshot, founded, err := m.begin()
	if err != nil {
		return Recovered{}, err
	}
	meta := snapshot.GetMetadata()
	if v := meta.GetConfState().GetVoters(); len(v) == 1 && v[0] == m.cfg.Former {
		v[0] = m.cfg.ID // until the next snapshot says so
	}
	state, err := readQuorumState(m.cfg.FS, m.cfg.Dir)
	if err == nil {
		err = m.recognise(state, meta)
	}
	if err != nil {
		return Recovered{}, err
	}
	out := Recovered{Snapshot: snapshot.Data, Index: meta.GetIndex(), New: founded}
	if err := m.memory.ApplySnapshot(snapshot); err != nil {
		return out, err
	}
	m.conf, m.applied, m.snapshotAt = meta.GetConfState(), meta.GetIndex(), meta.GetIndex()
	if m.cfg.Former != 0 && state.Vote == m.cfg.Former {
		state.Vote = m.cfg.ID
	}
	options := storage.Options{Dir: m.cfg.Dir, Config: logConfig, FS: m.cfg.FS, Files: m.cfg.Files, StartOffset: int64(meta.GetIndex()) + 1, Ahead: aheadBytes, Logger: m.cfg.Logger}
	if state.Position.Offset > 0 {
		options.Checkpoint = &state.Position
	}
	if m.log, out.Log, err = storage.Open(options); err != nil {
		return out, err
	}
	m.hard = hardState{max(state.Term, meta.GetTerm()), state.Vote, state.Commit}
	m.durable = m.hard
	if err := m.load(int64(meta.GetIndex())+1, meta.GetTerm()); err != nil {
		return out, err
	}
	if m.last, err = m.memory.LastIndex(); err != nil {
		return out, err
	}
	m.log.UseTail(nil, nil)
	m.recorded = state.Position.Offset
	hard := m.hard
	hard.commit = max(meta.GetIndex(), min(hard.commit, m.last)) // quorum-state is written before the log is synced
	return out, m.memory.SetHardState(&raftpb.HardState{Term: &hard.term, Vote: &hard.vote, Commit: &hard.commit})
}

// recognise refuses the directory of another member. That this one does not belong to the group says nothing: it may have been removed, and the
// others may need its vote until they have heard of it.
func (m *Member) recognise(state quorumState, s *raftpb.SnapshotMetadata) error {
	if state.Member == m.cfg.ID || state.Member == 0 && (s.GetIndex() == 0 || belongs(s.GetConfState(), m.cfg.ID)) {
		return nil
	}
	return fmt.Errorf("%w: it was written in another directory, by raft member %d of %v, but this is member %d",
		ErrLost, state.Member, s.GetConfState().GetVoters(), m.cfg.ID)
}

// errNoSnapshot is what a group is not founded over, and what nobody joins with: the member did begin once.
var errNoSnapshot = fmt.Errorf("%w: there is no intact snapshot; restore the directory from a backup", storage.ErrCorrupt)

// begin finds the newest snapshot, or founds the group by writing the first. The directory of a group that was being founded when the
// node died holds no snapshot and no log, and is founded again. Who joins begins with an empty one, at index 0, which is nowhere on the disk.
func (m *Member) begin() (s *raftpb.Snapshot, founded bool, err error) {
	files, dir := m.cfg.FS, m.cfg.Dir
	if err := makeDir(files, dir); err != nil {
		return nil, false, err
	}
	s, err = readSnapshot(files, dir, func(name string, err error) {
		m.cfg.Logger.Error("a metadata snapshot is corrupt; falling back to the previous one", "file", name, "error", err)
	})
	if err != nil || s != nil {
		return s, false, err
	}
	entries, err := files.ReadDir(dir)
	if err != nil {
		return nil, false, err
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name, snapshotSuffix) || strings.HasSuffix(e.Name, ".log") && !m.cfg.Join {
			return nil, false, errNoSnapshot
		}
	}
	if m.cfg.Join {
		return &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{ConfState: &raftpb.ConfState{}}}, false, nil
	}
	s = first(m.cfg.Voters, 1, nil)
	return s, true, writeSnapshot(files, dir, s)
}

// makeDir makes the directory of the log, durably. Also what was there already may be known to the page cache only, if the process before was killed
// between making a name and syncing it; everything from now on relies on these names.
func makeDir(files env.FS, dir string) error {
	if err := files.Mkdir(dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return errors.Join(files.SyncDir("."), files.SyncDir(dir))
}

// first is the snapshot by which a group is founded.
func first(voters []uint64, index uint64, state []byte) *raftpb.Snapshot {
	return &raftpb.Snapshot{Data: state, Metadata: &raftpb.SnapshotMetadata{Index: &index, Term: proto.Uint64(1), ConfState: &raftpb.ConfState{Voters: voters}}}
}

// Found founds the group of one voter in dir, where there is none yet, with a state as of an index from 1 on. Open then finds both. Blocks.
func Found(files env.FS, dir string, voter, index uint64, state []byte) error {
	if err := makeDir(files, dir); err != nil {
		return err
	}
	return writeSnapshot(files, dir, first([]uint64{voter}, index, state))
}

// load reads the entries behind the snapshot, whose last is of the term given, into memory. A log that ends before the snapshot begins anew
// behind it; one that begins later has a gap, which is damage. Terms never fall along a log: entries of an earlier one are what a snapshot
// of the leader was about to replace when the node died.
func (m *Member) load(first int64, term uint64) error {
	if first == 1 && m.log.EndOffset() > first {
		return errNoSnapshot
	}
	if m.log.EndOffset() < first || m.log.StartOffset() == m.log.EndOffset() {
		if m.log.EndOffset() == first {
			return nil
		}
		return m.log.Restart(first, nil)
	}
	if m.log.StartOffset() > first {
		return fmt.Errorf("%w: the log begins at %d, the snapshot ends at %d", storage.ErrCorrupt, m.log.StartOffset(), first-1)
	}
	decoder := &record.Decoder{}
	var entries []*raftpb.Entry
	err := m.log.View().EachBatch(first, m.log.EndOffset(), nil, func(b record.Batch) error {
		return decodeEntries(b, decoder, func(e *raftpb.Entry) {
			if e.GetIndex() >= uint64(first) {
				entries = append(entries, e)
			}
		})
	})
	if err != nil {
		return err
	}
	for i, e := range entries { // no checksum covers the offset of a batch, and other logs may have gaps
		if want := uint64(first) + uint64(i); e.GetIndex() != want {
			return fmt.Errorf("%w: found log entry %d, expected %d", storage.ErrCorrupt, e.GetIndex(), want)
		}
	}
	if len(entries) > 0 && entries[0].GetTerm() < term {
		return m.log.Restart(first, nil)
	}
	m.noteChanges(entries)
	m.catchUp(entries)
	return m.memory.Append(entries)
}

// writeQuorumState makes term and vote durable. Blocks.
func writeQuorumState(files env.FS, dir string, s quorumState) error {
	s.CRC = s.checksum()
	raw, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return storage.ReplaceFile(files, dir, quorumStateName, append(raw, '\n'))
}

// readQuorumState reads them; zero if the member never voted. The file is replaced as a whole, so what cannot be read is damage, and a
// member that forgot its vote could vote twice.
func readQuorumState(files env.FS, dir string) (s quorumState, err error) {
	raw, err := storage.ReadFile(files, dir+"/"+quorumStateName)
	if errors.Is(err, fs.ErrNotExist) {
		return quorumState{}, nil
	}
	if err != nil {
		return s, err
	}
	if err := json.Unmarshal(raw, &s); err != nil {
		return s, fmt.Errorf("%w: %s: %w", storage.ErrCorrupt, quorumStateName, err)
	}
	if s.CRC != 0 && s.CRC != s.checksum() {
		return s, fmt.Errorf("%w: %s: wrong checksum", storage.ErrCorrupt, quorumStateName)
	}
	return s, nil
}
