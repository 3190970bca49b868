package tasks

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// plan is what a topology comes to with the topics that there are.
type plan struct {
	// trouble says why there are no tasks yet; nil if there are.
	trouble *protocol.StreamsStatus
	missing []protocol.NewTopic // internal topics, if nothing else is wrong
	// partitions of all topics of the topology, also of those that are missing but can be made.
	partitions map[string]int32
	hash       int64 // of the topics that there are
}

// newPlan finds out how many partitions the internal topics of a topology need. Source: InternalTopicManager.configureTopics, RepartitionTopics,
// CopartitionedTopicsEnforcer, ChangelogTopics.
func newPlan(t *protocol.Topology, img *image.Image) *plan {
	p := &plan{partitions: map[string]int32{}, hash: hashTopics(t, img)}
	for _, find := range []func(*protocol.Topology, *image.Image) *protocol.StreamsStatus{p.sources, p.repartitions, p.copartitions, p.changelogs, p.size, p.internals} {
		if p.trouble = find(t, img); p.trouble != nil {
			break
		}
	}
	return p
}

func trouble(code protocol.StreamsStatusCode, format string, args ...any) *protocol.StreamsStatus {
	return &protocol.StreamsStatus{Code: code, Detail: fmt.Sprintf(format, args...)}
}

// sources looks at the topics that others make.
func (p *plan) sources(t *protocol.Topology, img *image.Image) *protocol.StreamsStatus {
	var missing []string
	own := map[string]bool{}
	for i := range t.Subtopologies {
		for _, r := range t.Subtopologies[i].Repartitions {
			own[r.Name] = true
		}
	}
	for i := range t.Subtopologies {
		for _, name := range t.Subtopologies[i].Sources {
			if topic, ok := img.Topic(name); ok {
				p.partitions[name] = topic.NumPartitions()
			} else if !own[name] {
				missing = append(missing, name)
			}
		}
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		return trouble(protocol.MissingSourceTopics, "Source topics do not exist: %s. Create them.", strings.Join(slices.Compact(missing), ", "))
	}
	return nil
}

// reads is how many partitions a subtopology has to read at most, as far as that is known.
func (p *plan) reads(s *protocol.Subtopology) (most int32) {
	for _, name := range s.Sources {
		most = max(most, p.partitions[name])
	}
	for i := range s.Repartitions {
		most = max(most, p.partitions[s.Repartitions[i].Name])
	}
	return most
}

// repartitions gives each repartition topic the partitions that the application asks for, or else as many as who writes it reads. One may be made of others.
func (p *plan) repartitions(t *protocol.Topology, _ *image.Image) *protocol.StreamsStatus {
	var open []string
	for i := range t.Subtopologies {
		for _, r := range t.Subtopologies[i].Repartitions {
			if r.Partitions > 0 {
				p.partitions[r.Name] = r.Partitions
			} else {
				open = append(open, r.Name)
				delete(p.partitions, r.Name)
			}
		}
	}
	writes := map[string][]int{} // which subtopologies write a topic
	reads := map[string][]int{}  // and which read it
	most := make([]int32, len(t.Subtopologies))
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		most[i] = p.reads(s)
		for _, name := range s.Sinks {
			writes[name] = append(writes[name], i)
		}
		for _, name := range s.Sources {
			reads[name] = append(reads[name], i)
		}
		for _, r := range s.Repartitions {
			reads[r.Name] = append(reads[r.Name], i)
		}
	}
	for len(open) > 0 {
		before := len(open)
		open = slices.DeleteFunc(open, func(name string) bool {
			n := int32(0)
			for _, i := range writes[name] {
				n = max(n, most[i])
			}
			if n == 0 {
				return false
			}
			p.partitions[name] = n
			for _, i := range reads[name] {
				most[i] = max(most[i], n)
			}
			return true
		})
		if len(open) == before {
			return trouble(protocol.IncorrectlyPartitioned, "Cannot determine the partition count of these repartition topics: %s.", strings.Join(open, ", "))
		}
	}
	return nil
}

