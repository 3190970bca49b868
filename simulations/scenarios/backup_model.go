package scenarios

import (
	"bytes"
	"fmt"
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// never is the time of something that has not happened. All times of the model are those of the world.
const never time.Duration = math.MaxInt64

// backupModel is what the clients have done.
type backupModel struct {
	modelled []*modelTopic
	writes   []*write // by serial, from 1
	// lossy is the topic with durability=os or unclean elections, or nil.
	lossy *modelTopic
	// secret is a topic that is encrypted, and that a restore writes again with new offsets. It may be nil.
	secret *modelTopic
}

type modelTopic struct {
	name      string
	logs      []*modelLog
	compacted bool
	// deleteRetention is how long its tombstones stay.
	deleteRetention time.Duration
	// created and deleted are the times of the responses, and deleting that of the first request.
	created, deleting, deleted time.Duration
}

// modelLog is a partition.
type modelLog struct {
	topic  *modelTopic
	key    protocol.TopicPartition
	writes []*write
	// group is the only one that reads it, and commits are its offsets in the order of their requests.
	group   string
	commits []*write
	trims   []trim

	// These are kept for the lossy topic. epochs has the leader epoch of each committed offset.
	epochs []int32
	leader protocol.LeaderEpoch
	losses []trim
}

// trim is a DeleteRecords request for the offsets below one, or a loss of those from it on.
type trim struct {
	offset      int64
	sent, acked time.Duration
}

// write is a record, or a commit of a group's offset.
type write struct {
	serial      int
	log         *modelLog
	key         string
	tombstone   bool
	sent, acked time.Duration
	// offset is where a record is, or -1 while that is unknown. For a commit, it is the committed one.
	offset int64
	txn    *modelTxn // nil outside transactions
	// consumed are the records that a commit's client has read since its last one.
	consumed []*write
}

type modelTxn struct {
	records []*write
	commit  *write // of an offset; may be nil
	// previous is the producer's last transaction whose commit was acknowledged, or nil.
	previous *modelTxn
	// committing is the time of the request to commit, and committed that of its acknowledgement.
	committing, committed time.Duration
}

func (w *write) String() string {
	return fmt.Sprintf("write %d (key %q, offset %d of %v, sent at %v)", w.serial, w.key, w.offset, w.log, w.sent)
}

func (l *modelLog) String() string { return fmt.Sprintf("%s-%d", l.topic.name, l.key.Partition) }

func (w *write) value() []byte {
	if w.tombstone {
		return nil
	}
	return bytes.Repeat([]byte{byte(w.serial)}, 1+w.serial*37%90)
}

// durable returns when the client has learned that the write counts.
func (w *write) durable() time.Duration {
	if w.txn != nil {
		return w.txn.committed
	}
	return w.acked
}

func (m *backupModel) write(serial int) *write {
	if serial < 1 || serial > len(m.writes) {
		return nil
	}
	return m.writes[serial-1]
}

func (b *backupRun) newWrite(l *modelLog, txn *modelTxn) *write {
	w := &write{serial: len(b.writes) + 1, log: l, txn: txn, offset: -1, sent: b.world.Now(), acked: never}
	b.writes = append(b.writes, w)
	return w
}

// lost reports whether a loss up to some time can have taken a write from an offset.
func (w *write) lost(offset int64, until time.Duration) bool {
	for _, loss := range w.log.losses {
		if w.sent <= loss.sent && loss.sent <= until && offset >= loss.offset {
			return true
		}
	}
	return false
}

// noteLosses compares a leader of the lossy topic with what has been committed. Only the offsets from the first
// difference on are excused, and only for the writes so far.
func (b *backupRun) noteLosses(l *life) {
	if b.lossy == nil || b.restore != nil {
		return
	}
	log := b.lossy.logs[0]
	for _, h := range l.changed {
		v := h.View()
		if h.Partition != log.key || v.Err != protocol.None || !v.Leader {
			continue
		}
		if v.LogStartOffset > 0 { // a power loss has taken the first segments, and left later ones
			log.trims = append(log.trims, trim{v.LogStartOffset, b.world.Now(), never})
		}
		same := min(v.LogStartOffset, int64(len(log.epochs)))
		epochs, current := v.Log.Epochs(), v.LeaderEpoch >= log.leader
		for same < min(int64(len(log.epochs)), v.LogEndOffset) && epochs.At(same) == log.epochs[same] {
			same++
		}
		if current && same < int64(len(log.epochs)) || !current && same < v.HighWatermark {
			b.count("losses of committed records")
			b.world.Trace.Printf("%v loses the offsets from %d", log, same)
			log.losses = append(log.losses, trim{offset: same, sent: b.world.Now()})
		}
		if current {
			for log.leader, log.epochs = v.LeaderEpoch, log.epochs[:same]; same < v.HighWatermark; same++ {
				log.epochs = append(log.epochs, epochs.At(same))
			}
		}
	}
}
