package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/clienttime"
	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

const (
	produceBufferedRecordsMax = 100_000
	ProduceBufferedBytesMax   = 64 << 20
	ProduceBatchBytesDefault  = 1_000_012 // under Kafka's max.message.bytes of 1048588 with room for overhead, as Kafka's own producer
)

// ProduceFlags are the flags of produce.
type ProduceFlags struct {
	key, file, format, Codec, Acks string
	headers                        []string
	json, tombstone, raw           bool
	partition                      int32
	repartition, plain             bool
	BatchBytes                     int32
	delivery                       time.Duration
	output                         string
	echo                           string // format; empty for none
	transaction                    transaction
	keySchema, valueSchema         schemaFlags
}

// produceSummary is what produce has done.
type produceSummary struct {
	Records      int64   `json:"records" doc:"read from the input"`
	Acknowledged int64   `json:"acknowledged" doc:"acknowledged as --acks requires"`
	Failed       int64   `json:"failed" doc:"not acknowledged; a record that timed out may still have been written"`
	Bytes        int64   `json:"bytes" doc:"of keys, values and headers acknowledged"`
	Seconds      float64 `json:"seconds"`
	Transaction  string  `json:"transaction,omitempty" doc:"committed, aborted or unknown, if there was one; read_committed consumers skip aborted records"`
}

func (s produceSummary) Table() [][]string {
	return [][]string{
		{"RECORDS", "ACKNOWLEDGED", "FAILED", "BYTES", "SECONDS"},
		{display.Decimal(s.Records), display.Decimal(s.Acknowledged), display.Decimal(s.Failed), display.Decimal(s.Bytes), fmt.Sprintf("%.3f", s.Seconds)},
	}
}

func (s produceSummary) String() string {
	out := fmt.Sprintf("acknowledged %s of %s records, %s in %.2f s", humanize.Comma(s.Acknowledged), humanize.Comma(s.Records), humanize.IBytes(uint64(s.Bytes)), s.Seconds)
	if s.Seconds >= 1 {
		out += fmt.Sprintf(" (%s/s)", humanize.IBytes(uint64(float64(s.Bytes)/s.Seconds)))
	}
	if s.Transaction != "" {
		out += "; transaction " + s.Transaction
	}
	return out
}

func Produce(a *shell.App) *cobra.Command {
	p := &ProduceFlags{}
	cmd := &cobra.Command{
		Use: "produce [TOPIC]", Short: "Write records, one per line of standard input",
		Long: "Write records to a topic. Each line of standard input or --file is the value of one record, unless\n" +
			"-f or -J sets another format. Lines are decoded as text unless --raw is set.\n" +
			"A regular file is validated before its first record is written.\n\n" +
			"A missing topic is created if the broker allows it. Records are written idempotently with acks=all.\n" +
			"The command waits for all acknowledgements and reports their number.\n" + transactionHelp +
			"\nThe topic may also come from the input: %t in -f, \"topic\" with -J.",
		Example: "  troupe produce hello <<< 'first record'\n" +
			"  troupe produce orders -k customer-7 -H source:web < orders.txt\n" +
			"  troupe produce orders -f '%k:%v\\n' <<< 'key:value'\n" +
			"  troupe produce -f '%t %v\\n' --echo <<< 'orders first'\n" +
			"  troupe produce orders --schema orders-value --file orders.jsonl\n" +
			"  troupe consume orders -J -o :end | troupe produce copy -J",
		Args: shell.OneArgAndInput(0, "at most one topic", "records", "echo VALUE | troupe produce TOPIC"),

		ValidArgsFunction: a.CompleteTopics,
	}
	shell.NoteShape[produceSummary](cmd)
	f := cmd.Flags()
	f.StringVarP(&p.key, "key", "k", "", "key of every record")
	f.StringArrayVarP(&p.headers, "header", "H", nil, "header of every record, `KEY:VALUE`; may be repeated")
	f.StringVarP(&p.format, "format", "f", "", "how to read a record, as rpk: '%k:%v\\n', '%V{big32}%v'")
	f.BoolVarP(&p.json, "json", "J", false, "read JSON objects, as consume -J writes them")
	f.BoolVar(&p.raw, "raw", false, "split lines at LF only and keep all other bytes: CR, byte order marks, non-UTF-8")
	f.StringVar(&p.file, "file", "", "read `FILE` instead of standard input")
	f.StringVarP(&p.Codec, "compression", "z", "none", "none, gzip, snappy, lz4 or zstd")
	f.StringVar(&p.Acks, "acks", "all", "required acknowledgements: all (the ISR), leader or none")
	f.Int32VarP(&p.partition, "partition", "p", -1, "write to this partition instead of partitioning by key")
	f.BoolVar(&p.repartition, "repartition", false, "with -J, do not keep the partitions the records came from")
	f.BoolVar(&p.tombstone, "tombstones", false, "write empty values as null (tombstones)")
	f.BoolVar(&p.plain, "no-idempotence", false, "allow duplicates and reordering when a request is retried")
	f.Int32Var(&p.BatchBytes, "max-message-bytes", ProduceBatchBytesDefault, "largest batch to send, in `bytes` before compression")
	f.DurationVar(&p.delivery, "delivery-timeout", time.Minute, "give up when nothing is acknowledged for this long")
	f.StringVar(&p.echo, "echo", "", "print where each record was written, as text, jsonl or in a `FORMAT` as rpk's: '%t %p %o %k\\n'")
	f.Lookup("echo").NoOptDefVal = "text"
	f.BoolVar(&p.transaction.on, "transaction", false, "write the whole input in one transaction, or nothing of it")
	f.StringVar(&p.transaction.id, "transactional-id", "", "transactional `ID` (implies --transaction); default: a generated one")
	f.DurationVar(&p.transaction.timeout, "transaction-timeout", time.Minute, "the broker aborts a transaction that takes longer")
	p.valueSchema.register(f, "", "values")
	p.keySchema.register(f, "key-", "keys")
	a.RegistryFlag(f)
	_ = cmd.RegisterFlagCompletionFunc("transactional-id", a.CompleteTransactions)
	shell.CompleteWords(cmd, "compression", "none", "gzip", "snappy", "lz4", "zstd")
	shell.CompleteWords(cmd, "acks", "all", "leader", "none")
	f.StringVarP(&p.output, "output", "o", "none", "print a summary on standard output: none|"+shell.OutputFormats)
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return runProduce(a, cmd.Context(), p, args) }
	return cmd
}

