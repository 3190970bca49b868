package state

import (
	"encoding/binary"
	"fmt"
)

// segmentMin is the least time that a segment covers, in milliseconds. Source: RocksDbWindowBytesStoreSupplier, segment interval.
const segmentMin = 60_000

// segment is the number of the segment that has a time.
func (s *Store) segment(time int64) int64 { return time / max(s.Retention/2, segmentMin) }

// place is the key of a row in the base, in scratch memory.
func (s *Store) place(key []byte, at At) []byte {
	s.key = appendPlace(s.key[:0], s.segment(at.Time), key, at)
	return s.key
}

func appendPlace(b []byte, segment int64, key []byte, at At) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(segment))
	b = binary.AppendUvarint(b, uint64(len(key)))
	b = append(b, key...)
	b = binary.BigEndian.AppendUint64(b, uint64(at.Time))
	return binary.BigEndian.AppendUint64(b, uint64(at.Extra))
}

func placeOf(local []byte) At {
	n := len(local)
	return At{Time: int64(binary.BigEndian.Uint64(local[n-16:])), Extra: int64(binary.BigEndian.Uint64(local[n-8:]))}
}

// KeyOf is the key of a row of a window or session, of the key that Scan gives.
func KeyOf(local []byte) ([]byte, At) {
	n, size := binary.Uvarint(local[8:])
	return local[8+size : 8+size+int(n)], placeOf(local)
}

// expired is the key before which nothing is retained any more, nil if there is no such.
func (s *Store) expired() []byte {
	if s.horizon() == None {
		return nil
	}
	return binary.BigEndian.AppendUint64(nil, uint64(s.segment(s.horizon())))
}

// logged is the key in the changelog of a key in the base.
func (s *Store) logged(local []byte) []byte {
	if s.Kind == KeyValue {
		return local
	}
	key, at := KeyOf(local)
	out := binary.BigEndian.AppendUint64(append(make([]byte, 0, len(key)+16), key...), uint64(at.Time))
	if s.Kind == Window {
		return binary.BigEndian.AppendUint32(out, uint32(at.Extra))
	}
	return binary.BigEndian.AppendUint64(out, uint64(at.Extra))
}

// local is the key in the base of a key in the changelog, in scratch memory.
func (s *Store) local(logged []byte) ([]byte, error) {
	tail := [...]int{KeyValue: 0, Window: 12, Session: 16}[s.Kind]
	n := len(logged) - tail
	switch {
	case n < 0:
		return nil, fmt.Errorf("the changelog of store %s has a key of %d bytes, but a timestamped key needs %d: does the topic belong to something else?", s.Name, len(logged), tail)
	case s.Kind == KeyValue:
		return logged, nil
	}
	at := At{Time: int64(binary.BigEndian.Uint64(logged[n:]))}
	if s.Kind == Window {
		at.Extra = int64(binary.BigEndian.Uint32(logged[n+8:]))
	} else {
		at.Extra = int64(binary.BigEndian.Uint64(logged[n+8:]))
	}
	return s.place(logged[:n], at), nil
}
