package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
)

// origin says what was measured, where and how. Only results of one origin share a page.
type origin struct {
	Commit       string  `json:"commit"`
	Machine      string  `json:"machine"`
	Peer         string  `json:"peer"`
	Baseline     string  `json:"baseline"`
	Rounds       int     `json:"rounds"`
	RoundSeconds float64 `json:"round_seconds"`
	// Fingerprint covers the boot, the binaries, and the settings of -set.
	Fingerprint string `json:"fingerprint"`
}

// fingerprint is long enough not to look like a commit. Files with an empty name are skipped.
func fingerprint(flags string, files ...string) (string, error) {
	sum := sha256.Sum256([]byte(flags))
	for _, name := range append(files, "/proc/sys/kernel/random/boot_id") {
		if name == "" {
			continue
		}
		content, err := os.ReadFile(name)
		if err != nil {
			return "", err
		}
		sum = sha256.Sum256(append(content, sum[:]...))
	}
	return fmt.Sprintf("%x", sum[:16]), nil
}

// commit is marked as dirty if Go sources or modules differ from it. Documentation, such as this program's output,
// may differ.
func commit() string {
	head, err := exec.Command("git", "rev-parse", "--short=12", "HEAD").Output()
	if err != nil {
		return "unknown"
	}
	name := strings.TrimSpace(string(head))
	changed, err := exec.Command("git", "status", "--porcelain", "--", ":/*.go", ":/go.mod", ":/*.pgo").Output()
	if err != nil || len(changed) > 0 {
		name += "-dirty"
	}
	return name
}

func machine() string {
	model := "unknown CPU"
	raw, _ := os.ReadFile("/proc/cpuinfo")
	for line := range strings.Lines(string(raw)) {
		if k, v, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(k) == "model name" {
			model = strings.TrimSpace(v)
			break
		}
	}
	return fmt.Sprintf("%d × %s, %s/%s, %s", runtime.NumCPU(), model, runtime.GOOS, runtime.GOARCH, runtime.Version())
}
