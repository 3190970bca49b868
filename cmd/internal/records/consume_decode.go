package records

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

// decodeWarningsMax bounds the warnings about single records; the rest are only counted.
const decodeWarningsMax = 10

// decoder implements consume --decode, the named decoders and --filter. What it cannot decode keeps its bytes and is
// reported. A failure of the registry stops the command before the record is printed or committed.
type decoder struct {
	app          *shell.App
	ctx          context.Context
	codec        *codec.Codec
	keys, values bool
	failed       int      // records
	fields       *fields  // nil without their flags
	warned       []string // at most decodeWarningsMax
}

// decodedRecord travels to the printers in the record's context, with its zero value as the key.
type decodedRecord struct{ key, value recordjson.Decoded }

// newDecoder returns nil if no flag needs one.
func newDecoder(a *shell.App, ctx context.Context, f *ConsumeFlags) (d *decoder, err error) {
	d = &decoder{app: a, ctx: ctx, keys: f.decode == "key", values: f.decode != "key" && f.decode != ""}
	d.fields, err = newFields(ctx, f)
	if err != nil {
		return nil, err
	}
	switch f.decode {
	case "":
		if d.fields == nil && f.fields.countMapEntries {
			return nil, problem.Usage("add --decode", "--count-map-entries applies only to decoded records")
		}
		if d.fields == nil {
			return nil, nil
		}
	case "all":
		d.keys = f.format+f.grep+f.key != "" || f.output != "" && f.output != "value" // otherwise they are unused
	case "key", "value":
	default:
		return nil, problem.Usage("--decode, --decode=key or --decode=value", "invalid --decode=%s", f.decode)
	}
	client, err := a.Registry(false)
	d.codec = codec.New(client)
	if f.fields.countMapEntries {
		d.codec = d.codec.CountingMapEntries()
	}
	return d, err
}

// decode replaces the key and value of r with JSON, and reports whether --filter selects it.
func (d *decoder) decode(r *kgo.Record) (selected bool, err error) {
	if d == nil || r.Attrs.IsControl() {
		return d == nil || d.fields == nil || d.fields.expression == nil, nil
	}
	var result decodedRecord
	var keyDone, valueDone bool
	if d.fields != nil {
		if selected, err = d.applyFields(r, &result); !selected || err != nil {
			return false, err
		}
		keyDone, valueDone = d.fields.showsKey, d.fields.showsValue
	}
	if header := recordjson.LastHeader(r, frame.KeyHeader); d.keys && !keyDone {
		// Plain keys are usual beside values with a schema.
		if _, _, plain := frame.Split(r.Key, nil); plain == nil || header != nil || !d.values {
			result.key, err = d.replace(r, "key", &r.Key, header)
		}
	}
	if d.values && !valueDone && err == nil {
		result.value, err = d.replace(r, "value", &r.Value, recordjson.LastHeader(r, frame.ValueHeader))
	}
	if result.key.Failure != "" || result.value.Failure != "" {
		d.failed++
	}
	if r.Context == nil {
		r.Context = d.ctx
	}
	r.Context = context.WithValue(r.Context, decodedRecord{}, result)
	return true, err
}

func (d *decoder) replace(r *kgo.Record, part string, data *[]byte, header []byte) (recordjson.Decoded, error) {
	if *data == nil {
		return recordjson.Decoded{}, nil
	}
	result, err := recordjson.Decode(d.ctx, d.codec, r.Topic+"-"+part, data, header)
	d.warn(r, result.Warning)
	return result, d.report(r, part, err)
}

// warn reports each ambiguity with the first record that has it.
func (d *decoder) warn(r *kgo.Record, warnings ...string) {
	for _, w := range warnings {
		if w != "" && len(d.warned) < decodeWarningsMax && !slices.Contains(d.warned, w) {
			d.warned = append(d.warned, w)
			d.app.Say("warning: from offset %d of %s-%d: %s; --count-map-entries selects that reading",
				r.Offset, r.Topic, r.Partition, w)
		}
	}
}

// report warns of a key or value that was not decoded, and returns an error if the registry failed.
func (d *decoder) report(r *kgo.Record, part string, err error) error {
	if err == nil {
		return nil
	}
	where := fmt.Sprintf("cannot decode the %s at offset %d of %s-%d", part, r.Offset, r.Topic, r.Partition)
	if errors.Is(err, codec.ErrRegistry) {
		return shell.RegistryProblem(fmt.Errorf("%s: %w", where, err))
	}
	if d.failed < decodeWarningsMax {
		d.app.Say("warning: %s: %v", where, err)
	} else if d.failed == decodeWarningsMax {
		d.app.Say("warning: more records cannot be decoded; their number follows at the end")
	}
	return nil
}

// finish adds the undecoded records to err, the result of consuming.
func (d *decoder) finish(err error) error {
	if d != nil && d.fields != nil {
		err = d.finishFilter(err)
	}
	if d == nil || d.failed == 0 {
		return err
	}
	summary := "left " + display.Count(d.failed, "record") + " undecoded"
	if err != nil {
		d.app.Say("warning: %s", summary)
		return err
	}
	return &problem.Error{What: summary, Next: "-J shows the reason with each record; --decode=value ignores keys"}
}

// recordOf returns the JSON form of r, with a decoded key and value as JSON instead of text.
func recordOf(r *kgo.Record) recordjson.Record {
	var result decodedRecord
	if r.Context != nil {
		result, _ = r.Context.Value(decodedRecord{}).(decodedRecord)
	}
	return recordjson.OfDecoded(r, result.key, result.value)
}
