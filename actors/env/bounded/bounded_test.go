package bounded

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestWhatIsReadEnds(t *testing.T) {
	dir := t.TempDir()
	pipe, four, large := filepath.Join(dir, "pipe"), filepath.Join(dir, "four"), filepath.Join(dir, "large")
	for _, err := range []error{syscall.Mkfifo(pipe, 0o600), os.WriteFile(four, []byte("four"), 0o600), os.WriteFile(large, nil, 0o600), os.Truncate(large, FileMax+1)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for path, want := range map[string]string{pipe: "not a regular", dir: "not a regular", "/dev/zero": "not a regular", large: "more than", four + "s": "no such"} {
		if _, err := ReadFile(path, 4); !strings.Contains(fmt.Sprint(err), want) || !strings.Contains(fmt.Sprint(Check("", four, path)), want) {
			t.Errorf("%s: %v, and %v", path, err, Check(path))
		}
	}
	if b, err := ReadFile(four, 4); string(b) != "four" || Check(four) != nil {
		t.Errorf("%q, %v", b, err)
	}
	const untrue = "/proc/self/maps" // pagemap beside it has hundreds of gigabytes
	if b, _ := ReadFile(untrue, FileMax); len(b) > 0 || Check(untrue) == nil {
		t.Errorf("%d bytes of a file that says that it has none", len(b))
	}
}

func TestAnswersEnd(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "four") }))
	defer server.Close()
	for most, want := range map[int64]string{4: "four <nil>", 3: " the response exceeds 3 bytes"} {
		response, err := (&http.Client{Transport: Answers(http.DefaultTransport, most)}).Get(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		if b, err := io.ReadAll(response.Body); fmt.Sprintf("%s %v", b, err) != want {
			t.Errorf("%d: %q, %v", most, b, err)
		}
		response.Body.Close()
	}
}
