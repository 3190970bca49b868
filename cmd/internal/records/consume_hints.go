package records

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

// decodeHinter suggests --decode at the first printed record that seems to have a schema ID.
type decodeHinter struct {
	recordPrinter
	app  *shell.App
	keys bool // they may be printed
	said bool
}

// hintDecode adds the hint to the printer, unless the user has chosen a decoder.
func (f *ConsumeFlags) hintDecode(a *shell.App, out *Sink) {
	d := out.decoder
	if a.Quiet || f.decode != "" || d != nil && (d.fields.showsKey || d.fields.showsValue) {
		return
	}
	keys := f.format != "" || f.output != "" && f.output != "value"
	out.Print = &decodeHinter{recordPrinter: out.Print, app: a, keys: keys}
}

func (h *decodeHinter) Print(r *kgo.Record) error {
	if !h.said && (hasSchemaID(r, r.Value, frame.ValueHeader) || h.keys && hasSchemaID(r, r.Key, frame.KeyHeader)) {
		h.said = true
		h.app.Say("note: records of %s seem to have a schema ID; --decode prints them as JSON", r.Topic)
	}
	return h.recordPrinter.Print(r)
}

// hasSchemaID rules out the ID 0, with which every small 64-bit integer starts.
func hasSchemaID(r *kgo.Record, data []byte, headerName string) bool {
	header := recordjson.LastHeader(r, headerName)
	if r.Attrs.IsControl() || header == nil && (len(data) == 0 || data[0] != 0) { // saves formatting an error
		return false
	}
	id, _, err := frame.Split(data, header)
	return err == nil && (id.IsGUID || id.Number > 0)
}

// hintTimeout bounds how long a hint delays consuming.
const hintTimeout = 3 * time.Second

// hintShareStart says so if the share group is about to skip existing records. After an error there is no hint:
// consuming reports those that matter.
func (f *ConsumeFlags) hintShareStart(a *shell.App, ctx context.Context, c *admin.Client, topics []string,
	at admin.SharePositions,
) {
	ctx, cancel := context.WithTimeout(ctx, hintTimeout)
	defer cancel()
	names, err := c.SelectTopics(ctx, topics, f.regex)
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(at, func(p admin.SharePosition) bool { return p.Topic == name && p.Start >= 0 })
	})
	if err != nil || len(names) == 0 {
		return
	}
	ranges, _ := c.ResolveRange(ctx, names, nil, admin.OffsetRange{}, false)
	i := slices.IndexFunc(ranges, func(p admin.PartitionRange) bool { return p.End > p.Start })
	if i >= 0 && startsAtEnd(ctx, c, f.share) {
		a.Say("note: a share group starts at the end, so %q skips the records already in %s", f.share, ranges[i].Topic)
		a.Say("  to read them, stop its members and run: troupe share offsets %s -t %s --to earliest",
			f.share, ranges[i].Topic)
	}
}

func startsAtEnd(ctx context.Context, c *admin.Client, group string) bool {
	described, err := c.DescribeResources(ctx, kmsg.ConfigResourceTypeGroupConfig, group)
	if err != nil {
		return false
	}
	return slices.ContainsFunc(described[0].Configs, func(s kmsg.DescribeConfigsResponseResourceConfig) bool {
		return s.Name == "share.auto.offset.reset" && display.OrEmpty(s.Value) == "latest"
	})
}
