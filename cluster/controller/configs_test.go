package controller

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cluster/config"
)

// No answer could show what is longer than a string of the protocol, and every node would hold it.
func TestAListDoesNotGrowBeyondAString(t *testing.T) {
	const key = "leader.replication.throttled.replicas"
	s := newStage(t)
	s.run("join 1")
	s.run("create t")
	s.run("alter topic:t " + key + "=" + strings.Repeat("0:1,", 8190) + "0:1") // 32,763 bytes
	s.run("alter topic:t " + key + "+=0:2")
	s.out.Reset()
	s.run("alter topic:t " + key + "+=0:3")
	topic, _ := s.img.Topic("t")
	if value, _ := config.Find(topic.Config, key); len(value) != 32767 || !strings.Contains(s.out.String(), "INVALID_CONFIG") {
		t.Errorf("%d bytes after %.100s", len(value), s.out.String())
	}
}
