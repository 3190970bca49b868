package streams

import (
	"fmt"
	"math/big"
	"strings"
	"sync"
	"testing"
	"time"
)

func aggregating[A any](b *Builder) *Builder {
	Aggregate(GroupByKey(From(b, words)), "n", func(a A, _ string) A { return a })
	return b
}

// refusedOrWarned expects an error from NewBuilder, and a warning from New.
func refusedOrWarned(t *testing.T, b *Builder, want string) {
	t.Helper()
	if b.compatible {
		refused(t, b, want)
		return
	}
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	var logged string
	topology.LogWarnings(func(_ string, args ...any) { logged += fmt.Sprint(args...) })
	if !strings.Contains(logged, want) {
		t.Errorf("the warnings %q lack %q", logged, want)
	}
}

func TestSerdesThatLoseDataAreRefused(t *testing.T) {
	type hidden struct{ N, sum int }
	type stamped struct {
		time.Time
		N int
	}
	_ = hidden{}.sum
	for _, builder := range []func(string) *Builder{NewBuilder, newBuilder} {
		refusedOrWarned(t, aggregating[hidden](builder("app")), "hidden.sum is unexported")
		refusedOrWarned(t, aggregating[map[string][]*hidden](builder("app")), ".sum is unexported")
		refused(t, aggregating[struct{ Total big.Int }](builder("app")), "use *big.Int")
		refusedOrWarned(t, aggregating[struct{ Last error }](builder("app")), "interface type error")
		refused(t, aggregating[struct{ n int }](builder("app")), ".n is unexported")
		refused(t, aggregating[struct{ Set *struct{ n int } }](builder("app")), ".Set.n is unexported")
		refused(t, aggregating[stamped](builder("app")), "embeds time.Time")

		b := builder("app")
		Count(GroupBy(From(b, words), func(_, _ string) hidden { return hidden{} }), "n")
		refusedOrWarned(t, b, "keys of topic app-n-repartition")

		b = builder("app")
		Repartition(MapValues(From(b, words), func(string) hidden { return hidden{} }), "r")
		refusedOrWarned(t, b, "values of topic app-r-repartition")

		b = builder("app")
		Process(From(b, words), "p", func(*Context, func(Record[int, int])) func(Record[string, string]) error {
			return nil
		}, KeyValue[string, hidden]("s"))
		refusedOrWarned(t, b, "values of store s")

		b = builder("app")
		Reduce(GroupByKey(From(b, Topic[string, hidden]{Name: "in"})), "n", func(a, _ hidden) hidden { return a })
		refusedOrWarned(t, b, "values of store n")

		b = builder("app")
		From(b, Topic[string, struct{ n int }]{Name: "in"})
		refused(t, b, "JSON is empty")
	}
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
	for _, b := range []*Builder{b, aggregating[map[string]any](newBuilder("app"))} {
		if _, err := b.Build(); err != nil {
			t.Error(err)
		}
	}
}
