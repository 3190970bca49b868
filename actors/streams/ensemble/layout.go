package ensemble

import (
	"errors"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
)

var errPatterns = errors.New("package ensemble does not support streams.FromPattern: name the topics with " +
	"streams.From, or run the application with package instance")

// refusal is the fault of an instance that must not run the application as it is.
func refusal(err error) protocol.Fault {
	return protocol.Fault{Code: protocol.StreamsInvalidTopology, Reason: err.Error()}
}

// checkLayout reports whether the application can run on the topics as they are now. Missing inputs, and joined inputs
// with different partition counts, are waited for, because topics are created and grown one by one. Other errors of
// streams.Topology.Layout end the instance.
func (m *member) checkLayout(ctx *actors.Context) bool {
	counts := map[string]int32{}
	for _, name := range inputsOf(m.topology) {
		topic, _ := m.Routes.Topic(name)
		counts[name] = topic.Partitions
	}
	if maps.Equal(counts, m.counts) {
		return m.layout != nil
	}
	m.counts, m.layout = counts, nil
	layout, err := layoutOf(m.topology, func(topic string) int32 { return counts[topic] })
	switch {
	case err == nil:
		m.layout = layout
	case slices.Contains(slices.Collect(maps.Values(counts)), 0) || joinsUnevenly(m.topology, counts):
		m.trouble(ctx, err.Error())
	default:
		m.end(ctx, refusal(err))
	}
	return err == nil
}

// inputsOf returns the topics that an application reads, except for its repartition topics.
func inputsOf(t *streams.Topology) []string {
	topics := slices.Clone(t.Globals)
	for _, p := range t.Parts {
		topics = append(topics, externalOf(p, p.Sources)...)
	}
	return topics
}

func externalOf(p *streams.Part, sources []string) []string {
	internal := func(topic string) bool { return slices.Contains(p.Internal, topic) }
	return slices.DeleteFunc(slices.Clone(sources), internal)
}

// layoutOf is streams.Topology.Layout for inputs with the given counts. Output topics are taken to exist: a task waits
// for one only when it has a record for it.
func layoutOf(t *streams.Topology, count func(input string) int32) (map[string]int32, error) {
	existing := map[string]int32{}
	for _, p := range t.Parts {
		for _, topic := range p.Sinks {
			existing[topic] = 1
		}
	}
	for _, topic := range inputsOf(t) {
		existing[topic] = count(topic)
	}
	return t.Layout(existing)
}

func joinsUnevenly(t *streams.Topology, counts map[string]int32) bool {
	for _, p := range t.Parts {
		for _, set := range p.Copartitioned() {
			joined := externalOf(p, set)
			if slices.ContainsFunc(joined, func(topic string) bool { return counts[topic] != counts[joined[0]] }) {
				return true
			}
		}
	}
	return false
}
