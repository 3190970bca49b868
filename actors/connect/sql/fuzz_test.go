package sql

import (
	"errors"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// ours is all that a statement may have outside of quotes: whatever else is there comes from a record.
var ours = regexp.MustCompile(`^(?:[ (),=.?]|\[\]|\$?\d+|utf8mb4(?:_bin)?|INSERT INTO|VALUES|ON CONFLICT|DO NOTHING|DO UPDATE SET|EXCLUDED|ON DUPLICATE KEY UPDATE|DELETE FROM|WHERE|IN|AND|OR|UPDATE|SET|` +
	`CREATE TABLE|ALTER TABLE|ADD COLUMN|NOT NULL|PRIMARY KEY|CHARACTER|COLLATE|(?:TINY|SMALL|BIG)?INT(?:EGER)?|REAL|FLOAT|DOUBLE|PRECISION|BOOLEAN|(?:LONG)?(?:TEXT|BLOB)|BYTEA|NUMERIC|DECIMAL|` +
	`DATE|TIME(?:STAMP(?:TZ)?)?|JSONB?|UUID|(?:VAR)?CHAR|VARBINARY)*$`)

// harmless fails unless a statement has all names in quotes, and so many parameters.
func harmless(t *testing.T, d *dialect, statement string, parameters int) {
	parts := strings.Split(statement, d.quote)
	for i := 0; i < len(parts); i += 2 {
		parts[i/2] = parts[i]
	}
	outside := strings.Join(parts[:(len(parts)+1)/2], "")
	if len(parts)%2 == 0 || !ours.MatchString(outside) || strings.Count(outside, "?")+strings.Count(outside, "$") != parameters {
		t.Errorf("%s, for %d parameters", statement, parameters)
	}
}

// fieldNames has the columns of a table that takes any row of these schemas, and of the structs in them.
func fieldNames(known map[string]string, s *connect.Schema) {
	for i := 0; s != nil && i < len(s.Fields); i++ {
		known[s.Fields[i].Name] = s.Fields[i].Name
		fieldNames(known, s.Fields[i].Schema)
	}
}

// FuzzStatements has a record with schemas of its writer's choice, up to the statements that would make its table, and write or delete its row.
func FuzzStatements(f *testing.F) {
	record := func(name, fields, payload string) string {
		return `{"schema":{"type":"struct","name":"` + name + `","fields":[` + fields + `]},"payload":` + payload + `}`
	}
	const id, variable = `{"field":"id","type":"int32"}`, `{"field":"v","type":"struct","name":"io.debezium.data.VariableScaleDecimal","fields":[{"field":"scale","type":"int32"},{"field":"value","type":"bytes"}]}`
	const decimal = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2) --"}`
	for i, value := range []string{
		record("", id+`,{"field":"a\"`+"`"+`?; --","type":"string"},{"field":"t","type":"int64","name":"io.debezium.time.MicroTimestamp"}`, `{"id":1,"t":-1,"a\"`+"`"+`?; --":"__debezium_unavailable_value"}`),
		record("s.Envelope", `{"field":"op","type":"string"},{"field":"after","type":"struct","optional":true,"fields":[`+id+`]}`, `{"op":"u","after":{"id":1}}`),
		record("", `{"field":"m","type":"map","keys":{"type":"int8"},"values":{"type":"float"}},{"field":"d",`+decimal+`}`, `{"m":[[1,"NaN"]],"d":1.5}`), "",
		// These took gigabytes.
		record("", variable, `{"v":{"scale":2000000000,"value":"AQ=="}}`), record("", variable, `{"v":{"scale":-2000000000,"value":"AQ=="}}`),
		record("", `{"field":"d","type":"array","items":{`+decimal+`}}`, `{"d":[`+strings.Repeat("1e-99999,", 50)+`1]}`),
	} {
		f.Add(`a.b"`, record("", id, `{"id":1}`), value, uint8(i), uint8(i/3))
		f.Add("t", `{"schema":{"type":"bytes"},"payload":"AQ=="}`, value, uint8(i+1), uint8(3))
	}
	plugin, _ := connect.Plugins{Converters: convert.All}.Converter("JsonConverter")
	fuzztest.Run(f, func(t *testing.T, topic, key, value string, database, keys uint8) {
		json, _ := plugin.New(plugin.Settings.Filled(nil), false)
		r, d := connect.Record{Topic: topic}, []*dialect{postgres, mariadb, lite}[database%3]
		var err error
		if r.Key, err = json.Read(topic, []byte(key)); err == nil && value != "" {
			r.Value, err = json.Read(topic, []byte(value))
		}
		if err != nil {
			return
		}
		known := map[string]string{"id": "id", "__connect_topic": "__connect_topic",
			"__connect_partition": "__connect_partition", "__connect_offset": "__connect_offset"}
		fieldNames(known, r.Key.Schema)
		fieldNames(known, r.Value.Schema)
		table := &storedTable{keys: [][]string{{}}}
		for _, name := range known {
			table.columns = append(table.columns, &storedColumn{name: name, kind: kind(keys / 4), scale: 2})
		}
		m := &mapper{
			log:    slog.New(slog.DiscardHandler),
			tables: &tables{dialect: d, known: map[string]*storedTable{topic: table}, written: map[string][]string{}},
			naming: naming{format: "${topic}"}, fitter: fitter{dialect: d, zone: time.UTC}, mode: upsert,
			pkMode: []string{"record_key", "record_value", "kafka", "record_key"}[keys%4], deletes: true,
			pkFields: map[uint8][]string{3: {"id"}}[keys%4], layouts: map[schemas]*layout{}, topics: map[string]string{},
		}
		written, err := m.row(t.Context(), &r)
		if _, its := errors.AsType[*recordFault](err); err != nil && !its && !strings.Contains(err.Error(), "63 bytes") {
			t.Fatalf("%v is not blamed on the record", err)
		}
		if written == nil {
			return
		}
		l := written.layout
		steps([]*row{written, written}, upsert)
		harmless(t, d, d.insert(l, 2, true), 2*len(written.values))
		harmless(t, d, d.remove(l, 2), 2*l.keys)
		harmless(t, d, d.update(l), len(written.values)-l.kept)
		var columns []column
		for _, whole := range m.layouts { // there is one
			for i, c := range whole.fields {
				columns = append(columns, column{strings.Trim(whole.columns[i], d.quote), c.schema})
			}
		}
		for _, has := range []*storedTable{nil, {}} { // no table, and one without the columns
			statements, _ := (&tables{dialect: d, create: true, evolve: true, fold: m.fold,
				known: map[string]*storedTable{topic: has}}).change(topic, columns, columns, l.keys)
			for _, statement := range statements {
				harmless(t, d, statement, 0)
			}
		}
	})
}

