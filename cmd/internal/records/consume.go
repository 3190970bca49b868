package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/recordfilter"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

// ConsumeFlags are the flags of consume.
type ConsumeFlags struct {
	offsets    []string
	output     string
	format     string
	json       bool
	num        int64
	atEnd      bool
	tail       int64
	partitions []int32
	grep, key  string
	regex      bool
	group      string
	share, ack string
	exec       string
	protocol   string
	Committed  bool
	control    bool
	stopOnLoss bool
	decode     string
	fields     fieldFlags
}

func Consume(a *shell.App) *cobra.Command {
	f := &ConsumeFlags{}
	cmd := &cobra.Command{
		Use: "consume TOPIC...", Aliases: []string{"read"}, Short: "Read records",
		Long: "Read records and print them: the value of each on a line, unless -f, -J or an output format says otherwise.\n" +
			"Without an end, wait for more until interrupted.\n\nOFFSETS (-o)\n" + offsetHelp,
		Example: "  troupe consume orders                          # all records, then wait for new ones\n" +
			"  troupe consume orders -o -10 --exit-at-end     # the last ten of each partition\n" +
			"  troupe consume orders -o @-1h:end -J           # the last hour, as JSON\n" +
			"  troupe consume orders -f '%p@%o %k: %v\\n' -n 5  # rpk's format language\n" +
			"  troupe consume 'order.*' -r --grep error\n" +
			"  troupe consume orders --filter 'value.cents > 100'\n" +
			"  troupe consume counts -J --key-decoder windowed --value-decoder int64\n" +
			"  troupe consume jobs --share workers -n 1 --ack release   # print a record and release it\n" +
			"  troupe consume jobs --share workers --exec ./work.sh     # its exit status acknowledges each record",
		Args: shell.ArgCount(1, -1, "the name of at least one topic"), ValidArgsFunction: a.CompleteTopics,
	}
	shell.NoteShape[recordjson.Record](cmd)
	fs := cmd.Flags()
	fs.StringArrayVarP(&f.offsets, "offset", "o", nil, "where to begin and stop (see above; default start); also takes table|json|jsonl|yaml|help")
	fs.StringVar(&f.output, "output", "", "how to print records: value|table|json|jsonl|yaml|help (default value)")
	fs.StringVarP(&f.format, "format", "f", "", "print records in this format, as rpk: '%t %p %o %k %v\\n'")
	fs.BoolVarP(&f.json, "json", "J", false, "print one JSON object per line, which produce -J reads without loss")
	fs.Int64VarP(&f.num, "num", "n", 0, "stop after this many records")
	fs.BoolVarP(&f.atEnd, "exit-at-end", "e", false, "stop at the end offsets that the partitions had when the command started")
	tail := addTailFlag(cmd, &f.tail)
	fs.Int32SliceVarP(&f.partitions, "partitions", "p", nil, "only these partitions")
	fs.StringVar(&f.grep, "grep", "", "only records whose key, value or headers match this `REGEX`")
	fs.StringVar(&f.key, "key", "", "only records with exactly this `KEY`, as it is printed")
	fs.BoolVarP(&f.regex, "regex", "r", false, "the topics are regular expressions, each matching whole names")
	fs.StringVarP(&f.group, "group", "g", "", "read as a member of this consumer `GROUP` and commit what was read")
	fs.StringVar(&f.protocol, "protocol", ProtocolClassic, "group protocol: classic, or consumer (KIP-848)")
	fs.StringVar(&f.share, "share", "", "take records as a member of this share `GROUP`, a queue (KIP-932)")
	fs.StringVar(&f.ack, "ack", "accept", "how --share acknowledges each printed record: accept, release (redeliver) or reject")
	fs.StringVar(&f.exec, "exec", "", execHelp)
	fs.BoolVar(&f.Committed, "committed", false, "skip records of open and aborted transactions (read_committed)")
	fs.BoolVar(&f.control, "control", false, "also show control records (commit and abort markers)")
	fs.BoolVar(&f.stopOnLoss, "stop-on-data-loss", false,
		"fail if unread records are deleted or a log is truncated; default: warn")
	fs.StringVar(&f.decode, "decode", "", "print data that has a schema id as JSON; `PART` is key, value or all")
	fs.Lookup("decode").NoOptDefVal = "all"
	f.fields.add(fs)
	a.RegistryFlag(fs)
	_ = cmd.RegisterFlagCompletionFunc("group", a.CompleteGroups)
	_ = cmd.RegisterFlagCompletionFunc("share", a.CompleteGroups)
	shell.CompleteWords(cmd, "ack", "accept", "release", "reject")
	shell.CompleteWords(cmd, "protocol", ProtocolClassic, ProtocolConsumer)
	shell.CompleteWords(cmd, "output", "value", "table", "json", "jsonl", "yaml", "help")
	shell.CompleteWords(cmd, "offset", "start", "end", "table", "json", "jsonl", "yaml", "help")
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return runConsume(a, cmd.Context(), f, tail.take(args)) }
	return cmd
}