// copartitions gives topics that are read together the same number of partitions, as far as these are ours to decide.
func (p *plan) copartitions(t *protocol.Topology, _ *image.Image) *protocol.StreamsStatus {
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		for _, together := range s.Copartitioned {
			var free []string
			fixed := map[string]int32{}
			most := int32(0)
			for _, at := range together.Sources {
				fixed[s.Sources[at]] = p.partitions[s.Sources[at]]
			}
			for _, at := range together.Repartitions {
				if r := &s.Repartitions[at]; r.Partitions > 0 {
					fixed[r.Name] = r.Partitions
				} else {
					free = append(free, r.Name)
					most = max(most, p.partitions[r.Name])
				}
			}
			names := slices.Sorted(maps.Keys(fixed))
			for _, name := range names {
				if most = fixed[names[0]]; fixed[name] != most {
					return trouble(protocol.IncorrectlyPartitioned, "Joined topics must have the same partition count: %s has %d, %s has %d.", names[0], most, name, fixed[name])
				}
			}
			if mutation.Is(mutation.JoinedApart) {
				continue
			}
			for _, name := range free {
				p.partitions[name] = most
			}
		}
	}
	return nil
}

// changelogs gives the topics of stores a partition for each task.
func (p *plan) changelogs(t *protocol.Topology, _ *image.Image) *protocol.StreamsStatus {
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		for _, log := range s.Changelogs {
			if !slices.Contains(s.Sources, log.Name) { // else the store is of that very topic
				p.partitions[log.Name] = p.reads(s)
			}
		}
	}
	return nil
}

// tasksMax bounds the tasks of a topology, which are its subtopologies times their partitions: a small request could make millions. Kafka has no such bound.
const tasksMax = 100_000

// size counts the tasks.
func (p *plan) size(t *protocol.Topology, _ *image.Image) *protocol.StreamsStatus {
	n := int64(0)
	for i := range t.Subtopologies {
		n += int64(p.reads(&t.Subtopologies[i]))
	}
	if n > tasksMax {
		return trouble(protocol.IncorrectlyPartitioned, "With these partitions the topology has %d tasks; the maximum is %d.", n, tasksMax)
	}
	return nil
}

// internals compares the internal topics with what there is.
func (p *plan) internals(t *protocol.Topology, img *image.Image) *protocol.StreamsStatus {
	var names []string
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		for _, own := range slices.Concat(s.Repartitions, s.Changelogs) {
			topic, ok := img.Topic(own.Name)
			switch needs := p.partitions[own.Name]; {
			case ok && topic.NumPartitions() != needs:
				p.missing = nil
				return trouble(protocol.IncorrectlyPartitioned, "Internal topic %s has %d partitions and needs %d. Reset the application.", own.Name, topic.NumPartitions(), needs)
			case !ok && !slices.Contains(names, own.Name):
				names = append(names, own.Name)
				factor := own.ReplicationFactor
				if factor == 0 {
					factor = -1
				}
				p.missing = append(p.missing, protocol.NewTopic{Name: own.Name, Partitions: needs, ReplicationFactor: factor, Configs: own.Configs})
			}
		}
	}
	if len(names) > 0 {
		return trouble(protocol.MissingInternalTopics, "Internal topics are missing and will be created: %s.", strings.Join(names, ", "))
	}
	return nil
}

// tasks lists them by partition and then by subtopology, so that who has some next to each other has of every subtopology.
func (p *plan) tasks(t *protocol.Topology) (out []task, stateful map[string]bool) {
	stateful = map[string]bool{}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		stateful[s.ID] = len(s.Changelogs) > 0
		for n := range p.reads(s) {
			out = append(out, task{s.ID, n})
		}
	}
	slices.SortFunc(out, func(a, b task) int {
		if a.partition != b.partition {
			return int(a.partition - b.partition)
		}
		return strings.Compare(a.subtopology, b.subtopology)
	})
	return out, stateful
}

// topicsOf lists the topics that a topology reads or keeps its stores in, in order, each once.
func topicsOf(t *protocol.Topology) (out []string) {
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		out = append(out, s.Sources...)
		for _, own := range slices.Concat(s.Repartitions, s.Changelogs) {
			out = append(out, own.Name)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// hashTopics is a number that changes when a topic appears, vanishes, is created anew or grows. Kafka's is another hash of the same facts, so a log of Kafka
// costs one rebalance when it is adopted.
func hashTopics(t *protocol.Topology, img *image.Image) int64 {
	var b []byte
	for _, name := range topicsOf(t) {
		if topic, ok := img.Topic(name); ok {
			b = append(append(b, name...), topic.ID[:]...)
			b = binary.BigEndian.AppendUint32(b, uint32(topic.NumPartitions()))
		}
	}
	return int64(xxhash.Sum64(b))
}
