package main

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	partitions = 4
	accounts   = 23
	frameBytes = 5 // a zero and the schema ID
)

// schemaText is a version of the Avro schema of the records. Each renames the last field, so all have one encoding.
func schemaText(version int) string {
	return fmt.Sprintf(`{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},`+
		`{"name":"note","type":"string"},{"name":"extra_%d","type":"long","default":0}]}`, version)
}

func accountOf(id int64) string { return fmt.Sprint("account-", id%accounts) }

// partitionOf hashes the key as Java does, which durable actors need.
func partitionOf(id int64) int32 {
	r := &kgo.Record{Key: []byte(accountOf(id))}
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(r, partitions))
}

// encode returns the value of a record, which follows from its ID.
func encode(schemaID int, id int64) []byte {
	note := strings.Repeat(strconv.FormatInt(id*id, 36), int(id%30))
	value := binary.BigEndian.AppendUint32([]byte{0}, uint32(schemaID))
	value = binary.AppendVarint(value, id)
	value = binary.AppendVarint(value, int64(len(note)))
	value = append(value, note...)
	return binary.AppendVarint(value, id)
}

// decode returns the ID of a record, or -1, which was never sent, if the value is corrupt.
func decode(value []byte) int64 {
	if len(value) <= frameBytes {
		return -1
	}
	id, _ := binary.Varint(value[frameBytes:])
	if id < 0 || !slices.Equal(value[frameBytes:], encode(0, id)[frameBytes:]) {
		return -1
	}
	return id
}

// total is what Streams and the durable actors compute for each account.
type total struct{ Count, Sum int64 }

func (t total) add(id int64) total { return total{t.Count + 1, t.Sum + id} }
