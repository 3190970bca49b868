package client

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/record"
)

// CheckCompression returns an error unless name is valid for Production.Compression.
func CheckCompression(name string) error {
	if codec, _ := record.ParseCodec(name); name != "" && name != codec.String() {
		return fmt.Errorf("unknown compression %q: use none, gzip, snappy, lz4 or zstd", name)
	}
	return nil
}
