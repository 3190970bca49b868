package admin

import "testing"

func TestSizesThatNobodyTellsAreUnknown(t *testing.T) {
	v := TopicDescription{TopicInfo: TopicInfo{Topic: "t"}, Parts: []Partition{{Partition: 0, Leader: 1}, {Partition: 1, Leader: 2}}}
	v.measure(replicaSizes{{"t", 0}: {1: 10, 2: 8}})
	if v.Bytes != -1 || v.Copies != -1 || v.Parts[0].Bytes != 10 || v.Parts[1].Bytes != -1 {
		t.Errorf("%+v", v)
	}
	v = TopicDescription{TopicInfo: v.TopicInfo, Parts: v.Parts[:1]}
	v.measure(replicaSizes{{"t", 0}: {1: 10, 2: 8}})
	if v.SizeText() != "10 B (18 B with all replicas)" {
		t.Errorf("%+v: %s", v, v.SizeText())
	}
}