// splitOutput takes the output formats out of what -o was given: the two languages share no word.
func (f *ConsumeFlags) splitOutput() error {
	var offsets []string
	for _, v := range f.offsets {
		if shell.IsOutputFormat(v) {
			f.output = v
		} else {
			offsets = append(offsets, v)
		}
	}
	f.offsets = offsets
	if f.json && (f.output == "" || f.output == "jsonl") {
		f.output = "jsonl"
	}
	if f.format != "" && f.output != "" {
		return problem.Usage("one of -f, -J and --output", "-f and %q exclude each other", f.output)
	}
	if f.tail < -1 {
		return problem.Usage("--tail 10", "--tail %d is not a valid number of records", f.tail)
	}
	if f.tail >= 0 {
		if len(f.offsets) > 0 {
			return problem.Usage("-o -"+strconv.FormatInt(f.tail, 10)+" has the same effect", "--tail and -o exclude each other")
		}
		f.offsets = []string{"-" + strconv.FormatInt(f.tail, 10)}
	}
	return nil
}

func runConsume(a *shell.App, ctx context.Context, f *ConsumeFlags, topics []string) (err error) {
	if err := f.splitOutput(); err != nil {
		return err
	}
	if f.output == "help" {
		_, err := io.WriteString(a.Out, shell.ShapeFor[recordjson.Record]())
		return err
	}
	if err := f.checkExec(); err != nil {
		return err
	}
	within, err := admin.ParseRange(f.offsets, time.Now())
	if err != nil {
		return err
	}
	within.AtEnd = f.atEnd
	print, err := newRecordPrinter(a.Out, f)
	if err != nil {
		return err
	}
	keep, err := f.filter()
	if err != nil {
		return err
	}
	sink := &Sink{Print: print, Keep: withKey(f.key, keep), Left: f.num, control: f.control}
	if sink.decoder, err = newDecoder(a, ctx, f); err != nil {
		return err
	}
	defer func() { err = sink.decoder.finish(err) }()
	f.hintDecode(a, sink)
	if f.share != "" {
		return consumeShare(a, ctx, f, topics, sink)
	}
	if f.ack != "accept" {
		return problem.Usage("--share GROUP", "--ack needs a share group")
	}
	if f.group != "" {
		return consumeGroup(a, ctx, f, topics, within, sink)
	}
	return ConsumeDirect(a, ctx, f, topics, within, sink)
}

// filter is what --grep keeps.
func (f *ConsumeFlags) filter() (func(*kgo.Record) bool, error) {
	if f.grep == "" {
		return func(*kgo.Record) bool { return true }, nil
	}
	re, err := regexp.Compile(f.grep)
	if err != nil {
		return nil, problem.Usage("a Go regular expression", "bad --grep: %v", err)
	}
	match := recordfilter.Unescaping(re.Match)
	return func(r *kgo.Record) bool {
		return match(r.Value) || match(r.Key) || slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool {
			return re.MatchString(h.Key) || match(h.Value)
		})
	}, nil
}

// Sink prints records until it has had enough.
type Sink struct {
	Print recordPrinter
	Keep  func(*kgo.Record) bool
	Left  int64 // records still wanted; 0 is no limit
	Full  bool

	control bool // control records too
	decoder *decoder
}

func (s *Sink) put(r *kgo.Record) error {
	if s.Full || r.Attrs.IsControl() && !s.control {
		return nil
	}
	if selected, err := s.decoder.decode(r); err != nil || !selected || !s.Keep(r) {
		return err
	}
	if s.Left > 0 {
		s.Left--
		s.Full = s.Left == 0
	}
	return s.Print.Print(r)
}

// Isolation is the client's option for f.
func (f *ConsumeFlags) Isolation() kgo.Opt {
	if f.Committed {
		return kgo.FetchIsolationLevel(kgo.ReadCommitted())
	}
	return kgo.FetchIsolationLevel(kgo.ReadUncommitted())
}

