package streams_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/simulations/process"
)

// answersFile has what Kafka Streams made of records, written by testdata/Reference.java.
const answersFile = "testdata/answers.txt"

var askKafkaStreams = flag.Bool("ask-kafka-streams", false, "ask Kafka Streams again (needs java and mvn), and write "+answersFile)

const (
	// perCase is how many records an operator is given.
	perCase = 60
	// over is how much later the last two come, in milliseconds: all that was before is over.
	over = 10_000
)

// cases are operators with their arguments, in milliseconds: windows end with their grace, joins have before, after and grace, versioned tables their history.
var cases = []string{
	"aggregate", "reduce", "hopping 10 10 0", "hopping 10 5 0", "hopping 12 5 9", "hopping 10 10 200", "sliding 7 0", "sliding 10 15", "sliding 5 200", "session 5 0", "session 4 10", "session 8 200",
	"hopping-final 10 10 0", "hopping-final 12 5 9", "sliding-final 7 0", "sliding-final 10 15", "session-final 5 0", "session-final 4 10",
	"join-inner 5 5 0", "join-inner 0 10 10", "join-left 5 5 0", "join-left 3 8 10", "join-outer 5 5 0", "join-outer 8 2 10", "join-outer 5 5 200",
	"lookup-inner", "lookup-left", "tables-inner", "tables-left", "tables-outer", "table-filter", "table-map", "table-group",
	"tables-foreign-inner", "tables-foreign-left", "global-table-inner", "global-table-left",
	"versioned-table-inner 200", "versioned-table-left 10", "versioned-table-filter 10", "versioned-table-outer 10",
	"versioned-table-group 10", "versioned-table-left 99", "versioned-table-both 10", "table-limit 0", "table-limit 8", "join-inner 0 2 0", "sliding 8 0",
	"versioned-table-foreign 200", "table-bound 8", "table-bound 200",
}

// openings are the first records of some cases: they show where Kafka Streams is wrong. In the first two actors/streams is, too.
var openings = map[string][]string{
	"join-inner 0 2 0":        {"left a 0 0", "left a 1 2", "right a 2 2"},                                             // 0+2 is missing
	"sliding 8 0":             {"left a 0 0", "left a 1 5", "left b 2 10", "left a 3 7", "left a 4 13", "left a 5 12"}, // 3 is in a[13,21]
	"versioned-table-left 99": {"right c 0 5", "right c - 5", "right c 2 3", "left c 3 6"},
}

var (
	left   = streams.Topic[string, string]{Name: "left"}
	right  = streams.Topic[string, string]{Name: "right"}
	result = streams.Topic[string, string]{Name: "out"}
)

func pair(a, b *string) string {
	name := func(s *string) string {
		if s == nil {
			return "-"
		}
		return *s
	}
	return name(a) + "+" + name(b)
}

// refers is the key in another table that a value stands for. There is never a c.
func refers(_, v string) (string, bool) {
	n, _ := strconv.Atoi(v)
	return string('a' + rune(n%4)), n%4 < 3
}

