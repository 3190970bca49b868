package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const claimAdvice = "run 'troupe cluster tiering claim'"

// ownership is the actor's state of deciding whether it may write.
type ownership struct {
	// alone says that no other copy of the cluster has shown itself since the start.
	// Invariant: it never becomes false again.
	alone   bool
	lag     tiering.LagCheck // zero while the cluster owns the catalog
	foreign bool             // another owner has been reported
	moved   error            // says that the other owner has left the store
}

func owns(meta Metadata, c *tiering.Catalog) bool {
	return c.Cluster == meta.Cluster &&
		(meta.Includes(protocol.MetadataPosition(c.Metadata)) || mutation.Is(mutation.CopyOwnsBucket))
}

// mayCreate reports whether the bucket is empty, and the cluster has used none.
func (a *actor) mayCreate(meta Metadata) bool {
	return a.access.allowsWrites() && meta.HasTerm && meta.Store.ID == "" && a.lastRead > 0 &&
		len(meta.Active.Entries) == 0 && a.catalog == nil && a.failure == nil && a.mismatch == nil
}

func (a *actor) mayWrite(meta Metadata) bool { return a.access.allowsWrites() && a.mayContinue(meta) }

// mayContinue reports whether the next entry is this cluster's to write.
func (a *actor) mayContinue(meta Metadata) bool {
	c := a.catalog
	if c == nil || a.failure != nil || a.mismatch != nil || !meta.HasTerm || !owns(meta, c) ||
		meta.Store.ID != "" && meta.Store.ID != c.Store || !a.isRecorded(meta, c) || !a.mayUseLocation(meta) {
		return false
	}
	// Writing needs no new read first: if the original has written meanwhile, the sequence is taken.
	silence := a.Interval*3/2 + Tick(a.Interval)
	a.alone = a.alone || a.CleanStart || meta.Restoring || c.Metadata.ID == meta.Position.ID ||
		a.ctx.Now().Sub(time.UnixMilli(c.Time)) > silence || a.ctx.Mono()-a.firstReadAt > silence
	return a.alone
}

// ErrNotYet is the error of a commit before the catalog was read, or during the wait for an original after a crash.
var ErrNotYet = errors.New("the catalog of the object store is not writable yet")

// WhyReadOnly is the error for a commit to a catalog that is not writable.
func (h *Handle) WhyReadOnly() error {
	if open := h.Problems.List(); len(open) > 0 {
		return errors.New(open[0].Reason)
	}
	return ErrNotYet
}

// compare returns why a catalog that was found, or its absence, is not what the cluster has used. known is the one
// that the node has read before.
func compare(found, known *tiering.Catalog, meta Metadata) error {
	recorded := meta.Store
	mismatch := func(format string, args ...any) error {
		if meta.elsewhere() {
			return errElsewhere(meta, fmt.Sprintf(format, args...))
		}
		return &bucket.Error{Kind: bucket.Mismatch, Reason: fmt.Sprintf(format, args...) +
			": check remote.storage.url and restore the store, or continue without it and " + claimAdvice}
	}
	seen := max(recorded.Sequence, meta.Active.Sequence)
	if known != nil && found != nil && known.Store == found.Store && known.Claim >= found.Claim {
		seen = max(seen, known.Sequence)
	}
	switch {
	case recorded.ID == "" && len(meta.Active.Entries) == 0:
	case found == nil:
		return mismatch("the store has no catalog, but this cluster has uploaded to catalog %s", recorded.ID)
	case recorded.ID != "" && found.Store != recorded.ID:
		return mismatch("the store has catalog %s, but this cluster has uploaded to %s", found.Store, recorded.ID)
	case found.Sequence < seen:
		return mismatch("the catalog ends with entry %d, but this cluster has seen entry %d", found.Sequence, seen)
	case owns(meta, found) && found.Standing(meta.Active) == tiering.Diverged:
		return mismatch("the catalog does not continue entry %d of this cluster, so the brokers do not all reach "+
			"the same store", meta.Active.Sequence)
	}
	return nil
}

func damaged(err error) error {
	return &bucket.Error{Kind: bucket.Mismatch, Reason: fmt.Sprintf(
		"the catalog is corrupt or incomplete (%v): restore its objects, or give up the records that only they name, "+
			"which can be all uploaded ones, and %s", err, claimAdvice)}
}

// reportOwner keeps the problem of a catalog that this cluster must not write to.
func (a *actor) reportOwner(meta Metadata) {
	var foreign error
	if c := a.catalog; c == nil || owns(meta, c) {
		a.lag = tiering.LagCheck{}
	} else {
		foreign = cmp.Or(a.moved, a.whyForeign(c, meta))
	}
	a.foreign = foreign != nil
	if foreign == nil && !a.mayUseLocation(meta) {
		foreign = errElsewhere(meta, fmt.Sprintf("the nodes %v still name the active one",
			tiering.Users(meta.Active, meta.Nodes())))
	}
	a.Report(a.ctx, taskOwner, cmp.Or(a.mismatch, foreign))
}

// whyForeign describes a catalog that the cluster does not own. It returns nil while the metadata may only be behind.
func (o *ownership) whyForeign(c *tiering.Catalog, meta Metadata) error {
	switch {
	case c.Cluster != meta.Cluster:
		return errForeign("cluster " + c.Cluster + " owns the store")
	case tiering.MayBeAhead(c.Metadata, meta.Position) && !o.lag.Foreign(c.Metadata, meta.Includes, meta.Sync):
		return nil
	}
	return errForeign("the store was last written with cluster metadata that this broker does not have, " +
		"so the cluster was restored from a backup or a copy of it is running")
}

func errForeign(why string) error {
	return &bucket.Error{Kind: bucket.Foreign, Reason: why + ". Nothing is uploaded or deleted. " +
		"If the other cluster is gone for good, " + claimAdvice}
}
