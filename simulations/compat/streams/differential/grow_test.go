package differential_test

import (
	"maps"
	"slices"
)

// The methods in this file add one kind of step each. They return false if Kafka Streams would refuse it.

func (g *generator) stateless() bool {
	from := g.pick(stream)
	result := g.shapes[from]
	switch operator := oneOf(g, "filter", "map-values", "flat-map-values", "process-values", "map", "flat-map",
		"select-key", "branch"); operator {
	case "branch":
		a := args{"split": len(g.steps), "salt": g.IntN(1000)}
		for range 3 {
			g.add(operator, a, result, from)
		}
	case "map", "flat-map", "select-key":
		result.rekeyed = true
		fallthrough
	default:
		g.add(operator, nil, result, from)
	}
	return true
}

func (g *generator) reshape() bool {
	from, a := g.pick(stream), args{}
	switch oneOf(g, "merge", "repartition", "to-table") {
	case "merge":
		other := g.any(stream)
		x, y := g.shapes[from], g.shapes[other]
		result := shape{rekeyed: x.rekeyed || y.rekeyed, origins: slices.Concat(x.origins, y.origins)}
		g.add("merge", a, result, from, other)
	case "repartition":
		if g.chance(50) {
			a["partitions"] = 1 + g.IntN(4)
		}
		g.add("repartition", a, shape{origins: g.topics.add(a["partitions"])}, from)
	default:
		g.add("to-table", a, shape{kind: table, versioned: g.history(a), origins: g.origins(from, false)}, from)
	}
	return true
}

// origins are the topics that a stateful step reads, after the repartitioning that it may need.
func (g *generator) origins(from int, rekeys bool) []int {
	if rekeys || g.shapes[from].rekeyed {
		return g.topics.add(0)
	}
	return g.shapes[from].origins
}

func (g *generator) toStream(from int) int {
	result := shape{origins: g.shapes[from].origins, rekeyed: g.shapes[from].kind == windowedTable}
	if result.rekeyed {
		return g.add("unwindow", g.flag(args{}, "", "bare", "bare"), result, from)
	}
	return g.add("to-stream", nil, result, from)
}

func (g *generator) derive() bool {
	from := g.pick(table, windowedTable)
	g.add(oneOf(g, "filter-table", "map-table"), nil, g.shapes[from], from)
	return true
}

// grouping returns the arguments and the shape of an aggregation, without its origins.
func (g *generator) grouping() (args, shape) {
	a := g.flag(args{}, "", "", "by")
	if g.chance(35) {
		return a, shape{kind: table, versioned: g.history(a)}
	}
	if g.windows == nil || g.chance(60) {
		size := 1 + g.IntN(12)
		g.windows = oneOf(g, args{"size": size, "advance": size},
			args{"size": size, "advance": size - g.IntN(size)*2/3}, args{"difference": size}, args{"gap": size - 1})
		g.windows["grace"] = oneOf(g, 0, 3, 10, 100)
	}
	maps.Copy(a, g.windows)
	return a, shape{kind: windowedTable, windows: g.windows}
}

func (g *generator) aggregate() bool {
	from := g.pick(stream)
	a, result := g.grouping()
	result.origins = g.origins(from, a["by"] == 1)
	g.add("aggregate", g.flag(a, "", "count", "reduce", "deletes"), result, from)
	return true
}

func (g *generator) cogroup() bool {
	first, second := g.pick(stream), g.any(stream)
	a, result := g.grouping()
	result.origins = slices.Concat(g.origins(first, a["by"] == 1), g.origins(second, a["by"] == 1))
	g.add("cogroup", g.flag(a, "", "", "deletes"), result, first, second)
	// Kafka Streams requires equal partition counts of the topics before the repartitioning, too.
	before := slices.Concat(g.shapes[first].origins, g.shapes[second].origins)
	return g.topics.join(result.origins) && g.topics.join(before)
}

func (g *generator) groupTable() bool {
	from, a := g.pick(table, windowedTable), g.flag(args{}, "", "count", "deletes")
	g.add("group-table", a, shape{kind: table, versioned: g.history(a), origins: g.topics.add(0)}, from)
	return true
}

func (g *generator) suppress() bool {
	from := g.pick(table, windowedTable)
	a := args{"final": 1}
	if g.shapes[from].kind == table || g.chance(25) {
		a = (args{"wait": oneOf(g, 0, 4, 15)})
		if g.chance(30) {
			a["keys"] = g.IntN(3)
		}
	}
	g.add("suppress", a, g.shapes[from], from)
	return !g.shapes[from].versioned
}

func (g *generator) join(operator string, a args, result shape, left, right int) bool {
	result.origins = slices.Concat(g.origins(left, false), g.origins(right, false))
	g.add(operator, a, result, left, right)
	return g.topics.join(result.origins)
}

// sides returns the last step and another one, in either order.
func (g *generator) sides(k kind) (left, right int) {
	left, right = g.pick(k), g.any(k)
	if g.chance(50) {
		return right, left
	}
	return left, right
}

func (g *generator) joinStreams() bool {
	left, right := g.sides(stream)
	a := g.flag(args{"before": g.IntN(9), "grace": oneOf(g, 0, 0, 4, 30)}, "", "left", "outer")
	a["after"] = oneOf(g, a["before"], g.IntN(9))
	return g.join("join-streams", a, shape{}, left, right)
}

func (g *generator) joinTable() bool {
	var left, right int
	if g.chance(50) {
		left, right = g.pick(stream), g.any(table)
	} else {
		right, left = g.pick(table), g.any(stream)
	}
	a := g.flag(args{}, "", "left")
	if g.shapes[right].versioned && g.chance(70) {
		for _, s := range g.lineage(right) { // the last is the table's store, whose history bounds the grace period
			if s.has("history") {
				a["grace"] = g.IntN(min(s.args["history"], 12) + 1)
			}
		}
	}
	return g.join("join-table", a, shape{}, left, right)
}

func (g *generator) joinTables() bool {
	a := g.flag(args{}, "", "left", "outer")
	if left := len(g.shapes) - 1; left >= 0 && g.shapes[left].kind == windowedTable {
		from := g.any(stream)
		right := g.shapes[left]
		right.origins = g.origins(from, false)
		return g.join("join-tables", a, g.shapes[left], left, g.add("aggregate", right.windows, right, from))
	}
	left, right := g.sides(table)
	return g.join("join-tables", a, shape{kind: table}, left, right)
}

func (g *generator) joinForeign() bool {
	left, right := g.sides(table)
	result := shape{kind: table, origins: slices.Concat(g.shapes[left].origins, g.topics.add(0))}
	g.add("join-foreign", g.flag(args{}, "", "left"), result, left, right)
	return g.topics.join(result.origins) && g.topics.join(g.shapes[right].origins)
}
