package osenv

import "testing"

func TestTheSendBufferIsSetOnlyIfThatEnlargesIt(t *testing.T) {
	const usual = "4096\t16384\t4194304\n"
	for _, c := range []struct {
		tcpWmem, wmemMax string
		want             int
	}{
		{usual, "212992\n", 0},
		{usual, "4194304\n", 4 << 20},
		{usual, "1073741824\n", sendBufferMax / 2},
		{"4096\t16384\t67108864\n", "1073741824\n", 0},
		{usual, "", 0},
		{"", "4194304\n", 0},
	} {
		if got := chooseSendBuffer(c.tcpWmem, c.wmemMax); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
