package adminapi

import (
	"cmp"
	"context"
	"mime"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/transport/admin/decoders"
	"github.com/troupe-broker/troupe/transport/internal/browse"
)

const (
	recordSlotsMax  = 4 // concurrent scans, and as many exports and writes
	recordSlotWait  = 10 * time.Second
	liveTailPause   = 500 * time.Millisecond // before each page
	exportTimeout   = time.Hour
	exportStallMax  = time.Minute // for the client to take one page
	exportPageLimit = 10_000
	protoBodyMax    = 3 << 20
)

// recordsAPI holds the bounds of one server.
type recordsAPI struct{ scans, exports, writes recordSlots }

func recordRoutes() []route {
	slots := func() recordSlots { return make(recordSlots, recordSlotsMax) }
	a := recordsAPI{slots(), slots(), slots()}
	produce := post("/topics/{name}/records", "Produce records", a.produce).withTimeout(time.Minute)
	register := produce.register
	produce.register = func(api huma.API, op huma.Operation) {
		register(api, op) // first, because huma reads a body that it knows of
		api.OpenAPI().Paths[op.Path].Post.RequestBody = &huma.RequestBody{
			Description: "Records in the form that GET returns: one object, JSON Lines or an array. At most 32 MiB.",
			Content:     map[string]*huma.MediaType{"application/json": {Schema: &huma.Schema{}}},
		}
	}
	return []route{
		get("/topics/{name}/records", "Read, search or tail committed records", a.read).showsContents(),
		rawRoute(http.MethodGet, "/topics/{name}/records/export", "Download records", a.export).
			changesNothing().showsContents().withTimeout(exportTimeout),
		post("/topics/{name}/records/search", "Read records with .proto files", a.readWithFiles).
			changesNothing().showsContents().withBodyMax(protoBodyMax),
		rawRoute(http.MethodPost, "/topics/{name}/records/export", "Download with .proto files", a.exportWithFiles).
			changesNothing().showsContents().withTimeout(exportTimeout).withBodyMax(protoBodyMax),
		produce,
		get("/topics/{name}/sample", "Find the schema of keys or values, and generate a sample", sampleRecord),
		post("/protobuf/messages", "List the messages of .proto files", listMessages).
			changesNothing().withBodyMax(protoBodyMax),
		post("/protobuf/encode", "Encode JSON with .proto files", encodeMessage).
			changesNothing().withBodyMax(2 * protoBodyMax),
	}
}

type recordSlots chan struct{}

func (s recordSlots) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(recordSlotWait):
		return refuse(http.StatusTooManyRequests, "too many requests for records are running", "try again later")
	}
}

func (s recordSlots) release() { <-s }

// RecordFilter is embedded in the inputs that select records. It is exported because huma skips unexported fields.
type RecordFilter struct {
	Name      string  `path:"name"`
	Partition []int32 `query:"partition" doc:"Separated by commas; default all."`
	From      string  `query:"from" doc:"newest, oldest, live, or as troupe consume -o: 42, 100:200, @-1h."`
	Key       string  `query:"key" doc:"The whole key."`
	Contains  string  `query:"contains" doc:"Text in the key, the value or a header."`
	Regex     string  `query:"regex" maxLength:"1000" doc:"A Go regular expression for the same."`
	Decode    bool    `query:"decode" doc:"Decode data with a schema ID through the registry, before filtering."`
	Raw       bool    `query:"raw" doc:"Decode only for the filter, and return the original bytes."`

	Filter       string `query:"filter" doc:"A CEL expression, such as value.cents > 100."`
	Columns      string `query:"columns" doc:"Fields to add to each record, such as value.cents,headers.source."`
	KeyDecoder   string `query:"key_decoder" doc:"auto, or a format such as int64, hex, msgpack or windowed."`
	ValueDecoder string `query:"value_decoder" doc:"As key_decoder, for values."`
}

// ProtoFiles is the body of the requests that may use a decoder protobuf:MESSAGE.
type ProtoFiles struct {
	Files []decoders.File `json:"files,omitempty" doc:"The .proto files or descriptor sets."`
}

func (f RecordFilter) query(c *caller, files []decoders.File) (q browse.Query, err error) {
	q = browse.Query{
		Topic: f.Name, Partitions: f.Partition, From: f.From, Key: f.Key, Contains: f.Contains, Regex: f.Regex,
		Raw: f.Raw, Filter: f.Filter, Columns: f.Columns, KeyDecoder: f.KeyDecoder, ValueDecoder: f.ValueDecoder,
		Files: files,
	}
	if f.Decode {
		q.Codec, err = recordCodec(c)
	} else if f.Filter+f.Columns+f.KeyDecoder+f.ValueDecoder != "" && c.server.config.Registry.url() != "" {
		q.Registry, err = recordCodec(c)
	}
	return q, err
}

