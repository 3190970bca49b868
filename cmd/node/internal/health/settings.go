package health

import (
	"context"

	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/cluster/controller"
)

// clusterWide finds what the metadata says of settings and users. Only the active controller reports it.
func (s *Sources) clusterWide(context.Context) (out []condition.Found) {
	img := s.Cluster.Image()
	if img.ControllerID != s.NodeID {
		return nil
	}
	for _, difference := range controller.DifferingSettings(img) {
		out = append(out, condition.SettingsDiffer.On("", difference))
	}
	for _, user := range controller.DeletedUsersWithACLs(img) {
		out = append(out, condition.DeletedUserHasACLs.On(user, "the deleted user "+user+" still has ACLs"))
	}
	return out
}