func runProduce(a *shell.App, ctx context.Context, p *ProduceFlags, args []string) error {
	if p.output == "help" {
		_, err := io.WriteString(a.Out, shell.ShapeFor[produceSummary]())
		return err
	}
	write := func(io.Writer, any) error { return nil }
	if p.output != "none" {
		var err error
		if write, err = shell.OutputWriters(nil).WriterFor(p.output); err != nil {
			return err
		}
	}
	if err := p.loadSchemas(a, ctx); err != nil {
		return err
	}
	run, err := newProduction(a, p, args)
	if err != nil {
		return err
	}
	defer run.close()
	opts, err := p.Options()
	if err != nil {
		return err
	}
	c, err := a.Connect(ctx, opts...)
	if err != nil {
		return err
	}
	defer c.Close()
	if run.interactive {
		a.Say("Every line is a record for %s; Ctrl-D ends.", run.topic)
	}
	summary, err := run.all(ctx, c)
	if !a.Quiet {
		if run.blank > 0 && !p.raw && !p.tombstone {
			a.Say("warning: the records include %s", display.Count(run.blank, "blank line"))
		}
		a.Say("%s", summary)
	}
	return errors.Join(write(a.Out, summary), err)
}

// Options are the client's settings for p.
func (p *ProduceFlags) Options() ([]kgo.Opt, error) {
	opts := []kgo.Opt{
		kgo.AllowAutoTopicCreation(),
		kgo.MaxBufferedRecords(produceBufferedRecordsMax),
		kgo.MaxBufferedBytes(ProduceBufferedBytesMax),
		kgo.ProducerBatchMaxBytes(p.BatchBytes),
		kgo.RecordPartitioner(recordjson.Partitioner()),
	}
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	codec, ok := codecs[p.Codec]
	if !ok {
		return nil, problem.Usage("-z none|gzip|snappy|lz4|zstd", "unknown compression %q", p.Codec)
	}
	opts = append(opts, kgo.ProducerBatchCompression(codec))
	switch p.Acks {
	case "all", "-1":
	case "leader", "1":
		opts, p.plain = append(opts, kgo.RequiredAcks(kgo.LeaderAck())), true
	case "none", "0":
		opts, p.plain = append(opts, kgo.RequiredAcks(kgo.NoAck())), true
	default:
		return nil, problem.Usage("--acks all|leader|none", "invalid acks %q", p.Acks)
	}
	if p.transaction.wanted() {
		more, err := p.transaction.options(p.plain)
		return append(opts, more...), err
	}
	if p.plain {
		return append(opts, kgo.DisableIdempotentWrite()), nil
	}
	return append(opts, kgo.AllowIdempotentProduceCancellation()), nil
}

// production is one run of produce.
type production struct {
	app         *shell.App
	flags       *ProduceFlags
	topic       string
	headers     []kgo.RecordHeader
	source      recordSource
	input       io.Closer // nil for standard input
	file        *os.File  // the input, if it is a regular file
	interactive bool
	began       time.Time
	echo        *echo

	read, acked, failed, bytes atomic.Int64
	blank                      int // lines of plain text that became records

	mu    sync.Mutex
	cause error // of the first record that failed
	stop  context.CancelFunc

	rejections rejections
}

