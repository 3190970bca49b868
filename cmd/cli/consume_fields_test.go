//go:build !noconnect

package cli

import (
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestConsumeFiltersByField(t *testing.T) {
	t.Parallel()
	u := newSchemaUser(t)
	u.expect("", "topic create t", 0)
	u.expect(moneyAvro, "schema register t-value -", 0)
	u.expect(`{"cents":101}`, "produce t --schema t-value", 0)
	u.expect(`{"value":"{\"cents\":102,\"name\":\"Jos\\u00e9\"}"}
		{"value":{"cents":3}}
		{"key":7,"key_decoder":"int64","value_base64":"CGc="}`, "produce t -J", 0)
	proto := u.file("money.proto", moneyProto)
	for flags, want := range map[string]string{
		"--filter value.cents>100 -f %o,":                      "0,1,",
		"--filter value.cents>100 --decode -n 1":               `{"cents":101}` + "\n",
		"--filter key==7 --key-decoder auto -f %k":             "7",
		"--key 7 --key-decoder auto -f %o":                     "3",
		"--key 00 -f %o":                                       "",
		"--grep José -f %o":                                    "1",
		"-o 3 --value-decoder protobuf":                        `{"1":103}` + "\n",
		"-o 3 --value-decoder protobuf:Money --proto " + proto: `{"cents":103}` + "\n",
	} {
		if got := u.expect("", "consume t -e "+flags, 0); got != want {
			t.Errorf("%s: got %q, want %q", flags, got, want)
		}
	}
	u.expect("", "consume t -e --filter value.cents>100", 0, "--filter failed on 1 of 4 records")
	u.expect("", "consume t -e --filter value.cnts>100", 1, "no such key: cnts")
	u.expect("", "consume t -e --value-decoder int64", 1, "instead of 8", "left 4 records undecoded")
	u.expect("", "consume t -e --filter cents>", shell.ExitUsage, "invalid --filter")
	u.expect("", "consume t --share g --filter true", shell.ExitUsage, "--share")
	u.expect("", "consume t -e --proto "+proto, shell.ExitUsage, "protobuf:MESSAGE")

	u.expect("", "topic create copy", 0)
	u.expect(u.expect("", "consume t -e -o 3 -J --key-decoder auto --value-decoder hex", 0), "produce copy -J", 0)
	u.expect("", "consume copy -e -f %k{hex}/%v{hex}", 0, "0000000000000007/0867")
}
