package controller

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// initial returns the features that a cluster begins with at a level. It lowers none.
func initial(img *image.Image, level int16) (out []image.Record) {
	for _, f := range image.Features(level) {
		if f.Recorded() && img.Feature(f.Name) < f.Max {
			out = append(out, &image.FeatureLevelSet{Name: f.Name, Level: f.Max})
		}
	}
	return out
}

// Upgrade returns the records that raise the metadata of an earlier release to image.LevelOldest, or none. They must be
// committed before any other decision. What else the levels have added follows from the controller's term and from the
// registrations of the nodes.
func Upgrade(img *image.Image) (out []image.Record) {
	switch {
	case img.ClusterID == "" || img.Level() >= image.LevelOldest:
		return nil
	case img.Level() == 0: // written before there were levels
		return initial(img, image.LevelOldest)
	}
	for _, f := range image.Features(image.LevelOldest) {
		if f.Recorded() && img.Feature(f.Name) < f.Min { // a feature that the operator has lowered stays so
			out = append(out, &image.FeatureLevelSet{Name: f.Name, Level: f.Min})
		}
	}
	return out
}

// updateFeatures changes the levels of all the features that are named, or of none. Source: FeatureControlManager.updateFeatures.
func (d *decider) updateFeatures(c *protocol.UpdateFeatures) *protocol.FeaturesUpdated {
	out := &protocol.FeaturesUpdated{Answer: protocol.Answer{ID: c.ID}}
	var records []image.Record
	for _, u := range c.Features {
		if reason := d.refusedLevel(u); reason != "" {
			out.Fault = fault(protocol.InvalidUpdateVersion, fmt.Sprintf("Invalid update version %d for feature %s. %s", u.Level, u.Name, reason))
			return out
		}
		if u.Level != d.img.Feature(u.Name) {
			records = append(records, &image.FeatureLevelSet{Name: u.Name, Level: u.Level})
		}
	}
	if !c.ValidateOnly {
		d.add(records...)
	}
	return out
}

// refusedLevel is why a feature cannot have a level; empty if it can. Source: FeatureControlManager.updateFeature.
func (d *decider) refusedLevel(u protocol.FeatureUpdate) string {
	before := d.img.Feature(u.Name)
	if u.Way < protocol.Upgrade || u.Way > protocol.UnsafeDowngrade {
		return "The controller does not support the given upgrade type."
	}
	if u.Level < 0 {
		return "A feature version cannot be less than 0."
	}
	if reason := d.unsupported(u); reason != "" {
		return reason
	}
	switch {
	case u.Level < before && u.Way == protocol.Upgrade:
		return "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade."
	case u.Level > before && u.Way != protocol.Upgrade:
		return "Can't downgrade to a newer version."
	case u.Level < before && u.Name == image.LevelFeature:
		return fmt.Sprintf("Cannot downgrade: data written since level %d was finalised may be unreadable at lower levels.", before)
	}
	return ""
}

// unsupported names a node that does not support the level of a feature: the controller, or else the first. Those that are away count, too: they come back.
func (d *decider) unsupported(u protocol.FeatureUpdate) string {
	if self, ok := d.img.Node(d.now.Self); ok {
		if reason := outOfRange(self, u); reason != "" {
			return fmt.Sprintf("Local controller %d %s", self.ID, reason)
		}
	}
	for _, n := range d.img.Nodes() {
		if reason := outOfRange(n, u); reason != "" {
			return fmt.Sprintf("Broker %d %s", n.ID, reason)
		}
	}
	return ""
}

// outOfRange is what keeps one node from a level of a feature. Source: QuorumFeatures.reasonNotSupported.
func outOfRange(n *image.Node, u protocol.FeatureUpdate) string {
	features := image.Features(n.Level)
	i := slices.IndexFunc(features, func(f image.Feature) bool { return f.Name == u.Name })
	if i < 0 {
		return "does not support this feature."
	}
	if f := features[i]; u.Level < f.Min || u.Level > f.Max {
		return fmt.Sprintf("only supports versions %d-%d", f.Min, f.Max)
	}
	return ""
}
