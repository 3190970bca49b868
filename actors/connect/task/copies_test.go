package task

import (
	"bytes"
	"context"
	"log/slog"
	"reflect"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/transform"
)

func TestACopyIsToldWhatTheTransformsDo(t *testing.T) {
	const (
		kafka     = "org.apache.kafka.connect.transforms."
		unwrap    = " transforms.u.type=io.debezium.transforms.ExtractNewRecordState"
		filter    = " transforms.f.type=" + kafka + "Filter transforms.f.predicate=p predicates=p"
		tombstone = filter + " predicates.p.type=" + kafka + "predicates.RecordIsTombstone"
		ofOthers  = " predicates.p.type=" + kafka + "predicates.TopicNameMatches predicates.p.pattern=others"
		rekey     = "transforms=k transforms.k.fields=a,b transforms.k.type=" + kafka + "ValueToKey"
		headers   = "transforms=h transforms.h.type=" + kafka + "DropHeaders transforms.h.headers="
	)
	for settings, want := range map[string]connect.Copy{
		"transforms=u" + unwrap: {},
		"transforms=u transforms.u.delete.tombstone.handling.mode=drop" + unwrap: {DropsDeletes: true},
		"transforms=u,f" + unwrap + tombstone:                                    {DropsDeletes: true},
		"transforms=f" + tombstone:                                               {},
		"transforms=u,f" + unwrap + filter + ofOthers:                            {},
		"transforms=j transforms.j.type=jq transforms.j.filter=.after.open":      {Filters: true},
		"transforms=j transforms.j.type=jq transforms.j.value=.after":            {},
		"errors.tolerance=all":                                                   {Filters: true},
		rekey:                                                                    {KeyFields: []string{"a", "b"}},
		rekey + " transforms.k.predicate=p predicates=p" + ofOthers:              {},
		headers + "other":                                                        {},
		headers + "__troupe.copy":                                                {},
	} {
		var log bytes.Buffer
		s := Spec{Config: connect.Config{}, Log: slog.New(slog.NewTextHandler(&log, nil))}
		s.Plugins = connect.Plugins{Transforms: transform.All, Predicates: transform.Predicates}
		for setting := range strings.FieldsSeq(settings) {
			name, value, _ := strings.Cut(setting, "=")
			s.Config[name] = value
		}
		s.Copies = func(context.Context, []string) (map[string]connect.Copy, error) {
			return map[string]connect.Copy{"orders": {}}, nil
		}
		copies, err := copiesOf(s)(t.Context(), []string{"orders"})
		got := copies["orders"]
		want.Alone, want.Unchanged = true, got.Unchanged
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", settings, got, err)
		}
		if warned := log.Len() > 0; warned != strings.Contains(settings, "__troupe.copy") {
			t.Errorf("%s: the log has %q", settings, log.String())
		}
	}
}

func TestAConnectorWarnsOfACopyThatItNoLongerWrites(t *testing.T) {
	var log bytes.Buffer
	tables := map[string]connect.Copy{"old.orders": {Exists: true}, "new.orders": {Exists: true}}
	s := Spec{Config: connect.Config{}, Log: slog.New(slog.NewTextHandler(&log, nil))}
	s.ActiveTopics = func() ([]string, error) { return []string{"new.orders", "old.orders", "old.plain"}, nil }
	s.Copies = func(context.Context, []string) (map[string]connect.Copy, error) { return tables, nil }
	copies := copiesOf(s)
	expect := func(want string) {
		t.Helper()
		log.Reset()
		found, err := copies(t.Context(), []string{"new.orders"})
		if err != nil || len(found) != 1 || !strings.Contains(log.String(), want) || want == "" && log.Len() > 0 {
			t.Errorf("%v, %v; the log has %q, want %q", found, err, log.String(), want)
		}
	}
	expect("no longer writes to old.orders, whose")
	expect("")
	delete(tables, "old.orders")
	expect("no longer applies")
}
