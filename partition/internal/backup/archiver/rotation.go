package archiver

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// agreeOnKey chooses the coordinator's first key that every live node has. During the rolling restart that adds a key,
// that is the old one.
func (a *attempt) agreeOnKey(done func(error)) {
	if len(a.keys) == 1 {
		done(nil)
		return
	}
	a.ask(&request{Mark: -1, ListKeys: true}, a.stepTimeout(), func(err error) {
		if err == nil {
			err = a.chooseKey()
		}
		done(err)
	})
}

func (a *attempt) chooseKey() error {
	a.rotation = ""
	for _, id := range a.keys.IDs() {
		i := slices.IndexFunc(a.nodes, func(node protocol.NodeID) bool {
			return !slices.Contains(a.responses[node].Keys, id)
		})
		if i < 0 {
			a.key = id
			return nil
		}
		a.rotation = fmt.Sprintf("restore points use an older key until node %d has the new backup.encryption.key",
			a.nodes[i])
	}
	return storeError{errors.New("the nodes have no backup.encryption.key in common: set it to NEW,OLD")}
}
