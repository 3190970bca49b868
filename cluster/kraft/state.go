package kraft

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// State is what records of a metadata log come to. Its zero value is no log's: New makes one.
type State struct {
	Features map[string]int16
	Brokers  map[protocol.NodeID]bool // that are registered
	// Registrations has an entry for each of Brokers.
	Registrations map[protocol.NodeID]Registration
	// End is where the replayed log ends. Its reader sets it.
	End Position
	// Voters are the controllers, as far as the log names them.
	Voters []protocol.NodeID
	Topics map[protocol.TopicID]*Topic
	// Tokens are the delegation tokens, by their ids.
	Tokens map[string]protocol.DelegationToken
	// Migrating says that the cluster is on its way from ZooKeeper, which has part of the truth.
	Migrating bool
	// Migrated says that it has come that way to its end.
	Migrated bool
	// Unknown counts records of types or versions that this package does not know, by what they are.
	Unknown map[string]int

	configs        map[resource]map[string]string
	users          map[login]protocol.ScramChange
	acls           map[[16]byte]protocol.ACL
	quotas         map[string]*quota
	nextProducerID protocol.ProducerID

	pending [][]byte // of the transaction that is open; nil if there is none
	history [][]byte // see History
}

// Position is the end of a metadata log: its last leader epoch, and the next offset.
type Position struct {
	Epoch  int32
	Offset int64
}

// Compare orders metadata logs as Raft's election does: the greatest of a majority has every committed record.
func (p Position) Compare(other Position) int {
	return cmp.Or(cmp.Compare(p.Epoch, other.Epoch), cmp.Compare(p.Offset, other.Offset))
}

// Registration is what a broker registered with at its last start.
type Registration struct {
	BrokerEpoch int64 // the offset of the registration in the metadata log
	Rack        string
	Listeners   []protocol.Listener // as advertised
}

// Topic is one of Kafka's.
type Topic struct {
	Name string
	ID   protocol.TopicID
	// Partitions by number. They are 0, 1 and so on unless something is wrong, which MoveCluster finds.
	Partitions map[int32]*Partition
}

// Partition is one of Kafka's partitions.
type Partition struct {
	Replicas []protocol.NodeID
	// Complete are the replicas that have everything committed: those in sync, and those that may be elected all the same (KIP-966).
	Complete       []protocol.NodeID
	LeaderEpoch    int32
	PartitionEpoch int32

	leader                     protocol.NodeID
	isr, elr, adding, removing []protocol.NodeID
}

type resource struct {
	kind protocol.ResourceType
	name string
}

type login struct {
	mechanism protocol.ScramMechanism
	user      string
}

// quota is what an entity may use, by key.
type quota struct {
	of     []protocol.QuotaPart
	values map[string]float64
}

// New is the state before the first record.
func New() *State {
	return &State{
		Features: map[string]int16{}, Brokers: map[protocol.NodeID]bool{}, Topics: map[protocol.TopicID]*Topic{}, Tokens: map[string]protocol.DelegationToken{}, Unknown: map[string]int{},
		configs: map[resource]map[string]string{}, users: map[login]protocol.ScramChange{}, acls: map[[16]byte]protocol.ACL{}, quotas: map[string]*quota{},
		Registrations: map[protocol.NodeID]Registration{},
	}
}

// Replay folds the records of a batch whose offsets are from or later; who votes it takes from earlier ones, too. The state keeps nothing of the batch. An error
// leaves it half done.
func (s *State) Replay(b record.Batch, from int64, d *record.Decoder) error {
	return b.Each(d, func(r record.Record) (err error) {
		switch {
		case b.IsControl():
			err = s.control(r.Key, r.Value)
		case r.Offset >= from:
			if kind, _, _, _ := open(r.Value); kind != noOp {
				s.history = append(s.history, slices.Clone(r.Value))
			}
			err = s.record(r.Value)
		}
		if err != nil {
			return fmt.Errorf("the record at offset %d of the metadata: %w", r.Offset, err)
		}
		return nil
	})
}

// History returns the replayed records, secrets included. The caller must not change them.
func (s *State) History() [][]byte { return s.history }

// FromHistory rebuilds a state from the result of History, except for Voters and End.
func FromHistory(records [][]byte) (*State, error) {
	s := New()
	for i, value := range records {
		if err := s.record(value); err != nil {
			return nil, fmt.Errorf("metadata record %d: %w", i, err)
		}
	}
	s.history = records
	return s, nil
}

// record folds one, or keeps it until its transaction ends.
func (s *State) record(value []byte) error {
	kind, version, fields, err := open(value)
	if err != nil {
		return err
	}
	switch {
	case kind == beginTransaction:
		s.pending = [][]byte{}
		return nil
	case kind == abortTransaction:
		s.pending = nil
		return nil
	case kind == endTransaction:
		together := s.pending
		s.pending = nil
		for _, value := range together {
			if err := s.record(value); err != nil {
				return err
			}
		}
		return nil
	case s.pending != nil:
		s.pending = append(s.pending, append([]byte(nil), value...))
		return nil
	}
	l, known := layouts[kind]
	if !known {
		s.Unknown[fmt.Sprintf("record type %d", kind)]++
		return nil
	}
	if version > l.newest {
		s.Unknown[fmt.Sprintf("%s of version %d", l.name, version)]++
		return nil
	}
	if l.fold == nil {
		return nil
	}
	if err = l.fold(s, fields, version); err == nil && !l.tagged {
		tags(fields, nil)
	}
	if err == nil && !fields.Ok() {
		err = errShort
	}
	if err != nil {
		return fmt.Errorf("%s: %w", l.name, err)
	}
	return nil
}

// Credentials returns the SCRAM credentials, sorted by user and mechanism.
func (s *State) Credentials() []protocol.ScramChange {
	return slices.SortedFunc(maps.Values(s.users), func(a, b protocol.ScramChange) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Mechanism, b.Mechanism))
	})
}