// FuzzValues has what a database answers for a column of any kind. It becomes a value of the column's schema, or an error.
func FuzzValues(f *testing.F) {
	for k, text := range map[kind]string{int8s: "-128", float32s: "1e39", booleans: "t", binaries: "x", decimals: "-12.5", dates: "infinity", times: "-838:59:59.5", timestamps: "2024-02-29T23:59:59.5"} {
		f.Add(uint8(k), int8(2), text, false)
	}
	fuzztest.Run(f, func(t *testing.T, k uint8, scale int8, text string, number bool) {
		r := reading{kind: kind(k), scale: int32(scale), wall: time.FixedZone("", 3600)}
		if number && r.kind == timestamps {
			r.unit = time.Nanosecond
		}
		if v, err := r.value([]byte(text)); err == nil {
			if _, err := convert.PlainJSON().Write("t", connect.Data{Schema: r.schema(), Value: v}); err != nil && r.kind != dates && r.kind != times {
				t.Errorf("%q became %#v: %v", text, v, err)
			}
		}
	})
}

// FuzzSource has what a task of the source begins with: connection.url, which an error never quotes, and an offset.
func FuzzSource(f *testing.F) {
	f.Add("jdbc:postgresql://h/db?user=u&password=sesame&ssl=true&sslkey=/k", `{"timestamp":1500,"timestamp_nanos":500000001,"incrementing":7}`)
	f.Add("mysql://u:sesame@h:x/db?sslMode=required", `{"timestamp":"-9223372036854775808"}`)
	f.Add("sqlite://a b", `null`)
	fuzztest.Run(f, func(t *testing.T, address, kept string) {
		if u, _, err := parse(address); err == nil {
			fromJDBC(u)
			filesOf(u)
		} else if scheme, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(address), "jdbc:"), ":"); strings.Contains(err.Error(), "sesame") && !strings.Contains(strings.ToLower(scheme), "sesame") {
			t.Errorf("%q: %v", address, err)
		}
		o, _ := connecttest.Offset(kept)
		m := markOf(o)
		if again := markOf(m.position()); again.id != m.id || again.numbered != m.numbered || !again.at.Equal(m.at) && m.at.Year() >= 1 && m.at.Year() <= 9999 {
			t.Errorf("%+v became %+v", m, again)
		}
	})
}
