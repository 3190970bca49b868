package controller

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

func TestTokensLastAsLongAsTheyMay(t *testing.T) {
	img, _ := image.Empty().Apply(0, []image.Record{&image.FeatureLevelSet{Name: image.LevelFeature, Level: image.LevelOldest}})
	now := time.UnixMilli(1_000_000_000)
	offset := int64(0)
	ask := func(change protocol.TokenChange, by string, period time.Duration, token protocol.DelegationToken) *protocol.TokenAltered {
		d := Decide(img, Now{Wall: now}, &protocol.AlterToken{Change: change, Token: token, Period: period, By: protocol.Requester{Principal: by}})
		if offset++; len(d.Records) > 0 {
			img, _ = img.Apply(offset, d.Records)
		}
		return d.Answer.(*protocol.TokenAltered)
	}
	one := protocol.DelegationToken{ID: "one", Owner: "User:o", Requester: "User:o", Renewers: []string{"User:r"}}
	made := ask(protocol.CreateToken, "User:o", 30*time.Hour, one)
	if made.Failed() || made.Token.Expiry-made.Token.Issued != (24*time.Hour).Milliseconds() || made.Token.Max-made.Token.Issued != (30*time.Hour).Milliseconds() {
		t.Fatalf("%+v", made)
	}
	if got := ask(protocol.RenewToken, "User:stranger", -1, one); got.Code != protocol.DelegationTokenOwnerMismatch {
		t.Errorf("a stranger renews: %v", got.Fault)
	}
	now = now.Add(12 * time.Hour)
	if got := ask(protocol.RenewToken, "User:r", -1, one); got.Failed() || got.Token.Expiry != made.Token.Max {
		t.Errorf("renewed beyond its end, or not at all: %+v", got)
	}
	now = now.Add(20 * time.Hour)
	if got := ask(protocol.RenewToken, "User:o", -1, one); got.Code != protocol.DelegationTokenExpired {
		t.Errorf("what has ended is renewed: %v", got.Fault)
	}
	if got := ask(protocol.CreateToken, "User:o", -1, protocol.DelegationToken{ID: "two", Owner: "User:o"}); got.Failed() || img.Tokens() != 1 {
		t.Errorf("%v; %d tokens, where one has ended", got.Fault, img.Tokens())
	}
	if got := ask(protocol.CreateToken, "User:o", -1, protocol.DelegationToken{ID: "three", Owner: "User:o", Renewers: []string{strings.Repeat("x", scramTextMax+1)}}); got.Code != protocol.InvalidRequest {
		t.Errorf("a name without end: %v", got.Fault)
	}
	for i := range tokensOfOne + 1 {
		got := ask(protocol.CreateToken, "User:many", -1, protocol.DelegationToken{ID: strconv.Itoa(i), Owner: "User:many", Requester: "User:many"})
		if full := i == tokensOfOne; full != (got.Code == protocol.PolicyViolation) {
			t.Fatalf("token %d of one user: %v", i, got.Fault)
		}
	}
	if got := ask(protocol.ExpireToken, "User:o", -1, protocol.DelegationToken{ID: "two"}); got.Failed() || img.Tokens() != tokensOfOne {
		t.Errorf("%v; %d tokens after the last was taken back", got.Fault, img.Tokens())
	}
}

func TestTokensThatEndedMakeRoom(t *testing.T) {
	var records []image.Record
	for i := range tokensMax {
		records = append(records, &image.TokenSet{DelegationToken: protocol.DelegationToken{ID: strconv.Itoa(i), Expiry: 1000}})
	}
	img, _ := image.Empty().Apply(0, records)
	for wall, want := range map[int64]protocol.Code{1000: protocol.PolicyViolation, 1001: protocol.None} {
		d := Decide(img, Now{Wall: time.UnixMilli(wall)}, &protocol.AlterToken{Change: protocol.CreateToken, Token: protocol.DelegationToken{ID: "new"}})
		if got := d.Answer.(*protocol.TokenAltered); got.Code != want {
			t.Errorf("at %d ms: %v, want %s", wall, got.Fault, want.Name())
		}
	}
}
