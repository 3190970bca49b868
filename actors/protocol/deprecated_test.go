package protocol

import (
	"bytes"
	"testing"
)

func TestLeadDoesNotChangeTheWireFormat(t *testing.T) {
	want, err := Table().Encode(nil, &HostPartitions{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	got, err := NewTable().Encode(nil, &HostPartitions{Lead: []LeadPartition{{TopicName: "t"}}}, 0)
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %x, %v; want %x", got, err, want)
	}
}