// operate is the operator of a case.
func operate(b *streams.Builder, words []string) *streams.Stream[string, string] {
	name, final := strings.CutSuffix(words[0], "-final")
	args := make([]time.Duration, 3)
	for i, w := range words[1:] {
		n, _ := strconv.Atoi(w)
		args[i] = time.Duration(n) * time.Millisecond
	}
	both := func(a, b string) string { return pair(&a, &b) }
	leftAlone := func(a string, b *string) string { return pair(&a, b) }
	if strings.HasPrefix(name, "table") {
		return operateTables(b, name, args[0])
	}
	if kind, ok := strings.CutPrefix(name, "versioned-table-"); ok {
		return operateVersions(b, kind, args[0])
	}
	l := streams.From(b, left)
	switch name {
	case "global-table-inner":
		return streams.JoinGlobal(l, streams.GlobalTableFrom(b, right), refers, both)
	case "global-table-left":
		return streams.LeftJoinGlobal(l, streams.GlobalTableFrom(b, right), refers, leftAlone)
	case "lookup-inner":
		return streams.JoinTable(l, streams.TableFrom(b, right, "r"), "j", both)
	case "lookup-left":
		return streams.LeftJoinTable(l, streams.TableFrom(b, right, "r"), "j", leftAlone)
	}
	r, w := streams.From(b, right), streams.Within(0).Between(args[0], args[1]).Grace(args[2])
	g := streams.GroupByKey(l)
	add := func(sum, v string) string { return sum + v }
	switch name {
	case "aggregate":
		return streams.Updates(streams.Aggregate(g, "s", add))
	case "reduce":
		return streams.Updates(streams.Reduce(g, "s", func(a, b string) string { return a + "," + b }))
	case "join-inner":
		return streams.Join(l, r, w, "j", both)
	case "join-left":
		return streams.LeftJoin(l, r, w, "j", leftAlone)
	case "join-outer":
		return streams.OuterJoin(l, r, w, "j", pair)
	}
	windows := map[string]streams.Windows{
		"hopping": streams.Hopping(args[0], max(1, args[1])).Grace(args[2]), "sliding": streams.Sliding(args[0]).Grace(args[1]), "session": streams.Session(args[0]).Grace(args[1]),
	}[name]
	table := streams.AggregateSessions(streams.In(g, windows), "s", add, add)
	if final {
		table = streams.UntilWindowCloses(table, "final")
	}
	named := func(w streams.Windowed[string]) string { return fmt.Sprintf("%s[%d,%d]", w.Key, w.Start, w.End) }
	return streams.Process(streams.Updates(table), "name", func(_ *streams.Context, emit func(streams.Record[string, string])) func(streams.Record[streams.Windowed[string], string]) error {
		return func(r streams.Record[streams.Windowed[string], string]) error {
			emit(streams.Record[string, string]{Key: named(r.Key), Value: r.Value, NoValue: r.NoValue, Timestamp: r.Timestamp})
			return nil
		}
	})
}

// sums adds up the odd and the even values of a table.
func sums(t *streams.Table[string, string]) *streams.Stream[string, string] {
	by := func(_, v string) (string, int) { n, _ := strconv.Atoi(v); return string('x' + rune(n%2)), n }
	sum := streams.AggregateTable(streams.GroupTable(t, by), "sum", func(sum, n int) int { return sum + n }, func(sum, n int) int { return sum - n })
	return streams.MapValues(streams.Updates(sum), strconv.Itoa)
}

func operateTables(b *streams.Builder, name string, limit time.Duration) *streams.Stream[string, string] {
	l := streams.TableFrom(b, left, "l")
	switch name {
	case "table-filter":
		streams.From(b, right)
		return streams.Updates(streams.FilterTable(l, func(_, v string) bool { n, _ := strconv.Atoi(v); return n%3 != 0 }))
	case "table-group":
		streams.From(b, right)
		return sums(l)
	case "table-limit":
		streams.From(b, right)
		return streams.Updates(streams.UntilTimeLimit(l, "calm", limit))
	case "table-bound":
		streams.From(b, right)
		return streams.Updates(streams.UntilTimeLimit(l, "calm", limit, streams.TellEarlyBeyond(1)))
	case "table-map":
		streams.From(b, right)
		return streams.Updates(streams.MapTable(l, func(v string) string { return v + "'" }))
	}
	r := streams.TableFrom(b, right, "r")
	switch name {
	case "tables-foreign-inner":
		return streams.Updates(streams.JoinForeign(l, r, "j", refers, func(a, b string) string { return pair(&a, &b) }))
	case "tables-foreign-left":
		return streams.Updates(streams.LeftJoinForeign(l, r, "j", refers, func(a string, b *string) string { return pair(&a, b) }))
	case "tables-inner":
		return streams.Updates(streams.JoinTables(l, r, func(a, b string) string { return pair(&a, &b) }))
	case "tables-left":
		return streams.Updates(streams.LeftJoinTables(l, r, func(a string, b *string) string { return pair(&a, b) }))
	}
	return streams.Updates(streams.OuterJoinTables(l, r, pair))
}

