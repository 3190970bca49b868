package browse

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/transport/admin/decoders"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

// Gap returns an error if the page may lack records that its query selects.
func (p RecordPage) Gap() error {
	switch {
	case len(p.Missing) > 0:
		return fmt.Errorf("cannot read %s", strings.Join(p.Missing, "; "))
	case p.Skipped > 0:
		return fmt.Errorf("%d offsets were deleted before they could be read", p.Skipped)
	}
	return p.registryErr
}

// Export writes a page and those that follow as JSON Lines or CSV. After a failure the output ends with a line that
// says so, which also keeps it from being imported by mistake. Unavailable partitions fail it only after all the others
// are written.
func Export(w io.Writer, csv bool, page RecordPage, next func(cursor string) (RecordPage, error)) (err error) {
	out := bufio.NewWriterSize(w, 64<<10) // keeps the first error for Flush
	if csv {
		_, _ = out.WriteString("partition,offset,timestamp,key,key_format,value,value_format,headers")
		for _, path := range page.Columns {
			_, _ = out.WriteString("," + csvCell(path))
		}
		_, _ = out.WriteString("\r\n")
	}
	var unavailable error
	for ; err == nil; page, err = next(page.Cursor) {
		if len(page.Missing) > 0 {
			unavailable, page.Missing = page.Gap(), nil
		}
		if err = page.Gap(); err != nil {
			break
		}
		for _, r := range page.Records {
			if csv {
				_, _ = out.WriteString(csvRow(r))
			} else if line, err := display.JSON(r); err != nil {
				return err
			} else {
				_, _ = out.Write(append(line, '\n'))
			}
		}
		if err := out.Flush(); err != nil || page.Cursor == "" && unavailable == nil {
			return err
		}
		if unavailable != nil && (page.Cursor == "" || page.Scanned == 0) {
			err = unavailable
			break
		}
	}
	_, _ = fmt.Fprintln(out, csvCell("INCOMPLETE EXPORT: "+err.Error()))
	_ = out.Flush()
	return err
}

func csvRow(r PageRecord) string {
	var headers []byte
	if len(r.Headers) > 0 {
		headers, _ = display.JSON(r.Headers)
	}
	row := fmt.Sprintf("%d,%d,%s,%s,%s,%s", *r.Partition, *r.Offset,
		csvCell(time.UnixMilli(*r.Timestamp).UTC().Format("2006-01-02T15:04:05.000Z")),
		csvData(r.Key, r.KeyBase64, r.KeyDecoded()), csvData(r.Value, r.ValueBase64, r.ValueDecoded()),
		csvCell(string(headers)))
	for _, doc := range r.Columns {
		row += "," + csvValue(doc)
	}
	return row + "\r\n"
}

// csvData returns two cells: a key or value, and its format.
func csvData(raw json.RawMessage, encoded *string, decoded recordjson.Decoded) string {
	switch {
	case encoded != nil:
		return csvCell(*encoded) + ",base64"
	case decoded.SchemaID != "":
		return csvCell(string(raw)) + ",json"
	case decoded.Decoder != "":
		return csvValue(string(raw)) + "," + decoded.Decoder
	case string(raw) == "null":
		return ",null"
	}
	var text string
	_ = json.Unmarshal(raw, &text)
	if !decoders.IsText([]byte(text)) {
		return csvCell(base64.StdEncoding.EncodeToString([]byte(text))) + ",base64"
	}
	return csvCell(text) + ",text"
}

// csvValue returns the cell of a JSON value: a string without its quotes, and a negative number unprotected.
func csvValue(doc string) string {
	var text string
	if strings.HasPrefix(doc, `"`) && json.Unmarshal([]byte(doc), &text) == nil && decoders.IsText([]byte(text)) {
		return csvCell(text)
	} else if strings.HasPrefix(doc, "-") && json.Valid([]byte(doc)) {
		return doc
	}
	return csvCell(doc)
}

// csvCell protects only what could be a formula, so that JSON and timestamps stay usable.
func csvCell(text string) string {
	if strings.IndexAny(text, "{[0123456789") != 0 {
		text = textfile.ProtectCell(text)
	}
	return textfile.QuoteCSV(text)
}
