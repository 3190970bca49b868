package differential_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/streams"
)

// generator makes a scenario. It avoids only topologies that Kafka Streams refuses to build or to assign.
type generator struct {
	*rand.Rand
	scenario
	shapes  []shape // by step ID
	topics  copartitioning
	windows args // of the last windowed aggregation
}

// shape is what the generator has to know about the result of a step.
type shape struct {
	kind      kind
	rekeyed   bool  // a stream that is repartitioned before a stateful step
	versioned bool  // a table
	origins   []int // the topics that its records were last read from
	windows   args  // of a windowed table
}

type kind int

const (
	stream kind = iota
	table
	windowedTable
)

func generate(seed uint64) scenario {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	g.plain, g.partitions = g.chance(35), 1+g.IntN(3)
	for n := 2 + g.IntN(7); n > 0; {
		steps, topics := len(g.steps), g.topics.clone()
		if g.grow() {
			n--
		} else {
			g.steps, g.shapes, g.topics = g.steps[:steps], g.shapes[:steps], topics
		}
	}
	g.fill()
	return g.scenario
}

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

func oneOf[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

// flag sets one of the flags; the empty string stands for none.
func (g *generator) flag(a args, flags ...string) args {
	if flag := oneOf(g, flags...); flag != "" {
		a[flag] = 1
	}
	return a
}

func (g *generator) add(operator string, a args, result shape, parents ...int) int {
	s := step{id: len(g.steps), operator: operator, parents: parents, args: args{"salt": g.IntN(1000)}}
	maps.Copy(s.args, a)
	if result.kind == windowedTable {
		s.args["windowed"] = 1
	}
	g.steps, g.shapes = append(g.steps, s), append(g.shapes, result)
	return s.id
}

// pick returns a step with one of the kinds of result. It prefers the last one, to make the topology deep.
func (g *generator) pick(kinds ...kind) int {
	if last := len(g.shapes) - 1; last >= 0 && g.chance(85) {
		if slices.Contains(kinds, g.shapes[last].kind) {
			return last
		}
		if g.shapes[last].kind != stream && kinds[0] == stream {
			return g.toStream(last)
		}
	}
	return g.any(kinds...)
}

// any returns an earlier step with one of the kinds of result, or a new source.
func (g *generator) any(kinds ...kind) int {
	var candidates []int
	for id, s := range g.shapes {
		if slices.Contains(kinds, s.kind) {
			candidates = append(candidates, id)
		}
	}
	if len(candidates) > 0 && g.chance(60) {
		return oneOf(g, candidates...)
	}
	a := g.flag(args{"partitions": g.partitions}, "", "", "", "extractor")
	if g.chance(15) {
		a["partitions"] = 1 + g.IntN(4)
	}
	result := shape{kind: kinds[0], origins: g.topics.add(a["partitions"])}
	if result.kind == stream {
		return g.add("stream", a, result)
	}
	result.versioned = g.history(a)
	return g.add("table", a, result)
}

func (g *generator) history(a args) (versioned bool) {
	if versioned = g.chance(14); versioned {
		a["history"] = oneOf(g, 0, 5, 12, 100)
	}
	return versioned
}

// grow adds a step, and what it needs. It returns false if the step is not valid.
func (g *generator) grow() bool {
	return oneOf(g, g.stateless, g.stateless, g.stateless, g.reshape, g.reshape, g.derive, g.aggregate, g.aggregate,
		g.aggregate, g.cogroup, g.groupTable, g.suppress, g.suppress, g.joinStreams, g.joinTable, g.joinTables,
		g.joinForeign)()
}

// fill adds the input: few keys, about a tenth of nulls, a quarter out of order, and some jumps in time.
func (g *generator) fill() {
	sources := slices.DeleteFunc(slices.Clone(g.steps), func(s step) bool { return len(s.parents) > 0 })
	now, restarts := oneOf(g, 0, 100), oneOf(g, 0, 4)
	g.otherPartitioner = g.chance(8)
	keys := []string{"a", "b", "c", "d", ""}[:2+g.IntN(4)]
	for range 20 + 10*min(len(sources), 4) {
		now += g.IntN(3)
		if g.chance(4) {
			now += g.IntN(40)
		}
		source := oneOf(g, sources...)
		partitions := source.args["partitions"]
		in := input{restart: g.chance(restarts), source: source.id, partition: g.IntN(partitions)}
		in.timestamp = int64(now)
		if g.chance(25) {
			in.timestamp = int64(max(0, now-g.IntN(20)))
		}
		if key := oneOf(g, keys...); g.chance(92) {
			in.key, in.partition = &key, hash(key)%partitions
			if !g.otherPartitioner {
				in.partition = int(streams.Murmur2([]byte(key), int32(partitions)))
			}
		}
		if value := strconv.Itoa(g.IntN(30)); g.chance(88) {
			in.value = &value
			if value == "0" {
				value = ""
			}
		}
		g.inputs = append(g.inputs, in)
	}
}

// copartitioning has an entry for each input and repartition topic.
type copartitioning struct {
	groups []int // topics that must have the same number of partitions have the same group
	counts []int // 0 where Kafka Streams chooses
}

func (c *copartitioning) clone() copartitioning {
	return copartitioning{slices.Clone(c.groups), slices.Clone(c.counts)}
}

func (c *copartitioning) add(partitions int) []int {
	c.groups, c.counts = append(c.groups, len(c.groups)), append(c.counts, partitions)
	return []int{len(c.groups) - 1}
}

// join puts topics into one group, and reports whether their partition counts allow that.
func (c *copartitioning) join(topics []int) bool {
	count, before := 0, slices.Clone(c.groups)
	for i, group := range before {
		if !slices.ContainsFunc(topics, func(topic int) bool { return before[topic] == group }) {
			continue
		}
		if count != 0 && c.counts[i] != 0 && c.counts[i] != count {
			return false
		}
		c.groups[i], count = before[topics[0]], max(count, c.counts[i])
	}
	return true
}
