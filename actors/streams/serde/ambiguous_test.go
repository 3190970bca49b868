package serde

import (
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestANestedMessageIsReadWithEitherNumbering(t *testing.T) {
	client := must(sr.NewClient(sr.URLs(troupetest.Start(t).SchemaRegistry())))
	written := must(client.CreateSchema(t.Context(), "s", sr.Schema{Type: sr.TypeProtobuf, Schema: `
		syntax = "proto3"; package google.protobuf;
		message DescriptorProto { map<string, string> tags = 1;
			message ReservedRange { int32 start = 1; } message Other { int32 n = 1; } }`}))
	s := must(RegistryProtobuf[descriptorpb.DescriptorProto_ReservedRange](Registry{Client: client, Subject: "s"}))
	for index, readable := range []bool{true, true, false} {
		got, err := s.Parse(append(frame.Append(nil, int32(written.ID)), 4, 0, byte(2*index), 0x08, 7))
		if (err == nil && got.GetStart() == 7) != readable {
			t.Errorf("index %d: %v (%v)", index, got, err)
		}
	}
}
