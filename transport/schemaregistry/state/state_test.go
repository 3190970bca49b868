package state

import (
	"crypto/md5"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// Spellings of the key of version 1 of subject "a".
const (
	confluentKey = `{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`
	karapaceKey  = `{"subject": "a", "version": 1, "magic": 1, "keytype": "SCHEMA"}`
	redpandaKey  = `{"keytype":"SCHEMA","subject":"a","version":1,"magic":1,"seq":0,"node":2}`
	foreignValue = `{"subject":"a","version":1,"id":7,"schemaType":"AVRO","references":null,"schema":" \"int\""}`
)

// topic is a log with its state.
type topic struct {
	*State
	log []store.Record
}

// load takes keys and values in turn.
func load(pairs ...string) *topic {
	var log []store.Record
	for pair := range slices.Chunk(pairs, 2) {
		log = append(log, store.Record{Key: []byte(pair[0]), Value: []byte(pair[1]), Offset: int64(len(log))})
	}
	return &topic{New().Apply(log).(*State), log}
}

func (p *topic) do(c Command) Result {
	records, response := p.Decide(c.Encode())
	p.State, p.log = p.Apply(records).(*State), append(p.log, records...)
	return DecodeResult(response)
}

// restart compacts and replays the log. It may drop superseded records, and tombstones that hide nothing any more.
func (p *topic) restart(drop func() bool) {
	last, kept := map[string]int{}, map[string]bool{}
	for i, r := range p.log {
		last[string(r.Key)] = i
	}
	var log []store.Record
	for i, r := range p.log {
		droppable := i < last[string(r.Key)]
		if len(r.Value) == 0 {
			droppable = droppable || !kept[string(r.Key)]
		}
		if !droppable || !drop() {
			log, kept[string(r.Key)] = append(log, r), true
		}
	}
	p.State, p.log = New().Apply(log).(*State), log
}

func always() bool { return true }

func dump(s *State) string {
	t := treesOf(s)
	return string(encode([]any{
		t.bySubject.Items(), t.byID.Items(), t.byGUID.Items(), t.links.Len(), t.configs.Keys(), t.configs.Values(),
		t.modes.Keys(), t.modes.Values(), s.Contexts(), t.lastID.Keys(), t.lastID.Values(), t.problems.Values(),
	}))
}

func registration(subject string, n int) Command {
	text := fmt.Sprintf(`{"type":"fixed","name":"F","size":1,"doc":"%d"}`, n)
	return Command{Action: Register, Subject: subject, Content: Content{Text: text}}
}

func (p *topic) wantNextID(t *testing.T, id int32) {
	t.Helper()
	if got := p.do(registration("new", int(id))); got.Error != nil || got.Registered.ID != id {
		t.Errorf("got %s, want ID %d", encode(got), id)
	}
}

func randomCommand(random *rand.Rand) Command {
	pick := func(items ...string) string { return items[random.IntN(len(items))] }
	c := registration(pick("a", "b", ":.c:a"), random.IntN(8))
	actions := []Action{
		DeleteVersion, DeleteVersion, DeleteSubject, DeleteSubject, DeleteContext, SetConfig, DeleteConfig, SetMode,
		DeleteMode,
	}
	switch n := random.IntN(16); {
	case n < len(actions):
		c.Action, c.Version, c.Permanent, c.Force = actions[n], 1+random.Int32N(3), random.IntN(2) == 0, true
		c.Mode, c.Config.Level = pick(modeImport, modeReadWrite), pick("NONE", "FULL")
		c.Config.Alias, c.Config.Group = pick("", "", "", "a"), pick("", "g")
		c.Config.DefaultMetadata = []*Metadata{nil, {Properties: map[string]string{"g": pick("1", "2")}}}[n%2]
	case n < 11:
		c.ID, c.Version = new(1+random.Int32N(20)), random.Int32N(4)
	case n == 11:
		c.Content = Content{Text: `["F"]`, References: []Reference{{"F", "b", Latest}}}
	}
	return c
}

func TestCompactionChangesNothingAndNoIDIsReused(t *testing.T) {
	for seed := range testkit.Runs[uint64](100) {
		random := rand.New(rand.NewPCG(seed, 0))
		p := load([]string{confluentKey, karapaceKey, redpandaKey}[seed%3], foreignValue)
		given := map[string]string{".7": ` "int"`}
		for range 10 {
			old, before := p.State, dump(p.State)
			for range 15 {
				c := randomCommand(random)
				if v := p.do(c).Registered; v != nil {
					id := fmt.Sprint(contextOf(v.Subject), v.ID)
					if text, used := given[id]; used && text != v.Text && c.ID == nil {
						t.Fatalf("seed %d: ID %s was given to %s and %s", seed, id, text, v.Text)
					}
					given[id] = v.Text
				}
			}
			if dump(old) != before {
				t.Fatalf("seed %d: a snapshot changed", seed)
			}
			want := dump(p.State)
			p.restart(func() bool { return random.IntN(3) > 0 })
			if got := dump(p.State); got != want {
				t.Fatalf("seed %d:\n got %s\nwant %s", seed, got, want)
			}
		}
	}
}

func TestRecordsHaveConfluentsFormat(t *testing.T) {
	p := load()
	p.do(Command{Action: Register, Subject: "a", Content: Content{Text: `"int"`}})
	p.do(Command{Action: SetConfig, Config: Config{Level: "FULL"}})
	p.do(Command{Action: DeleteSubject, Subject: "a"})
	for i, want := range []string{
		confluentKey + `{"subject":"a","version":1,"id":1,"schema":"\"int\"","deleted":false}`,
		`{"keytype":"CONFIG","subject":null,"magic":0}{"compatibilityLevel":"FULL"}`,
		`{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}{"subject":"a","version":1}`,
	} {
		if got := string(p.log[i].Key) + string(p.log[i].Value); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAdoptedSchemaKeepsItsID(t *testing.T) {
	p := load(redpandaKey, foreignValue, redpandaKey, `{"id":7,"schema":"lost the race"}`)
	for _, text := range []string{` "int"`, `{"type":"int"}`} {
		if v, err := p.Find(Command{Subject: "a", Content: Content{Text: text}}, false); err != nil || v.ID != 7 {
			t.Errorf("%s: %v, %v", text, v, err)
		}
	}
	for _, id := range []frame.ID{{Number: 7}, {GUID: md5.Sum([]byte(` "int"`)), IsGUID: true}} {
		for _, subject := range []string{"a", "0", "b", ":.c:a"} {
			if e, ok := p.Lookup(subject, id); ok != (subject != ":.c:a") || e.Registered != (subject == "a") {
				t.Errorf("%v under %s: %+v, %v", id, subject, e, ok)
			}
		}
	}
}

func TestGUIDCoversAllContentAndCyclesEnd(t *testing.T) {
	p := load(confluentKey, `{"id":1,"schema":"S","references":[{"name":"N","subject":"a","version":1}],
		"metadata":{"tags":{"p":["y","x"]},"properties":{"l":"2","k":"1"}},
		"ruleSet":{"domainRules":[{"name":"r","kind":"CONDITION","expr":"e","disabled":true}]}}`)
	want := md5.Sum([]byte("SNa\x00\x00\x00\x01" + "\x01pxyk1l2" + "\x01rCONDITIONe\x01"))
	if e, _ := p.Lookup("a", frame.ID{Number: 1}); e.GUID != want || len(e.References) != 1 {
		t.Errorf("got %+v, want GUID %x", e, want)
	}
}

func TestAdoptedFeaturesAreHonouredOrReported(t *testing.T) {
	const rules = `{"domainRules":[{"name":"r"}]}`
	p := load(confluentKey, `{"id":1,"schema":"\"int\"","ruleSet":`+rules+`}`,
		`{"keytype":"CONFIG","subject":"b"}`, `{"subject":"b","alias":"a","offset":1,"ts":5,"aliasForDeks":null}`,
		`{"keytype":"CONFIG","subject":"a","magic":0}`,
		`{"compatibilityLevel":"NONE","compatibilityPolicy":"LOGICAL","validateRules":true,"novel":{"k":1}}`)
	p.do(Command{Action: SetConfig, Subject: "a", Config: Config{Normalize: new(true)}})
	p.restart(always)
	if p.do(registration("b", 0)).Target != "a" {
		t.Error("the alias is not followed")
	}
	if got := p.do(registration("a", 0)); got.Error != nil || string(got.Registered.RuleSet) != rules {
		t.Errorf("the new version lacks the rules: %s", encode(got))
	}
	const want = `{"compatibilityLevel":"NONE","compatibilityPolicy":"LOGICAL","normalize":true,"novel":{"k":1},` +
		`"validateRules":true}`
	if got := string(encode(p.config("a").Fields())); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	problems := treesOf(p.State).problems.Values()
	if len(problems) != 1 || !strings.HasSuffix(problems[0], "novel, validateRules, compatibilityPolicy=LOGICAL") {
		t.Errorf("reported %q", problems)
	}
}

func TestAnotherRegistrysDeleteSurvivesCompaction(t *testing.T) {
	for _, p := range []*topic{
		load(karapaceKey, foreignValue, confluentKey, ""),
		load(confluentKey, foreignValue, `{"keytype":"DELETE_SUBJECT","subject":"a"}`, `{"version":1}`,
			`{"keytype":"CLEAR_SUBJECT","subject":null}`, `{}`),
	} {
		p.do(Command{Action: SetConfig, Config: Config{Level: "FULL"}})
		p.restart(always)
		if treesOf(p.State).bySubject.Len() != 0 {
			t.Errorf("reappeared: %s", dump(p.State))
		}
		p.wantNextID(t, 8)
	}
}

func TestUnreadableRecordsKeepTheirIDs(t *testing.T) {
	erase := Command{Action: DeleteVersion, Subject: "a", Version: 1, Permanent: true}
	for _, p := range []*topic{load(confluentKey, foreignValue[:40]), load("{", foreignValue)} {
		if problems := maps.Collect(p.Problems(0)); len(problems) != 1 {
			t.Errorf("problems: %v", problems)
		}
		p.do(erase)
		p.restart(always)
		p.wantNextID(t, 8)
	}
	p := load(confluentKey, `{"id":7`) // more digits may have followed
	if err := p.do(registration("b", 0)).Error; err == nil || !strings.Contains(err.Message, "offset 0") {
		t.Errorf("allocating beside an unknown ID: %v", err)
	}
	p.do(erase)
	p.wantNextID(t, 2)
}

func FuzzRecord(f *testing.F) {
	f.Add(redpandaKey, foreignValue)
	f.Add(karapaceKey, `{"id":2147483647,"schema":"x","metadata":{},"ruleSet":{},"references":[{"subject":"a"}]}`)
	for _, keyType := range []string{keyConfig, keyMode, keyDeleteSubject, keyClearSubject, keyContext, keyNoop} {
		f.Add(key{Type: keyType, Subject: "a", LastIDOf: "."}.String(), `{"version":1,"id":9,"mode":"IMPORT"}`)
	}
	fuzztest.Run(f, func(t *testing.T, key, value string) {
		p := load(confluentKey, foreignValue, key, value)
		if p.LastID(DefaultContext) < 7 {
			t.Fatal("the last ID went back")
		}
		for v := range p.WithPrefix(":*:") {
			again := New().Apply([]store.Record{v.record()}).(*State).get(v.Subject, v.Version)
			if again == nil || again.GUID != v.GUID || again.ID != v.ID || again.Text != p.entry(v).Text {
				t.Fatalf("%+v was rewritten as %+v", v, again)
			}
		}
	})
}

func heapBytes() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// BenchmarkScale loads schemas of about 500 bytes, five to a subject, and registers one more.
func BenchmarkScale(b *testing.B) {
	for _, count := range []int{10_000, 100_000} {
		log := make([]store.Record, count)
		for i := range log {
			v := Version{Subject: fmt.Sprint("subject-", i/5), Version: int32(i%5 + 1), ID: int32(i + 1)}
			v.Text = fmt.Sprintf(`{"type":"fixed","name":"F","size":1,"doc":"%0450d"}`, i)
			log[i] = v.record()
		}
		replay := func() store.Machine {
			var s store.Machine = New()
			for batch := range slices.Chunk(log, 1000) {
				s = s.Apply(batch)
			}
			return s
		}
		before := heapBytes()
		s := replay()
		retained := heapBytes() - before
		b.Run(fmt.Sprint(count, "/load"), func(b *testing.B) {
			for b.Loop() {
				replay()
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*count), "ns/schema")
			b.ReportMetric(retained/float64(count), "B/schema")
		})
		b.Run(fmt.Sprint(count, "/register"), func(b *testing.B) {
			for b.Loop() {
				records, response := s.Decide(registration("subject-1", -1).Encode())
				s.Apply(records)
				if len(records) != 1 {
					b.Fatalf("%s", response)
				}
			}
		})
	}
}
