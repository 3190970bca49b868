package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// redirectingWrites serves a Connect worker and a registry behind a proxy that redirects all but GET. It returns the
// URL, and counts the writes that arrive.
func redirectingWrites(t *testing.T, status int) (string, *atomic.Int32) {
	writes := new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, moved := strings.CutPrefix(r.URL.Path, "/moved")
		if r.Method != http.MethodGet {
			if !moved {
				http.Redirect(w, r, "/moved"+path, status)
				return
			}
			writes.Add(1)
		}
		body := "{}"
		switch {
		case path == "/subjects":
			body = `["s"]`
		case path == "/subjects/s" || path == "/subjects/s/versions":
			body = "[1]"
		case strings.HasSuffix(path, "/referencedby"),
			strings.HasPrefix(path, "/connector-plugins") && r.Method == http.MethodGet:
			body = "[]"
		}
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return server.URL, writes
}

func TestARedirectedWriteTakesEffectOrFails(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"c.yaml": "kind: Connector\nname: c\nconfig:\n  connector.class: file-source\n",
		"s.avsc": `"string"`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, command := range []string{
		"connect delete c --yes --worker",
		"connect offsets c --reset --yes --worker",
		"connect pause c --worker",
		"connect resume c --worker",
		"connect stop c --worker",
		"connect restart c --worker",
		"connect create c connector.class=file-source --worker",
		"connect verify c d --worker",
		"schema delete s --yes --registry",
		"schema register s " + dir + "/s.avsc --registry",
		"apply -f " + dir + "/c.yaml --yes --worker",
	} {
		for _, status := range []int{301, 302, 303} {
			address, _ := redirectingWrites(t, status)
			_, stderr, code := new(session).run("", append(strings.Fields(command), address))
			if code == 0 || !strings.Contains(stderr, address+"/moved/") || !strings.Contains(stderr, "configure") {
				t.Errorf("%s, after %d: exit code %d: %s", command, status, code, stderr)
			}
		}
	}
	for _, status := range []int{307, 308} {
		address, writes := redirectingWrites(t, status)
		_, stderr, code := new(session).run("", []string{"connect", "delete", "c", "--yes", "--worker", address})
		if code != 0 || writes.Load() != 1 {
			t.Errorf("after %d: %d writes, exit code %d: %s", status, writes.Load(), code, stderr)
		}
	}
}
