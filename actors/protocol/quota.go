package protocol

import (
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors"
)

// QuotaKey is what a quota bounds.
type QuotaKey int8

// The keys. Each node counts for itself, but for changes of the metadata, which the controller counts.
const (
	QuotaProduce     QuotaKey = iota // bytes/s of Produce requests
	QuotaFetch                       // bytes/s of records fetched
	QuotaRequests                    // percent of one processor's time
	QuotaMutations                   // partitions/s created and deleted (KIP-599)
	QuotaConnections                 // connections/s of an address (KIP-612)
	QuotaKeys                        // how many there are
)

var quotaKeys = [QuotaKeys]string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate"}

// String is Kafka's name of the key; the number of one that this release does not know.
func (k QuotaKey) String() string {
	if k < 0 || k >= QuotaKeys {
		return strconv.Itoa(int(k))
	}
	return quotaKeys[k]
}

// QuotaKeyOf finds a key by Kafka's name.
func QuotaKeyOf(name string) (QuotaKey, bool) {
	i := slices.Index(quotaKeys[:], name)
	return QuotaKey(i), i >= 0
}

// QuotaEntity is whom a quota is about: users, clients by their client.id, both, or addresses.
type QuotaEntity struct{ User, ClientID, Address QuotaName }

// QuotaName is one part of a QuotaEntity. The zero value: the quota does not ask for it.
type QuotaName struct {
	Scope QuotaScope
	Name  string // with QuotaNamed
}

// QuotaScope says whom a QuotaName stands for.
type QuotaScope int8

// The scopes.
const (
	QuotaDefault QuotaScope = 1 // each that has no quota by name
	QuotaNamed   QuotaScope = 2 // the one of that name
)

// AlterQuotas asks the controller to set and to remove quotas, each entity by itself (KIP-546).
type AlterQuotas struct {
	Head
	Entries      []QuotaEntry
	ValidateOnly bool
	By           Requester
}

// QuotaEntry changes quotas of one entity.
type QuotaEntry struct {
	Parts   []QuotaPart // of the entity, as the client named them
	Changes []QuotaChange
}

// QuotaPart is one part of an entity: a name of a type, or with Default what holds for others of that type.
type QuotaPart struct {
	Type, Name string
	Default    bool
}

// QuotaChange sets the quota for a key, or with Remove takes it away.
type QuotaChange struct {
	Key    string
	Value  float64
	Remove bool
}

// Refused implements actors.Refusable.
func (m *AlterQuotas) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *AlterQuotas) FailedWith(f Fault) (actors.PID, any) {
	out := &QuotasAltered{Answer: Answer{m.ID}}
	for range m.Entries {
		out.Faults = append(out.Faults, f)
	}
	return m.ReplyTo, out
}

// QuotasAltered answers AlterQuotas, in its order.
type QuotasAltered struct {
	Answer
	Faults []Fault
}

// Misdirected implements ControllerAnswer.
func (m *QuotasAltered) Misdirected() bool {
	return len(m.Faults) > 0 && m.Faults[0].Code == NotController
}
