package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/parquet-go/parquet-go"
	"github.com/tidwall/gjson"
	"github.com/twmb/avro/ocf"
)

// hadoopTable is the directory of an Iceberg table with a version-hint.text.
type hadoopTable string

// snapshot returns the current snapshot, which is empty before the first commit.
func (t hadoopTable) snapshot() gjson.Result {
	hint, _ := os.ReadFile(filepath.Join(string(t), "metadata/version-hint.text"))
	metadata, _ := os.ReadFile(fmt.Sprintf("%s/metadata/v%s.metadata.json", t, strings.TrimSpace(string(hint))))
	current := gjson.GetBytes(metadata, "current-snapshot-id").Raw
	for _, s := range gjson.GetBytes(metadata, "snapshots").Array() {
		if s.Get("snapshot-id").Raw == current {
			return s
		}
	}
	return gjson.Result{}
}

// rows is the count that the writer states.
func (t hadoopTable) rows() int64 { return t.snapshot().Get("summary.total-records").Int() }

// count returns the rows in the footers of the current data files, and the size of those files.
func (t hadoopTable) count() (rows, bytes int64, err error) {
	const deleted = 2
	err = eachAvro(t.snapshot().Get("manifest-list").Str, func(manifest map[string]any) error {
		return eachAvro(manifest["manifest_path"].(string), func(entry map[string]any) error {
			if entry["status"].(int32) == deleted {
				return nil
			}
			file := entry["data_file"].(map[string]any)
			size := file["file_size_in_bytes"].(int64)
			return withTableFile(file["file_path"].(string), func(f *os.File) error {
				data, err := parquet.OpenFile(f, size, parquet.SkipPageIndex(true))
				if err == nil {
					rows, bytes = rows+data.NumRows(), bytes+size
				}
				return err
			})
		})
	})
	return rows, bytes, err
}

func eachAvro(url string, visit func(map[string]any) error) error {
	return withTableFile(url, func(f *os.File) error {
		reader, err := ocf.NewReader(f)
		for err == nil {
			var record map[string]any
			if err = reader.Decode(&record); errors.Is(err, io.EOF) {
				return reader.Close()
			} else if err == nil {
				err = visit(record)
			}
		}
		return err
	})
}

func withTableFile(url string, use func(*os.File) error) error {
	f, err := os.Open(strings.TrimPrefix(url, "file:"))
	if err != nil {
		return err
	}
	return errors.Join(use(f), f.Close())
}