func operateVersions(b *streams.Builder, kind string, history time.Duration) *streams.Stream[string, string] {
	r := streams.VersionedTableFrom(b, right, "r", history)
	kept := streams.FilterTable(r, func(_, v string) bool { n, _ := strconv.Atoi(v); return n%3 != 0 })
	switch kind {
	case "inner":
		return streams.JoinTable(streams.From(b, left), kept, "j", func(a, b string) string { return pair(&a, &b) })
	case "left":
		return streams.LeftJoinTable(streams.From(b, left), r, "j", func(a string, b *string) string { return pair(&a, b) })
	case "filter":
		streams.From(b, left)
		return streams.Updates(kept)
	case "group":
		streams.From(b, left)
		return sums(r)
	}
	l := streams.VersionedTableFrom(b, left, "l", history)
	switch kind {
	case "foreign":
		return streams.Updates(streams.LeftJoinForeign(l, r, "j", refers, func(a string, b *string) string { return pair(&a, b) }))
	case "both":
		return streams.Updates(streams.JoinTables(l, r, func(a, b string) string { return pair(&a, &b) }))
	}
	return streams.Updates(streams.OuterJoinTables(l, r, pair))
}

// answer is what the driver makes of the records of a case, a line for each.
func answer(operator string, records []string) (out []string) {
	b := streams.NewBuilder("reference")
	streams.To(operate(b, strings.Fields(operator)), result)
	d := streams.NewDriverWith(b, streams.DriverConfig{Partitions: 1})
	for _, line := range records {
		f := strings.Fields(line)
		at, _ := strconv.ParseInt(f[3], 10, 64)
		topic := left
		if f[0] == "right" {
			topic = right
		}
		streams.PipeRecord(d, topic, streams.Record[string, string]{Key: f[1], Value: f[2], NoValue: f[2] == "-", Timestamp: at})
		var got []string
		for _, r := range streams.Read(d, result) {
			if r.NoValue {
				r.Value = "-"
			}
			got = append(got, fmt.Sprintf("%s=%s@%d", r.Key, r.Value, r.Timestamp))
		}
		out = append(out, strings.Join(got, " "))
	}
	return out
}

func TestAnswersAreThoseOfKafkaStreams(t *testing.T) {
	if *askKafkaStreams {
		ask(t)
	}
	text, err := os.ReadFile(answersFile)
	if err != nil {
		t.Fatal(err)
	}
	for block := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		lines := strings.Split(block, "\n")
		var records, want []string
		for _, line := range lines[1:] {
			record, answer, _ := strings.Cut(line, " => ")
			records, want = append(records, record), append(want, answer)
		}
		operator := strings.TrimPrefix(lines[0], "case ")
		got, compare := answer(operator, records), exactly
		for _, d := range differences {
			if strings.HasPrefix(operator, d.operators) {
				compare = d.compare
			}
		}
		if err := compare(got, want); err != nil {
			t.Errorf("%s: %v", operator, err)
		}
	}
}

// differences are the operators whose answers are not those of Kafka Streams record by record, with the reason, and what is the same all the same.
var differences = []struct {
	operators, reason string
	compare           func(got, want []string) error
}{
	{"sliding-final", "Kafka Streams tells the result when the time is the end of the window, which a record at that time still changes: it may tell two. Here the last one is told alone.", atLast},
	{"session-final", "likewise", atLast},
	{"join-left", "Kafka Streams may tell a record alone and then, when somebody comes late, in a pair. Here it is either.", inCompany},
	{"join-outer", "likewise", inCompany},
	{"tables-foreign-inner", "Kafka Streams keeps no result, and so tells that rows are gone which were not there. Here it is told of those that were, at the time of the record that deletes them.", goneOnce},
	{"versioned-table-left 99", "Kafka Streams forgets a deletion that has the timestamp of the row it deletes, so that an older version brings the key back. Here it stays deleted.", staysDeleted},
}

// exactly compares record by record, but for the order: that of different windows of one record means nothing.
func exactly(got, want []string) error {
	for i := range want {
		x, y := strings.Fields(got[i]), strings.Fields(want[i])
		slices.Sort(x)
		slices.Sort(y)
		if !slices.Equal(x, y) {
			return fmt.Errorf("record %d: got %q, want %q", i, got[i], want[i])
		}
	}
	return nil
}

// goneOnce compares exactly, but for the time of deletions, and for those by Kafka Streams of what was not there.
func goneOnce(got, want []string) error {
	there, needed := map[string]bool{}, make([]string, len(want))
	when := regexp.MustCompile(`=-@\d+`)
	for i, answers := range want {
		got[i] = when.ReplaceAllString(got[i], "=-")
		for _, a := range strings.Fields(when.ReplaceAllString(answers, "=-")) {
			key, value, _ := strings.Cut(a, "=")
			if there[key] || value != "-" {
				needed[i] += " " + a
			}
			there[key] = value != "-"
		}
	}
	return exactly(got, needed)
}