func newProduction(a *shell.App, p *ProduceFlags, args []string) (*production, error) {
	if p.delivery <= 0 {
		return nil, problem.Usage("--delivery-timeout 1m", "%s is not a valid timeout", p.delivery)
	}
	run := &production{app: a, flags: p, began: time.Now()}
	a.WrapConn = run.rejections.watch
	if len(args) > 0 {
		run.topic = args[0]
	} else if !p.json && !namesTopic(p.format) {
		return nil, problem.Usage("troupe produce TOPIC, or %t in -f", "no topic given")
	}
	for _, h := range p.headers {
		i := strings.IndexAny(h, ":=")
		if i <= 0 {
			return nil, problem.Usage("-H KEY:VALUE", "%q is not a valid header", h)
		}
		run.headers = append(run.headers, kgo.RecordHeader{Key: h[:i], Value: []byte(h[i+1:])})
	}
	in := a.In
	if p.file != "" {
		f, err := os.Open(p.file)
		if err != nil {
			return nil, err
		}
		in, run.input = f, f
	}
	run.file = regularFile(in)
	run.interactive = p.file == "" && a.InTTY
	var err error
	if run.echo, err = newEcho(a.Out, p.echo, p.Acks); err != nil {
		return nil, err
	}
	run.source, err = newSource(in, p)
	return run, err
}

func (run *production) close() {
	if run.input != nil {
		run.input.Close()
	}
}

func (run *production) summary() produceSummary {
	return produceSummary{
		Records: run.read.Load(), Acknowledged: run.acked.Load(), Failed: run.failed.Load(), Bytes: run.bytes.Load(),
		Seconds: time.Since(run.began).Seconds(),
	}
}

// all runs the production, in a transaction if one is asked for, and tells what came of it.
func (run *production) all(ctx context.Context, c *admin.Client) (summary produceSummary, err error) {
	if err := run.validate(ctx, c); err != nil {
		return run.summary(), err
	}
	var outcome string
	if run.flags.transaction.wanted() {
		outcome, err = run.runTransaction(ctx, c)
	} else {
		err = run.run(ctx, c)
	}
	summary = run.summary()
	summary.Transaction = outcome
	return summary, errors.Join(err, run.echo.end())
}

// errStalled ends a production in which nothing was acknowledged for --delivery-timeout. The client's own timeout is not used: it
// counts from the timestamp of a record, and a copied record is old.
var errStalled = errors.New("no acknowledgement in time")

// run reads, sends and waits. After a failed record, or when interrupted, nothing more is read; what was sent is waited for.
func (run *production) run(ctx context.Context, c *admin.Client) error {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	run.stop = stop
	sending, abort := context.WithCancelCause(context.WithoutCancel(ctx))
	defer abort(nil)
	unwatch := run.watch(abort)
	readErr := run.pump(reading, sending, c)
	flushErr := c.Flush(sending)
	unwatch()
	run.mu.Lock()
	defer run.mu.Unlock()
	switch {
	case run.cause != nil:
		return c.Explain(run.rejections.explain(ctx, c, run.cause))
	case readErr != nil && !errors.Is(readErr, context.Canceled):
		if run.flags.transaction.wanted() {
			return readErr
		}
		return withWritten(readErr, run.acked.Load())
	case errors.Is(context.Cause(sending), errStalled): // before any record was given up by the client
		return c.Explain(run.stalled(errStalled))
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return c.Explain(flushErr)
}

// pump moves records from the input to the client. Reading happens on its own goroutine, because a read of a terminal cannot be
// interrupted.
func (run *production) pump(ctx, sending context.Context, c *admin.Client) error {
	type item struct {
		record *kgo.Record
		err    error
	}
	items := make(chan item, 256)
	go func() {
		for {
			r, err := run.source.next()
			select {
			case items <- item{r, err}:
			case <-ctx.Done():
				return
			}
			if err != nil {
				return
			}
		}
	}()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case it := <-items:
			if it.err == io.EOF {
				return nil
			}
			if it.err != nil {
				return run.unreadable(run.read.Load()+1, it.err)
			}
			if err := run.send(sending, c, it.record); err != nil {
				return err
			}
		}
	}
}

