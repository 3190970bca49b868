package image

import "github.com/troupe-broker/troupe/actors/invariant"

func (r *ACLAdded) apply(f *fold) {
	invariant.Check(f.img.acls.Add(r.ACL), "record at metadata offset %d adds a rule that is there: %+v", f.offset, r.ACL)
	f.img.sizes[PartACLs] += aclSize(&r.ACL)
	f.img.ACLOffset = f.offset
	f.delta.ACLs = true
}

func (r *ACLRemoved) apply(f *fold) {
	invariant.Check(f.img.acls.Remove(r.ACL), "record at metadata offset %d removes a rule that is not there: %+v", f.offset, r.ACL)
	f.img.sizes[PartACLs] -= aclSize(&r.ACL)
	f.img.ACLOffset = f.offset
	f.delta.ACLs = true
}
