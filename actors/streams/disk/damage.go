package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func linkKey(commit uint64) []byte { return binary.BigEndian.AppendUint64([]byte{2}, commit) }

// link chains a commit to the one before: it puts its own number, and takes that one's away. Number 0 stays for ever.
//
// Pebble takes a manifest that ends early, or is not there, for what a crash has left, and puts the newest writes on top of whatever it finds. Rows of the commits in
// between are missing then, under an offset that says they are there. The chain shows that: the number of the last commit before the gap is still there, or 0 is not.
func (t *database) link(b *pebble.Batch) error {
	if t.commits++; t.commits == 1 {
		return errors.Join(b.Set(linkKey(0), nil, nil), b.Set(linkKey(1), nil, nil))
	}
	return errors.Join(b.SingleDelete(linkKey(t.commits-1), nil), b.Set(linkKey(t.commits), nil, nil))
}

// follow finds the number of the last commit, or that some are missing.
func (t *database) follow() error {
	it, err := t.db.NewIter(&pebble.IterOptions{LowerBound: linkKey(0)})
	if err != nil {
		return err
	}
	var links []uint64
	for ok := it.First(); ok && len(links) <= 2; ok = it.Next() {
		links = append(links, binary.BigEndian.Uint64(it.Key()[1:]))
	}
	switch err := it.Close(); {
	case err != nil || len(links) == 0:
		return err
	case len(links) != 2 || links[0] != 0:
		return fmt.Errorf("gap in the commit chain: %v", links)
	}
	t.commits = links[1]
	return nil
}

// damaged reports whether a database did not open because of what is in its files, and not because the system refused something or somebody has it open.
func damaged(path string, err error) bool {
	if _, refused := errors.AsType[*fs.PathError](err); refused && !errors.Is(err, fs.ErrNotExist) || errors.Is(err, errUnwritable) {
		return false
	}
	lock, err := pebble.LockDirectory(path, vfs.Default)
	return err == nil && lock.Close() == nil
}
