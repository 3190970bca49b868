package controller

import (
	"fmt"
	"log/slog"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/quota"
)

// quotasMax bounds the entities with quotas: every node holds them all, some 150 bytes each. Kafka has no such bound.
const quotasMax = 100_000

// alterQuotas decides AlterClientQuotas, each entity by itself; one that is named twice is refused. Source: ClientQuotaControlManager.alterClientQuotas.
func (d *decider) alterQuotas(c *protocol.AlterQuotas) *protocol.QuotasAltered {
	out := &protocol.QuotasAltered{Answer: protocol.Answer{ID: c.ID}, Faults: make([]protocol.Fault, len(c.Entries))}
	entities, times := make([]protocol.QuotaEntity, len(c.Entries)), map[protocol.QuotaEntity]int{}
	for i, e := range c.Entries {
		if entities[i], out.Faults[i] = quota.EntityOf(e.Parts); !out.Faults[i].Failed() {
			times[entities[i]]++
		}
	}
	table := d.img.Quotas().Copy()
	for i, e := range c.Entries {
		f := &out.Faults[i]
		if !f.Failed() && times[entities[i]] > 1 {
			*f = fault(protocol.InvalidRequest, "Ignoring duplicate entity")
		}
		var records []image.Record
		if !f.Failed() {
			records, *f = d.quotaRecords(table, entities[i], e.Changes)
		}
		if !f.Failed() && !c.ValidateOnly {
			d.add(records...)
		}
	}
	return out
}

// quotaRecords is what changes of one entity come to, which the table has then.
func (d *decider) quotaRecords(table *quota.Table, of protocol.QuotaEntity, changes []protocol.QuotaChange) (out []image.Record, _ protocol.Fault) {
	seen := map[string]bool{}
	for _, c := range changes {
		if seen[c.Key] {
			return nil, fault(protocol.InvalidRequest, "Duplicate quota key "+c.Key)
		}
		seen[c.Key] = true
		key, known := protocol.QuotaKeyOf(c.Key)
		if c.Remove {
			if known && table.Get(of, key) > 0 {
				out = append(out, &image.QuotaChanged{Entity: of, Key: key})
			}
			continue
		}
		key, f := quota.Check(of, c.Key, c.Value)
		if !f.Failed() && table.Len() >= quotasMax && !table.Has(of) {
			f = fault(protocol.PolicyViolation, fmt.Sprintf("The cluster has reached its limit of %d users, clients and addresses with quotas; use default quotas to reduce their number.", quotasMax))
		}
		if f.Failed() {
			return nil, f
		}
		if table.Get(of, key) != c.Value {
			out = append(out, &image.QuotaChanged{Entity: of, Key: key, Value: c.Value})
		}
	}
	for _, r := range out {
		q := r.(*image.QuotaChanged)
		table.Set(of, q.Key, q.Value)
	}
	return out, protocol.Fault{}
}

// quota tells of a quota.
func (t *teller) quota(r *image.QuotaChanged) {
	var attrs []slog.Attr
	for _, p := range quota.Parts(r.Entity) {
		if p.Default {
			p.Name = "[default]"
		}
		attrs = append(attrs, slog.String(p.Type, p.Name))
	}
	attrs = append(attrs, slog.String("key", r.Key.String()))
	if before := t.img.Quotas().Get(r.Entity, r.Key); before > 0 {
		attrs = append(attrs, slog.Float64("before", before))
	}
	if r.Value == 0 {
		t.add("quota removed", attrs...)
		return
	}
	t.add("quota set", append(attrs, slog.Float64("value", r.Value))...)
}

// mutate counts that a client creates or deletes partitions, and refuses it if its quota has no room: with strict, else the client waits afterwards. What
// the broker does by itself is nobody's. Source: KIP-599, ReplicationControlManager, ControllerMutationQuotaManager.
func (d *decider) mutate(by protocol.Requester, strict bool, partitions int) protocol.Fault {
	of, ok := d.img.Quotas().Of(protocol.QuotaMutations, by.Principal, by.Client)
	if !ok || d.now.Mutations == nil || by.Principal == "" {
		return protocol.Fault{}
	}
	wait := d.now.Mutations.Count(of, d.now.Mono, partitions, strict)
	d.wait = max(d.wait, wait)
	if wait > 0 && strict {
		return fault(protocol.ThrottlingQuotaExceeded, protocol.ThrottlingQuotaExceeded.Text())
	}
	return protocol.Fault{}
}