// recordCodec returns a codec for one request, so its cache holds only schemas that the user may read now.
func recordCodec(c *caller) (*codec.Codec, error) {
	url, web, err := c.registry()
	if err != nil {
		return nil, err
	}
	client, err := sr.NewClient(sr.URLs(url), sr.HTTPClient(web))
	return codec.New(client), err
}

func (a recordsAPI) scan(ctx context.Context, c *caller, q browse.Query) (browse.RecordPage, error) {
	if err := c.server.clients.verify(ctx, c.pooled); err != nil { // an export can outlast a password
		return browse.RecordPage{}, err
	}
	if err := a.scans.acquire(ctx); err != nil {
		return browse.RecordPage{}, err
	}
	defer a.scans.release()
	return browse.Read(ctx, c.Client, q)
}

// RecordSearch selects one page. Like RecordExport, it is exported because huma skips unexported fields.
type RecordSearch struct {
	RecordFilter
	Cursor  string `query:"cursor" doc:"From the previous page of the same query."`
	Limit   int    `query:"limit" default:"50" minimum:"1" maximum:"1000"`
	Budget  int    `query:"budget_ms" default:"5000" minimum:"1" maximum:"5000" doc:"Respond after about this long."`
	Preview int    `query:"preview" minimum:"0" doc:"Truncate fields to this many bytes; decoded JSON becomes text."`

	files []decoders.File
}

// RecordExport selects the records of a file.
type RecordExport struct {
	RecordFilter
	Format string `query:"format" enum:"jsonl,csv" default:"jsonl"`

	files []decoders.File
}

func (a recordsAPI) readWithFiles(ctx context.Context, c *caller, in *struct {
	RecordSearch
	Body ProtoFiles
},
) (browse.RecordPage, error) {
	in.files = in.Body.Files
	return a.read(ctx, c, &in.RecordSearch)
}

func (a recordsAPI) exportWithFiles(ctx context.Context, c *caller, in *struct {
	RecordExport
	Body ProtoFiles
},
) (*huma.StreamResponse, error) {
	in.files = in.Body.Files
	return a.export(ctx, c, &in.RecordExport)
}

func (a recordsAPI) read(ctx context.Context, c *caller, in *RecordSearch) (browse.RecordPage, error) {
	q, err := in.query(c, in.files)
	if err != nil {
		return browse.RecordPage{}, err
	}
	q.Cursor, q.Limit, q.Preview, q.Budget = in.Cursor, in.Limit, in.Preview, time.Duration(in.Budget)*time.Millisecond
	if browse.IsLive(q.Cursor) {
		time.Sleep(liveTailPause)
	}
	return a.scan(ctx, c, q)
}

func (a recordsAPI) export(ctx context.Context, c *caller, in *RecordExport) (*huma.StreamResponse, error) {
	q, err := in.query(c, in.files)
	if err != nil {
		return nil, err
	}
	if q.From == "newest" || q.From == "live" {
		return nil, refuse(http.StatusBadRequest, "an export reads forward", "from=-100 takes each partition's end")
	}
	if in.Columns != "" && in.Format != "csv" {
		return nil, refuse(http.StatusBadRequest, "only CSV has columns", "add format=csv")
	}
	q.From, q.Limit, q.Unordered = cmp.Or(q.From, "oldest"), exportPageLimit, true
	if err := a.exports.acquire(ctx); err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, a.exports.release)
	first, err := a.scan(ctx, c, q)
	if err == nil && (len(first.Missing) == 0 || first.Scanned == 0) { // otherwise the other partitions are exported
		err = first.Gap()
	}
	if err != nil {
		return nil, err
	}
	return &huma.StreamResponse{Body: func(response huma.Context) {
		_, w := humago.Unwrap(response)
		types := map[string]string{"jsonl": "application/x-ndjson", "csv": "text/csv; charset=utf-8"}
		w.Header().Set("Content-Type", types[in.Format])
		w.Header().Set("Content-Disposition",
			mime.FormatMediaType("attachment", map[string]string{"filename": in.Name + "." + in.Format}))
		control := http.NewResponseController(w)
		_ = control.SetWriteDeadline(time.Now().Add(exportStallMax))
		err := browse.Export(w, in.Format == "csv", first, func(cursor string) (browse.RecordPage, error) {
			_ = control.SetWriteDeadline(time.Now().Add(exportStallMax))
			q.Cursor = cursor
			return a.scan(ctx, c, q)
		})
		if err != nil {
			_ = control.Flush()
			panic(http.ErrAbortHandler) // the status is sent: only a broken transfer makes the client report a failure
		}
	}}, nil
}
