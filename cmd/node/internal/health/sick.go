package health

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/cluster/image"
)

// sickNodes reports the stalled, slow and demoted nodes. The controller speaks for all nodes that send it their
// measurements, because a sick one may be unable to respond. A node speaks for itself only if no controller can.
func (s *Sources) sickNodes(context.Context) (out []condition.Found) {
	img := s.Monitor.Load()
	forAll := img.ControllerID == s.NodeID && s.Monitor.InTouch()
	forItself := img.ControllerID == protocol.NoNode
	for _, symptom := range s.Monitor.Progress().Symptoms {
		if forAll || forItself && symptom.Node == s.NodeID {
			out = append(out, s.symptomFound(img, symptom))
		}
	}
	if !forAll {
		return out
	}
	for _, d := range img.Demotions() {
		out = append(out, demotionFound(d))
	}
	return out
}

func (s *Sources) symptomFound(img *image.Image, symptom protocol.Symptom) condition.Found {
	node := condition.NodeSubject(int32(symptom.Node))
	detail := node.String() + ": " + symptom.String()
	_, demoted := img.Demotion(symptom.Node)
	if !demoted && symptom.Kind != protocol.DiskFailing && len(img.Nodes()) > 1 {
		detail += s.obstacle(symptom)
	}
	var f condition.Found
	switch symptom.Kind {
	case protocol.DiskStalled:
		f = condition.DiskStalled.On(symptom.Dir, detail)
	case protocol.DiskSlow:
		f = condition.DiskSlow.On(symptom.Dir, detail)
	case protocol.DiskFailing:
		f = condition.DiskFailing.On(symptom.Dir, detail)
	case protocol.LinkStalled:
		f = condition.LinkStalled.On(linkName(symptom), detail)
	case protocol.LinkSlow:
		f = condition.LinkSlow.On(linkName(symptom), detail)
	default:
		return condition.NodeStarved.On(node.Name, detail)
	}
	return f.Affecting(condition.Node, node.Name)
}

// linkName returns a text such as "3-1,2".
func linkName(s protocol.Symptom) string {
	name := fmt.Sprintf("%d-", s.Node)
	for i, peer := range s.Peers {
		if i > 0 {
			name += ","
		}
		name += fmt.Sprintf("%d", peer)
	}
	return name
}

// obstacle says why a node with a symptom is not demoted.
func (s *Sources) obstacle(symptom protocol.Symptom) string {
	const notDemoted = "; it is not demoted, because "
	switch {
	case !s.Monitor.Broker().Bool("auto.demotion.enable"):
		return notDemoted + "auto.demotion.enable is false"
	case !symptom.Outlier:
		return notDemoted + "the other nodes are not known to do better"
	case !symptom.Kind.Stalls():
		return notDemoted + "nodes in other failure domains are slow too"
	}
	return ""
}

func demotionFound(d protocol.Demotion) condition.Found {
	scope := "it gives up leadership"
	if d.LeavesISR {
		scope += " and leaves the ISRs that can do without it"
	}
	node := condition.NodeSubject(int32(d.Node))
	return condition.NodeDemoted.On(node.Name, fmt.Sprintf("%s is demoted: %s. The cause: %s", node, scope, d.Reason))
}
