package link

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func TestAStoredRollbackWithoutPositionsCanTakeSome(t *testing.T) {
	t.Parallel()
	l := fakeLink(t)
	topic, err := l.target.Topic(t.Context(), "a")
	noError(t, err)
	n := &lane{}
	n.SourceLog.Topic = topic
	stored := map[string]string{"source_id": idText(topic.ID)}
	noError(t, l.store.Put(t.Context(), map[string]any{partitionKey(keyRollback, n.SourceLog.Key()): stored}))
	state, err := (&rollback{Link: l}).replayOf(t.Context(), n)
	if err != nil || state.Positions == nil {
		t.Errorf("got %+v, %v", state, err)
	}
}

// FuzzGroupSettingName has what follows owned/setting/ in a key of the state topic.
func FuzzGroupSettingName(f *testing.F) {
	f.Add(groupSettingPrefix + "a/b/share.isolation.level")
	f.Add(groupSettingPrefix + "a")
	f.Add("")
	fuzztest.Run(f, func(t *testing.T, name string) {
		group, key := splitGroupSetting(name)
		if key != "" && groupSettingPrefix+group+"/"+key != name || strings.Contains(key, "/") {
			t.Errorf("%q is read as the setting %q of group %q", name, key, group)
		}
	})
}
