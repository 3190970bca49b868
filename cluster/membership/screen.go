package membership

import (
	"encoding/binary"

	"github.com/troupe-broker/troupe/actors/codec"
)

// memberlist believes the lengths and counts in what it is given: 19 bytes make it allocate 6 GB. So it is given only messages of the kinds that nodes send each
// other, with all in them that they announce.

// The first byte of a message. Source: messageType in memberlist's net.go.
const (
	kindDead     = 5 // the last of those that are one struct: ping, indirect ping, ack, suspect, alive, dead
	kindPushPull = 6
	kindCompound = 7
	kindNack     = 11
	kindChecksum = 12
)

// statesMax bounds the nodes in an exchange, in which the dead stay for a while.
const statesMax = 10 * membersMax

// soundPacket reports whether a packet may go to memberlist.
func soundPacket(b []byte) bool {
	if len(b) > 5 && b[0] == kindChecksum {
		b = b[5:]
	}
	return soundMessage(b)
}

func soundMessage(b []byte) bool {
	switch {
	case len(b) < 2:
		return false
	case b[0] == kindCompound:
		return soundParts(int(b[1]), b[2:])
	case b[0] <= kindDead, b[0] == kindNack:
		_, _, err := codec.ScanForeign(b[1:])
		return err == nil
	}
	return false
}

// soundParts has the lengths of n messages, two bytes each, and then the messages.
func soundParts(n int, b []byte) bool {
	if len(b) < 2*n {
		return false
	}
	for lengths, rest := b[:2*n], b[2*n:]; len(lengths) > 0; lengths = lengths[2:] {
		length := int(binary.BigEndian.Uint16(lengths))
		if length > len(rest) || !soundMessage(rest[:length]) {
			return false
		}
		rest = rest[length:]
	}
	return true
}

// soundExchange reports whether a request or an answer may go to memberlist: a header that counts nodes, and the state of each.
func soundExchange(b []byte) bool {
	if len(b) == 0 || len(b) > exchangeMax || b[0] != kindPushPull {
		return false
	}
	rest, announced, err := codec.ScanForeign(b[1:])
	var states uint64
	for ; err == nil && len(rest) > 0; states++ {
		rest, _, err = codec.ScanForeign(rest)
	}
	return err == nil && announced <= states && states <= statesMax
}
