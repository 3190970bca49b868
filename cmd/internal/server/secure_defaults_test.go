package server

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cluster/config"
)

func TestSecureAcceptsSettingsThatNeedItsOwn(t *testing.T) {
	data := t.TempDir()
	if err := MakeAuthority(data + "/secure"); err != nil {
		t.Fatal(err)
	}
	for _, setting := range []string{"super.users=User:a", "allow.everyone.if.no.acl.found=false",
		"peer.secret=own", "authorizer.class.name=" + config.StandardAuthorizer} {
		start := startOptions{secure: true, set: []string{"log.dirs=" + data, "peer.listeners=a.test:9095", setting}}
		check := start
		if _, err := check.foresee(); err != nil {
			t.Errorf("security check with %s: %v", setting, err)
		}
		b, s, err := start.settings()
		if err != nil {
			t.Fatalf("%s: %v", setting, err)
		}
		key, value, _ := strings.Cut(setting, "=")
		got, _ := config.Find(b.Values().Static, key)
		if got != value || b.Rights == nil || key != "peer.secret" && b.Peer.Secret != s.peerSecret {
			t.Errorf("%s: value %q, authorizer %v, peer secret %q", setting, got, b.Rights, b.Peer.Secret)
		}
	}
}
