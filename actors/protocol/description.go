package protocol

import "github.com/troupe-broker/troupe/actors"

// What the application of a streams group does, for people (KIP-1331). Nothing is decided by it.

// Description is every step of a topology. It is never changed, so whoever gets it may keep it.
type Description struct {
	Parts   []DescribedPart
	Globals []GlobalStore
}

// DescribedPart is the steps of a Subtopology, in no order.
type DescribedPart struct {
	ID    string
	Steps []DescribedStep
}

// GlobalStore is one that every instance has all of: Source reads a topic, and Processor fills the store with it.
type GlobalStore struct{ Source, Processor DescribedStep }

// DescribedStep is what Kafka calls a node of a topology.
type DescribedStep struct {
	Name    string
	Kind    StepKind
	Sources []string // topics that a source reads
	Sink    string   // the topic that a sink writes; empty if each record says where it goes
	Stores  []string // of a processor
	Next    []string // the steps that get its records, by name
}

// StepKind says what a step is. Source: StreamsGroupTopologyDescriptionUpdateRequest, NodeType.
type StepKind int8

// The kinds there are.
const (
	SourceStep    StepKind = 1
	ProcessorStep StepKind = 2
	SinkStep      StepKind = 3
)

// Steps are all there are, those of global stores too.
func (d *Description) Steps() (out []*DescribedStep) {
	for _, p := range d.Parts {
		for i := range p.Steps {
			out = append(out, &p.Steps[i])
		}
	}
	for i := range d.Globals {
		out = append(out, &d.Globals[i].Source, &d.Globals[i].Processor)
	}
	return out
}

// UpdateDescription is how a member of a streams group says what it does, when a heartbeat's answer has asked for that.
type UpdateDescription struct {
	Head
	GroupID       string
	MemberID      string
	TopologyEpoch int32
	Description   Description
}

// Failed is the answer with code.
func (m *UpdateDescription) Failed(code Code) any {
	return &DescriptionUpdated{Answer: Answer{m.ID}, Fault: Fault{Code: code}}
}

// Refused answers for a coordinator that cannot.
func (m *UpdateDescription) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.Failed(coordinatorCode(why))
}

// DescriptionUpdated answers UpdateDescription.
type DescriptionUpdated struct {
	Answer
	Fault
}
