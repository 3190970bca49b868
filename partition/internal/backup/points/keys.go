package points

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/partition/status"
)

// The key prefixes of backups. The others are relative to a series, as are those of chunks and pages.
const (
	Root           = "backups/"
	MetadataPrefix = "metadata/"
	// ReceiptsPrefix sorts first, so that a copy in the order of the keys has the entry of each receipt.
	ReceiptsPrefix = "acks/"
	PinsPrefix     = status.PinsPrefix
)

// SeriesPrefix begins the keys of a series.
func SeriesPrefix(series string) string { return Root + series + "/" }

// SeriesName names one of a cluster's series. The first has the number 1.
func SeriesName(cluster string, number int) string {
	return fmt.Sprintf("%s_%d", url.PathEscape(cluster), number)
}

// SeriesNumber is the inverse of SeriesName. It fails for a series of another cluster.
func SeriesNumber(cluster, series string) (number int, ok bool) {
	number, err := strconv.Atoi(series[strings.LastIndexByte(series, '_')+1:])
	return number, err == nil && series == SeriesName(cluster, number)
}

// Pin keeps a restore point, and all later ones, while a restore still reads it.
type Pin = status.Pin

// ParsePin is the inverse of Key.
func ParsePin(key string) (p Pin, ok bool) {
	parts := strings.Split(strings.TrimPrefix(key, PinsPrefix), "-")
	if len(parts) != 3 {
		return p, false
	}
	p.Restore = parts[1]
	p.Point, _ = strconv.ParseInt(parts[0], 10, 64) // the comparison finds the errors
	p.Expires, _ = strconv.ParseInt(parts[2], 10, 64)
	return p, p.Key() == key
}

// MetadataKey names an object with the cluster's metadata.
func MetadataKey(ticket int64, random uint64) string {
	return fmt.Sprintf("%s%020d-%016x", MetadataPrefix, ticket, random)
}

// MetadataTicket returns the ticket in such a key.
func MetadataTicket(key string) (ticket int64, ok bool) {
	digits, _, _ := strings.Cut(strings.TrimPrefix(key, MetadataPrefix), "-")
	ticket, err := strconv.ParseInt(digits, 10, 64)
	return ticket, err == nil && len(digits) == 20
}

// ReceiptKey names the object which says that an entry was written. Without it, a series that has lost its last entries
// would look intact.
func ReceiptKey(sequence int64) string { return fmt.Sprintf("%s%020d", ReceiptsPrefix, sequence) }

// ParseReceiptKey is the inverse of ReceiptKey.
func ParseReceiptKey(key string) (sequence int64, ok bool) {
	sequence, err := strconv.ParseInt(strings.TrimPrefix(key, ReceiptsPrefix), 10, 64)
	return sequence, err == nil && key == ReceiptKey(sequence)
}
