package audit

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"strings"
	"time"
)

// Entry is one thing that happened. Attributes hold names and values as clients sent them; they are escaped.
type Entry struct {
	Time  time.Time
	Event string
	Attrs []slog.Attr
	// Refused names the client if it was refused something: of one that is refused again and again not every time is written by itself.
	Refused string
}

// Sink takes an entry, on any thread, and does not block. A nil one means that there is no trail.
type Sink func(Entry)

// Names of the entries that several rooms write or that the trail itself does.
const (
	EventRequest = "request"
	EventLogin   = "login"
	// EventDropped comes before the oldest file goes: what is before the entry that it names as the first one is no longer to be expected.
	EventDropped = "oldest entries dropped"
	EventStart   = "broker started"
	EventStop    = "broker stopped"
	EventLost    = "entries lost"
	EventMore    = "more was refused"
)

// Head is the number of an entry and its hash; the zero value stands before the first.
type Head struct {
	Number uint64
	Hash   [sha256.Size]byte
}

const (
	hashField = `,"hash":"`
	lineEnd   = "\"}\n"
	// tailLen is what the hash takes at the end of each line.
	tailLen = len(hashField) + 2*sha256.Size + len(lineEnd)
	// LineMax bounds a line, in bytes: of what would be longer only the event is written.
	LineMax = 256 << 10
	// textMax bounds each text of an entry, in bytes.
	textMax = 1024
)

// Size is about how many bytes an entry takes.
func (e *Entry) Size() int { return 256 + len(e.Event) + sizeOf(e.Attrs) }

func sizeOf(attrs []slog.Attr) (n int) {
	for _, a := range attrs {
		switch v := a.Value.Resolve(); v.Kind() {
		case slog.KindGroup:
			n += sizeOf(v.Group())
		case slog.KindString:
			n += min(len(v.String()), textMax)
		case slog.KindAny:
			if list, ok := v.Any().([]string); ok {
				for _, item := range list {
					n += len(item) + len(`"",`)
				}
			}
		}
		n += 32
	}
	return n
}

// Short is the entry without what will not be written of its texts: it holds no more memory than Size says.
func (e Entry) Short() Entry {
	e.Attrs = short(e.Attrs)
	return e
}

func short(attrs []slog.Attr) []slog.Attr {
	out := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		switch a.Value = a.Value.Resolve(); {
		case a.Value.Kind() == slog.KindGroup:
			a.Value = slog.GroupValue(short(a.Value.Group())...)
		case a.Value.Kind() == slog.KindString && len(a.Value.String()) > textMax:
			a.Value = slog.StringValue(strings.Clone(a.Value.String()[:textMax+1])) // one more, by which the encoder sees that it was longer
		}
		out[i] = a
	}
	return out
}

// encoder turns entries into lines.
type encoder struct {
	buf  bytes.Buffer
	json slog.Handler
}

func newEncoder() *encoder {
	e := &encoder{}
	e.json = slog.NewJSONHandler(&e.buf, &slog.HandlerOptions{ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
		switch {
		case len(groups) == 0 && a.Key == slog.LevelKey && a.Value.Any() == slog.LevelInfo: // that of write, not an attribute
			return slog.Attr{}
		case len(groups) == 0 && a.Key == slog.MessageKey:
			a.Key = "event"
		}
		if a.Value.Kind() == slog.KindString && len(a.Value.String()) > textMax {
			a.Value = slog.StringValue(strings.ToValidUTF8(a.Value.String()[:textMax], "") + "...")
		}
		return a
	}})
	return e
}

// add appends the line of an entry and returns the new head.
func (e *encoder) add(head Head, entry Entry) Head {
	from := e.buf.Len()
	e.write(head, entry)
	if e.buf.Len()-from > LineMax-tailLen {
		e.buf.Truncate(from)
		e.write(head, Entry{Time: entry.Time, Event: entry.Event, Attrs: []slog.Attr{slog.Bool("cut", true)}})
	}
	head = head.next(e.buf.Bytes()[from:])
	e.buf.WriteString(hashField)
	e.buf.WriteString(hex.EncodeToString(head.Hash[:]))
	e.buf.WriteString(lineEnd)
	return head
}

// write appends an entry as far as it is hashed.
func (e *encoder) write(head Head, entry Entry) {
	r := slog.NewRecord(entry.Time.UTC(), slog.LevelInfo, entry.Event, 0)
	r.AddAttrs(entry.Attrs...)
	r.AddAttrs(slog.Uint64("number", head.Number+1)) // the last one of a name counts for who reads JSON
	_ = e.json.Handle(context.Background(), r)       // a buffer takes everything
	e.buf.Truncate(e.buf.Len() - len("}\n"))
}

// next is the head after an entry, given without its hash.
func (h Head) next(content []byte) Head {
	return Head{h.Number + 1, sha256.Sum256(append(h.Hash[:], content...))}
}
