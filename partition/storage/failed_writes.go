package storage

import "github.com/troupe-broker/troupe/actors/mutation"

// repairFailedWrites gives the disk what only the page cache has of the files that the scan will read: those from byte
// pos of the k-th segment on. Otherwise the scan would find nothing missing, and the journal would be cleared.
func (r *recovery) repairFailedWrites(k int, pos int64) error {
	if mutation.Is(mutation.TrustCachedPages) {
		return nil
	}
	if k == len(r.segments)-1 && pos == r.segments[k].size {
		return nil
	}
	for _, s := range r.segments[k:] {
		if err := r.repairFile(offsetName(s.base, logSuffix), pos, s.size); err != nil {
			return err
		}
		pos = 0
		for _, suffix := range []string{indexSuffix, timeIndexSuffix, txnIndexSuffix} {
			name := offsetName(s.base, suffix)
			if err := r.repairFile(name, 0, r.sizes[name]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *recovery) repairFile(name string, from, size int64) error {
	if from >= size {
		return nil
	}
	repaired, err := r.o.FS.RepairFailedWrites(r.dir+"/"+name, from)
	if repaired > 0 {
		r.note("wrote %d bytes of %s again: an earlier write had failed", repaired, name)
	}
	return err
}
