package config

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestStoreURLNamesABucketOrADirectory(t *testing.T) {
	for text, want := range map[string]bool{
		"": true, "s3://b": true, "s3://b/some/prefix/": true, "file:///dir": true,
		"s3://": false, "s3://b:9000/p": false, "s3://id:secret@b/p": false, "s3://b/p?region=x": false,
		"file://dir": false, "file:dir": false, "file:///": false, "/dir": false, "https://b/p": false,
	} {
		if err := ValidateBroker(RemoteURL, text); (err == nil) != want ||
			err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestOnlyTheURLTurnsTieredStorageOn(t *testing.T) {
	const url = "file:///store"
	for _, c := range []struct {
		static           []string
		refusal, warning string
	}{
		{static: []string{RemoteURL, url, RemoteNewTopics, "true", "remote.log.reader.threads", "3"}},
		{static: []string{RemoteURL, url, remoteSystemEnable, "true"}},
		{static: []string{remoteSystemEnable, "false"}},
		{static: []string{RemoteURL, url, remoteSystemEnable, "false"}, refusal: "remove one"},
		{static: []string{RemoteNewTopics, "true"}, refusal: "requires " + RemoteURL},
		{static: []string{remoteSystemEnable, "true"}, warning: "needs " + RemoteURL},
		{static: []string{RemoteURL, url, "remote.fetch.max.wait.ms", "1"}, warning: "without effect"},
	} {
		var refusal, warning string
		if b, err := NewBroker(Values{Static: entries(c.static...)}); err != nil {
			refusal = err.Error()
		} else {
			for _, w := range b.Warnings() {
				warning += w.Text
			}
		}
		if (refusal == "") != (c.refusal == "") || !strings.Contains(refusal, c.refusal) ||
			(warning == "") != (c.warning == "") || !strings.Contains(warning, c.warning) {
			t.Errorf("%v: refusal %q, warning %q", c.static, refusal, warning)
		}
	}
}

func TestLocalRetentionResolvesOnlyForTieredTopics(t *testing.T) {
	v := Values{Static: entries("log.retention.hours", "2", "log.local.retention.bytes", "7")}
	for _, c := range []struct {
		topic []string
		want  protocol.RemoteConfig
	}{
		{[]string{"local.retention.ms", "5", remoteCopyDisable, "true"}, protocol.RemoteConfig{}},
		{[]string{RemoteEnable, "TRUE", "cleanup.policy", "compact"},
			protocol.RemoteConfig{Enabled: true, LocalTime: 2 * time.Hour, LocalBytes: 7}},
		{[]string{RemoteEnable, "true", "local.retention.ms", "0", "local.retention.bytes", "-2",
			"retention.bytes", "-9"}, protocol.RemoteConfig{Enabled: true, LocalBytes: -1}},
		{[]string{RemoteEnable, "true", "retention.ms", "-1", remoteCopyDisable, "true"},
			protocol.RemoteConfig{Enabled: true, CopyDisabled: true, LocalTime: -1, LocalBytes: 7}},
	} {
		if got, err := InForce(v, entries(c.topic...)); err != nil || got.Remote != c.want {
			t.Errorf("%v: %+v, %v", c.topic, got.Remote, err)
		}
	}
}
