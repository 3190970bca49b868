package image

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/quota"
)

func (r *QuotaChanged) apply(f *fold) {
	before := f.img.quotas.Set(r.Entity, r.Key, r.Value)
	f.img.sizes[PartQuotas] += quotaSize(&r.Entity, r.Value) - quotaSize(&r.Entity, before)
	f.delta.Quotas = true
}

// eachQuota calls f with the records of all quotas, in order, until it returns false.
func (m *Image) eachQuota(f func(*QuotaChanged) bool) {
	m.quotas.Each(func(e quota.Entry) bool {
		for key, value := range e.Values {
			if value > 0 && !f(&QuotaChanged{e.Entity, protocol.QuotaKey(key), value}) {
				return false
			}
		}
		return true
	})
}
