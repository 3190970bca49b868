package streams

import (
	"math/big"
	"sync"
	"testing"
	"time"
)

func aggregating[A any](b *Builder) *Builder {
	Aggregate(GroupByKey(From(b, words)), "n", func(a A, _ string) A { return a })
	return b
}

// storing runs the check that aggregating reaches. Each further type of an aggregate takes a second to compile.
func storing[V any]() *Builder {
	b := NewBuilder("app")
	From(b, words)
	checkStored(b, "n", String, Default[V]())
	return b
}

func TestSerdesThatLoseDataAreRefused(t *testing.T) {
	type hidden struct{ N, sum int }
	type stamped struct {
		time.Time
		N int
	}
	_ = hidden{}.sum
	refused(t, aggregating[hidden](NewBuilder("app")), "hidden.sum is unexported")
	refused(t, storing[map[string][]*hidden](), ".sum is unexported")
	refused(t, storing[struct{ Total big.Int }](), "use *big.Int")
	refused(t, storing[struct{ Last error }](), "interface type error")
	refused(t, storing[struct{ n int }](), ".n is unexported")
	refused(t, storing[struct{ Set *struct{ n int } }](), ".Set.n is unexported")
	refused(t, storing[stamped](), "embeds time.Time")

	b := NewBuilder("app")
	Count(GroupBy(From(b, words), func(_, _ string) hidden { return hidden{} }), "n")
	refused(t, b, "keys of topic app-n-repartition")

	b = NewBuilder("app")
	Repartition(MapValues(From(b, words), func(string) hidden { return hidden{} }), "r")
	refused(t, b, "values of topic app-r-repartition")

	b = NewBuilder("app")
	Process(From(b, words), "p", func(*Context, func(Record[int, int])) func(Record[string, string]) error {
		return nil
	}, KeyValue[string, hidden]("s"))
	refused(t, b, "values of store s")

	b = NewBuilder("app")
	Reduce(GroupByKey(From(b, Topic[string, hidden]{Name: "in"})), "n", func(a, _ hidden) hidden { return a })
	refused(t, b, "values of store n")

	b = NewBuilder("app")
	From(b, Topic[string, struct{ n int }]{Name: "in"})
	refused(t, b, "JSON is empty")
	refused(t, aggregating[map[string]any](NewBuilder("app")), "not read back with the type it had")
}

func TestSerdesThatLoseNothingAreAccepted(t *testing.T) {
	type inner struct{ N int }
	type tree struct {
		inner
		At       time.Time
		Total    *big.Int
		Children []tree
		cache    string `json:"-"`
		mu       sync.Mutex
	}
	type event struct{ N, derived int }
	_, _, _ = new(tree).cache, &new(tree).mu, event{}.derived
	b := aggregating[*tree](NewBuilder("app"))
	TableFrom(b, Topic[string, event]{Name: "events"}, "events") // parsed values have nothing to lose
	keep := func(a map[string]any, _ string) map[string]any { return a }
	Aggregate(GroupByKey(From(b, lefts)), "untyped", keep, JSON[map[string]any]()) // the serde was chosen
	if _, err := b.Build(); err != nil {
		t.Error(err)
	}
}