// subscription is the client's options for what a member of a group reads.
func (f *ConsumeFlags) subscription(topics []string) ([]kgo.Opt, error) {
	if !f.regex {
		return []kgo.Opt{kgo.ConsumeTopics(topics...)}, nil
	}
	whole, err := admin.WholeNames(topics)
	if err != nil {
		return nil, err
	}
	return []kgo.Opt{kgo.ConsumeTopics(whole.String()), kgo.ConsumeRegex()}, nil
}

// ConsumeDirect reads partitions without a group, each from and until its own offsets.
func ConsumeDirect(a *shell.App, ctx context.Context, f *ConsumeFlags, topics []string, within admin.OffsetRange, out *Sink) error {
	c, err := a.Connect(ctx, f.DirectOptions()...)
	if err != nil {
		return err
	}
	defer c.Close()
	setup, cancel := c.WithTimeout(ctx)
	defer cancel()
	if topics, err = c.SelectTopics(setup, topics, f.regex); err != nil {
		return c.Explain(err)
	}
	parts, waiting, err := resolveAvailable(a, setup, c, f, topics, within)
	if err != nil {
		return c.Explain(err)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	t, found := NewTracker(nil), waiting.watch(ctx, c)
	for t.gaps.Stop = f.stopOnLoss; !out.Full && err == nil; {
		if err = t.begin(a, c, f, within, parts); err != nil {
			break
		}
		if len(t.Open) > 0 {
			err = Poll(a, ctx, c, f, t, out)
		}
		parts = nil
		if len(t.Open) > 0 || out.Full || err != nil {
			select {
			case parts = <-found:
			default:
			}
		} else if more, open := <-found; open {
			parts = more
		} else {
			return errors.Join(ctx.Err(), waiting.err(), t.Skipped(), out.Print.End())
		}
	}
	return errors.Join(c.Explain(err), out.Print.End())
}

// Poll waits for records once and prints those within the bounds.
func Poll(a *shell.App, ctx context.Context, c *admin.Client, f *ConsumeFlags, t *tracker, out *Sink) error {
	wait, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	fetches := c.PollFetches(wait)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := t.check(a, f, t.gaps.Check(ctx, c.Client, fetches)); err != nil {
		return err
	}
	truncated, err := f.reportTruncations(a, fetches)
	if err != nil {
		return err
	}
	for _, cut := range truncated {
		if p := t.Open[cut.TopicPartition]; p != nil {
			p.next, p.to = cut.resume, cut.bound(ctx, c, p.to, f.Committed)
		}
	}
	if err := fetchError(fetches); err != nil {
		return err
	}
	quiet := fetches.NumRecords() == 0
	for iter := fetches.RecordIter(); !iter.Done(); {
		r := iter.Next()
		if t.take(r) {
			if err := out.put(r); err != nil {
				return err
			}
		}
	}
	if quiet && t.bounded {
		if err := t.probeEnds(ctx, c, f.Committed); err != nil {
			return err
		}
	}
	if len(t.finished) > 0 {
		c.RemoveConsumePartitions(t.finished)
		t.finished = map[string][]int32{}
	}
	return out.Print.Flush()
}

// fetchError is the first error that waiting will not heal. Running out of the time to wait is none.
func fetchError(fetches kgo.Fetches) error {
	for _, e := range fetches.Errors() {
		if errors.Is(e.Err, context.DeadlineExceeded) {
			continue
		}
		if e.Topic == "" {
			return e.Err
		}
		return fmt.Errorf("topic %q partition %d: %w", e.Topic, e.Partition, e.Err)
	}
	return nil
}

// offsetHelp is the grammar of -o, as rpk and kcat have it.
const offsetHelp = `Where to begin and, optionally, where to stop (exclusive):

  start, end        the beginning or the end of each partition
  N                 an exact offset
  +N, -N            N after the start, N before the end
  A:B               from A until B, each one of the above; A: and :B are open
  @T                from a time
  @T1:T2            from a time until another; @:T2 from the start
    T is   2026-05-01, 2026-05-01T10:00:00Z, Unix seconds or milliseconds,
           -1h30m or 2d (so long ago)
    T2 may also be a length (@2026-05-01:1h) or "end"
    A time stands for the first offset with that timestamp or a later one. If timestamps are out of
    order, select by --filter 'timestamp < timestamp("2026-05-01T10:00:00Z")' instead.
  beginning, s@T, e@T are taken as kcat writes them; -o may be repeated: -o s@T -o e@T`