// staysDeleted compares exactly, but for the end of the opening.
func staysDeleted(got, want []string) error {
	if got[3] != "c=3+-@6" || want[3] != "c=3+2@6" {
		return fmt.Errorf("after the deletion there is %q, and with Kafka Streams %q", got[3], want[3])
	}
	got[3] = want[3]
	return exactly(got, want)
}

// atLast compares what was told last of each key.
func atLast(got, want []string) error {
	last := func(answers []string) map[string]string {
		out := map[string]string{}
		for _, a := range strings.Fields(strings.Join(answers, " ")) {
			key, value, _ := strings.Cut(a, "=")
			_, at, _ := strings.Cut(value, "@")
			if n, _ := strconv.Atoi(at); n < over { // windows of the last records are not over here
				out[key] = value
			}
		}
		return out
	}
	g, w := last(got), last(want)
	for key := range w {
		if g[key] != w[key] {
			return fmt.Errorf("%s is %q at last, want %q", key, g[key], w[key])
		}
	}
	if len(g) != len(w) {
		return fmt.Errorf("there are %d results, want %d", len(g), len(w))
	}
	return nil
}

// inCompany compares the pairs. Here each is one of Kafka Streams', and those that are missing have somebody who was told alone.
func inCompany(got, want []string) error {
	alone, pairs := map[string]bool{}, map[string]bool{}
	for _, a := range strings.Fields(strings.Join(got, " ")) {
		if l, r := members(a); l == "-" || r == "-" {
			alone[l], alone[r] = true, true
		} else {
			pairs[a] = true
		}
	}
	for _, a := range strings.Fields(strings.Join(want, " ")) {
		if l, r := members(a); l != "-" && r != "-" && !pairs[a] && !alone[l] && !alone[r] {
			return fmt.Errorf("%s is missing, and nobody in it was told alone", a)
		}
		delete(pairs, a)
	}
	if len(pairs) > 0 {
		return fmt.Errorf("there are pairs that Kafka Streams does not have: %v", pairs)
	}
	return nil
}

// members are those of a pair, of which one may be "-".
func members(answer string) (l, r string) {
	_, pair, _ := strings.Cut(answer, "=")
	pair, _, _ = strings.Cut(pair, "@")
	l, r, _ = strings.Cut(pair, "+")
	return l, r
}

// jars is the directory with Kafka Streams.
func jars(t *testing.T) string {
	t.Helper()
	dir, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	jars, err := process.KafkaStreamsJars(t.Context(), dir+"/troupe-suites/streams")
	if err != nil {
		t.Fatal(err)
	}
	return jars
}

// ask asks Kafka Streams about records in and out of order, the same for the same operator.
func ask(t *testing.T) {
	var in bytes.Buffer
	var records []string
	for n, operator := range cases {
		random := rand.New(rand.NewPCG(uint64(n), 1))
		fmt.Fprintf(&in, "case %s\n", operator)
		now := 0
		for i := range perCase {
			if now += random.IntN(4); i >= perCase-2 {
				now += over
			}
			value := strconv.Itoa(i)
			if strings.Contains(operator, "table") && random.IntN(5) == 0 {
				value = "-"
			}
			line := fmt.Sprintf("%s %c %s %d", []string{"left", "right"}[random.IntN(2)], 'a'+rune(random.IntN(2)), value, max(0, now-random.IntN(2)*random.IntN(25)))
			if i < len(openings[operator]) {
				line = openings[operator][i]
			}
			fmt.Fprintln(&in, line)
			records = append(records, line)
		}
		fmt.Fprintln(&in, "end")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	java := exec.CommandContext(ctx, "java", "-cp", jars(t)+"/*", "testdata/Reference.java", t.TempDir())
	java.Stdin, java.Stderr = &in, os.Stderr
	out, err := java.Output()
	if err != nil {
		t.Fatal(err)
	}
	answers := strings.Split(string(out), "\n")
	var text strings.Builder
	for n, operator := range cases {
		fmt.Fprintf(&text, "case %s\n", operator)
		for i := range perCase {
			fmt.Fprintf(&text, "%s => %s\n", records[perCase*n+i], answers[perCase*n+i])
		}
		text.WriteString("\n")
	}
	if err := os.WriteFile(answersFile, []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}
