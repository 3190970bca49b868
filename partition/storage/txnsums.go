package storage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/partition/storage/format"
)

const (
	txnSumsName   = "txnindex-checkpoint"
	txnSumsHeader = "0\n"
	txnSumFormat  = "%d %d %x\n"
)

// TxnIndexCheckpoint returns the blocking work of persisting the checksums of the transaction indexes, for any
// goroutine; nil if the file is up to date.
func (l *Log) TxnIndexCheckpoint() func() error {
	var lines []byte
	for _, s := range l.all() {
		if n := s.aborted.Load(); n > 0 {
			lines = fmt.Appendf(lines, txnSumFormat, s.base, n, s.abortedSum)
		}
	}
	sh, sum := l.shared, crc32.Checksum(lines, castagnoli)
	if sum == sh.txnSumsWritten.Load() {
		return nil
	}
	dirty, truncations := slices.Clone(l.abortedDirty), l.truncations.Load()
	return func() error {
		if err := sh.storeAborted(dirty, truncations); err != nil {
			return err
		}
		sh.mu.Lock()
		defer sh.mu.Unlock()
		if sh.deleted.Load() {
			return nil
		}
		err := ReplaceFile(sh.files.fs, sh.dir, txnSumsName, append([]byte(txnSumsHeader), lines...))
		if err == nil {
			sh.txnSumsWritten.Store(sum)
		}
		return err
	}
}

// distrustAborted makes Open rebuild the transaction indexes from the segment at base on, by a line that none matches.
func distrustAborted(o Options, base int64) error {
	b, err := ReadFile(o.FS, o.Dir+"/"+txnSumsName)
	if errors.Is(err, fs.ErrNotExist) {
		b = []byte(txnSumsHeader)
	} else if err != nil {
		return err
	}
	return ReplaceFile(o.FS, o.Dir, txnSumsName, fmt.Appendf(b, txnSumFormat, base, math.MaxInt32, 0))
}

// sumAborted returns the checksum of the first n entries of the transaction index.
func (s *segment) sumAborted(n int32) (uint32, error) {
	if n == 0 {
		return 0, nil
	}
	f, err := s.file.files.fs.Open(s.path(txnIndexSuffix), false)
	if err != nil {
		return 0, err
	}
	sum := crc32.New(castagnoli)
	_, err = io.Copy(sum, io.NewSectionReader(f, 0, int64(n)*format.AbortedSize))
	return sum.Sum32(), errors.Join(err, f.Close())
}

// checkTxnSums returns the base of the first segment whose transaction index does not begin with the checkpointed
// entries; math.MaxInt64 if all do. An outdated checkpoint only costs a replay.
func (r *recovery) checkTxnSums() (int64, error) {
	from := int64(math.MaxInt64)
	if !r.hasTxnSums || len(r.segments) == 0 {
		return from, nil
	}
	b, err := ReadFile(r.o.FS, r.dir+"/"+txnSumsName)
	if err != nil {
		return 0, err
	}
	lines, d := strings.TrimPrefix(string(b), txnSumsHeader), segmentFiles{found: r.segments}
	r.txnSumsWritten.Store(crc32.Checksum([]byte(lines), castagnoli))
	for line := range strings.Lines(lines) {
		var base int64
		var n int32
		var want uint32
		if _, err := fmt.Sscanf(line, txnSumFormat, &base, &n, &want); err != nil || n <= 0 {
			return r.segments[0].base, nil
		}
		got, err := newSegment(r.files, r.dir, base).sumAborted(min(n, r.txns[base]))
		if err != nil {
			return 0, err
		}
		if base >= r.segments[0].base && (n > r.txns[base] || got != want) {
			from = min(from, r.segments[d.at(base)].base)
		}
	}
	return from, nil
}

// loadTxnSums ends Open: the caller is to rebuild the transaction indexes from the offset wrongFrom on.
func (r *recovery) loadTxnSums(wrongFrom int64) (err error) {
	if wrongFrom < r.report.AbortedFrom {
		r.note("transaction indexes differ from %s: rebuilding them from offset %d", txnSumsName, wrongFrom)
		r.report.AbortedFrom = wrongFrom
	}
	for _, s := range r.all() {
		s.abortedSum, err = s.sumAborted(s.aborted.Load())
		if err != nil {
			return err
		}
	}
	return nil
}
