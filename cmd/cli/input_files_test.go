package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

func TestSavedFiles(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	dir := t.TempDir()
	s, _ := startServer(t, "start", "--set", "listeners=PLAINTEXT://"+addr, "--set", "http.listener=",
		"--set", "log.dirs="+dir)
	s.waitFor(t, "ready")
	const (
		produce  = `produce t -q '--echo=%k=%v;' `
		pairs    = produce + `-f '%k:%v\n' `
		offsets  = "group import FILE --dry-run -o jsonl"
		imported = `"g","topic":"t","partition":0,"before":null,"after":1`
		reassign = "topic reassign FILE"
	)
	plan := func(fields string) string { return `{"partitions":[{"topic":"t","partition":0,` + fields + "}]}" }
	for _, c := range []struct{ command, input, want string }{
		{"topic create t -p 1", "", "exit 0"},
		{pairs + "--file FILE", "a:1\nnokey\nb:2\n", "in.json: line 2 does not match"},
		{produce + "-J --file FILE", `{"value":"a"}{"value":"b","partition":1}`, "no partition 1 (0 records written)"},
		{"consume t -e", "", "exit 0 <>"},
		{pairs, "a:1\nnokey\nb:2\n", "(1 record written)"},
		{pairs + "--file FILE", "\ufeffa:1\r\n\r\nb:2", "<a=1;b=2;>"},
		{produce, "\xff\xfea\x00\r\x00\r\x00b\x00", "<=a;=;=b;>"},
		{produce, "\xfc\n", "line 1: not UTF-8"},
		{produce, "a\x00\n\x00", "--raw writes the bytes"},
		{"topic list --config FILE", "security.protocol=\"SSL\"", "without quotes"},
		{produce + "--raw", "\ufeff\xfc\r\n", "<=\ufeff\xfc\r;>"},
		{produce + `-f '%V{byte}%v\n'`, "\x03\xfc\r\n\n", "<=\xfc\r\n;>"},
		{produce + "-f %v --file FILE", "\xff\xfe\r\n", "<=\xff\xfe\r\n;>"},
		{produce + `-f '%k:%v{json}\n'`, "a:[\r\n1]", "<a=[1];>"},
		{produce + `-f '%k:%v{json}\n'`, "a\nb:[]", "spans lines"},
		{produce + "-J", "\n" + `{"value":"\ud800"}`, "line 2: a \\uXXXX escape"},
		{offsets, "g , t, 0, \"1\" ,\r\n,,,\r\n", imported},
		{offsets, "sep=;\nTitle\nOffset;Topic;Partition;Group\n1;t;0;g", imported},
		{offsets, "\ng;t;0;1.000", `line 2: offset "1.000"`},
		{offsets, "g,t,0,1.00E+00", imported},
		{offsets, "g,t,0,1.23E+11", "plain digits"},
		{offsets, "u\u0308,t,0,1", "combining characters"},
		{offsets, "#g,t,0,1", "line 1 may be a comment"},
		{reassign, plan(`"replicas":[1],"log_dirs":["any"]`), "exit 0"},
		{reassign, plan(fmt.Sprintf(`"replicas":[1],"log_dirs":[%q]`, dir)), "exit 0"},
		{reassign, plan(`"replicas":[1],"log_dirs":["/other"]`), "log_dirs cannot move"},
		{reassign, plan(`"replicas":[1,1]`), "listed twice"},
		{reassign, plan(`"replicas":[7]`), "no broker 7"},
		{reassign, plan(`"replica":[1]`), "unknown field"},
		{"topic list --config FILE", "security.protocol=PLAINTEXT \n", "exit 0"},
		{"topic list --config FILE", "sasl.password=a\nsasl.password.file=b", "inline password overrides"},
	} {
		files := t.TempDir()
		clitest.Write(t, files, "in.json", []byte(c.input))
		args := splitWords(strings.Replace(c.command, "FILE", filepath.Join(files, "in.json"), 1))
		out, errs, code := (&session{addr: addr}).run(c.input, args)
		if got := fmt.Sprintf("exit %d <%s> %s", code, out, errs); !strings.Contains(got, c.want) {
			t.Errorf("%s with %q: %q, want %q", c.command, c.input, got, c.want)
		}
	}
}