// complete applies the flags to record n.
func (run *production) complete(n int64, r *kgo.Record) error {
	if run.topic != "" {
		r.Topic = run.topic
	}
	if r.Topic == "" {
		return problem.Usage("troupe produce TOPIC", "record %d names no topic", n)
	}
	if !r.Timestamp.IsZero() {
		if err := clienttime.Check(r.Timestamp.UnixMilli()); err != nil {
			return problem.Usage("", "record %d: %v", n, err)
		}
	}
	if run.flags.key != "" {
		r.Key = []byte(run.flags.key)
	}
	if run.flags.tombstone && len(r.Value) == 0 {
		r.Value = nil
	}
	if run.flags.repartition {
		r.Partition = -1
	}
	if run.flags.partition >= 0 {
		r.Partition = run.flags.partition
	}
	r.Headers = append(r.Headers, run.headers...)
	return nil
}

// send completes a record and hands it to the client.
func (run *production) send(ctx context.Context, c *admin.Client, r *kgo.Record) error {
	n := run.read.Add(1)
	if _, plain := run.source.(lineSource); plain && textfile.Blank(r.Value) {
		run.blank++
	}
	if err := run.complete(n, r); err != nil {
		return err
	}
	size := batches.Size(r)
	c.Produce(ctx, r, func(r *kgo.Record, err error) {
		if ctx.Err() != nil && err != nil {
			err = context.Cause(ctx)
		}
		run.done(n, size, r, err)
	})
	return nil
}

// done is called once for every record.
func (run *production) done(n, size int64, r *kgo.Record, err error) {
	if err == nil {
		run.acked.Add(1)
		run.bytes.Add(size)
		run.echo.wrote(n, r, run.interactive)
		if run.interactive && run.echo == nil && !run.app.Quiet {
			run.app.Say("  partition %d offset %d", r.Partition, r.Offset)
		}
		return
	}
	run.failed.Add(1)
	run.mu.Lock()
	run.rejections.failed(n, r)
	if run.cause == nil {
		run.cause = run.failure(n, size, r, err)
	}
	run.mu.Unlock()
	run.stop()
}

// failure says why record n was not written.
func (run *production) failure(n, size int64, r *kgo.Record, err error) error {
	err = fmt.Errorf("record %d for %s: %w", n, r.Topic, err)
	switch {
	case errors.Is(err, kerr.MessageTooLarge) && size > int64(run.flags.BatchBytes):
		return &problem.Error{
			What: fmt.Sprintf("record %d for %s is too large", n, r.Topic), Why: fmt.Sprintf("%s, and --max-message-bytes is %s", humanize.IBytes(uint64(size)), humanize.IBytes(uint64(run.flags.BatchBytes))),
			Next:  fmt.Sprintf("--max-message-bytes %d, and on the topic: troupe topic alter %s --set max.message.bytes=%d", size+1024, r.Topic, size+1024),
			Cause: err,
		}
	case strings.Contains(err.Error(), "invalid record partitioning choice"):
		return missingPartition(n, r.Topic, r.Partition, err)
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return &problem.Error{What: fmt.Sprintf("no topic %q", r.Topic), Why: "the broker does not create topics automatically", Next: "troupe topic create " + r.Topic, Kind: problem.NotFound, Cause: err}
	case errors.Is(err, errStalled):
		return run.stalled(err)
	}
	return err
}

func missingPartition(n int64, topic string, partition int32, cause error) error {
	return &problem.Error{
		What: fmt.Sprintf("record %d: topic %q has no partition %d", n, topic, partition), Kind: problem.NotFound,
		Next: "troupe topic describe " + topic + "; --repartition partitions by key", Cause: cause,
	}
}

// stalled is the problem of a production in which nothing was acknowledged for too long.
func (run *production) stalled(err error) error {
	return &problem.Error{
		What: err.Error(), Why: "nothing was acknowledged for " + run.flags.delivery.String() + "; records that were sent may have been written",
		Next: "'troupe why TOPIC' and 'troupe doctor' look for the cause; --delivery-timeout waits longer", Kind: problem.Timeout, Cause: err,
	}
}

// watch draws a line of progress a second on a terminal, and aborts a production that stalls, until the returned function is called.
func (run *production) watch(abort context.CancelCauseFunc) (stop func()) {
	draw := run.app.ErrTTY && !run.app.Quiet && !run.interactive
	done, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(min(time.Second, run.flags.delivery))
		defer tick.Stop()
		acked, since := int64(-1), time.Now()
		for {
			select {
			case <-done:
				if draw {
					fmt.Fprint(run.app.Err, "\r\x1b[K")
				}
				return
			case <-tick.C:
			}
			s := run.summary()
			if s.Acknowledged != acked || s.Acknowledged == s.Records {
				acked, since = s.Acknowledged, time.Now()
			}
			if time.Since(since) >= run.flags.delivery {
				abort(errStalled)
			}
			if draw {
				fmt.Fprintf(run.app.Err, "\r\x1b[K%s", s)
			}
		}
	}()
	return func() { close(done); <-stopped }
}
