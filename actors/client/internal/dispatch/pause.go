package dispatch

// Partition names a partition.
type Partition struct {
	Topic     string
	Partition int32
}

// pauses says which partitions are paused, whether or not they are assigned.
type pauses struct {
	all        bool
	exceptions map[Partition]bool
}

func (p *pauses) has(of *partition) bool {
	return p.all != p.exceptions[Partition{of.topic, of.id.Partition}]
}

// SetPaused pauses or resumes partitions, or all if none is named.
func (m *Machine) SetPaused(paused bool, partitions []Partition) {
	if len(partitions) == 0 {
		m.paused = pauses{all: paused}
	} else if m.paused.exceptions == nil {
		m.paused.exceptions = map[Partition]bool{}
	}
	for _, p := range partitions {
		m.paused.exceptions[p] = paused != m.paused.all
	}
	for _, s := range m.sources {
		m.touch(s)
		for j := s.first; j != nil; j = j.next {
			m.wake(j.chain)
		}
	}
}

// Accepting reports whether more records of a share group would be delivered.
func (m *Machine) Accepting() bool { return !m.paused.all && !m.draining && !m.Standby() }
