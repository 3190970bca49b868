package health

import (
	"context"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/cluster/controller"
)

// clusterWide finds what the metadata says of settings, users and new replicas. Only the active controller reports it.
func (s *Sources) clusterWide(context.Context) (out []condition.Found) {
	img := s.Cluster.Image()
	if img.ControllerID != s.NodeID {
		return nil
	}
	for _, difference := range controller.DifferingSettings(img) {
		out = append(out, condition.SettingsDiffer.On("", difference))
	}
	if growing := controller.Growing(img, s.Host.Images.Broker()); growing > 0 {
		f := condition.UnderReplicated.On("", fmt.Sprint("partitions that are still gaining replicas: ", growing))
		out = append(out, f.WithNext("wait, and stop no node meanwhile; 'troupe topic reassign' shows the progress"))
	}
	for _, user := range controller.DeletedUsersWithACLs(img) {
		f := condition.DeletedUserHasACLs.On(user, "the deleted user "+user+" still has ACLs")
		if slices.Contains(img.ScramUsers(), user) {
			f = condition.DeletedUserHasACLs.On(user, "the new user "+user+" has the ACLs of a deleted one")
			f = f.WithNext(f.Next + "; to keep them, set its password again with 'troupe user create --replace'")
		}
		out = append(out, f)
	}
	return out
}
