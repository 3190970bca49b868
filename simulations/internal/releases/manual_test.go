package releases

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	markdownCode = regexp.MustCompile("(?s)```.*?```|`[^`]+`")
	codeWord     = regexp.MustCompile(`-*\w[\w.-]*`)
)

// namesIn returns the words in the code spans and code blocks of Markdown text, and the parts of dotted words.
func namesIn(markdown string) facts {
	names := facts{}
	for _, code := range markdownCode.FindAllString(markdown, -1) {
		for _, word := range codeWord.FindAllString(code, -1) {
			names[strings.TrimRight(word, ".")] = true
			for part := range strings.SplitSeq(word, ".") {
				names[part] = true
			}
		}
	}
	return names
}

// promise says which names must keep working: those that the latest release's manual shows, unless the changelog of
// the next release announces their removal.
type promise struct{ shown, announced facts }

func readPromise(t *testing.T) promise {
	root := release(t, latest).source
	manual := readFile(t, filepath.Join(root, "README.md"))
	check(t, fs.WalkDir(os.DirFS(root), "docs", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".md") {
			manual += readFile(t, filepath.Join(root, name))
		}
		return err
	}))
	changelog := readFile(t, filepath.Join(currentSource, "CHANGELOG.md"))
	unreleased, _, found := strings.Cut(changelog, "\n## "+latest+"\n")
	if !found {
		t.Fatalf("CHANGELOG.md has no section for %s", latest)
	}
	_, removed, _ := strings.Cut(unreleased, "\n### Removed\n")
	removed, _, _ = strings.Cut(removed, "\n#")
	return promise{namesIn(manual), namesIn(removed)}
}

// covers reports whether a qualified name, such as a type and its field, must keep working.
func (p promise) covers(names ...string) bool {
	hidden := slices.ContainsFunc(names, func(name string) bool { return !p.shown[name] })
	return !hidden && !p.announced[names[len(names)-1]]
}

func TestOnlyShownNamesArePromised(t *testing.T) {
	p := promise{
		shown:     namesIn("Call `streams.New`, not Prose.\n```sh\ntroupe mirror --exit-zero --set log.dirs=a\n```"),
		announced: namesIn("`--exit-zero`"),
	}
	for names, want := range map[string]bool{
		"streams New": true, "log.dirs": true, "--set": true, "Prose": false, "Hidden New": false, "--exit-zero": false,
	} {
		if got := p.covers(strings.Fields(names)...); got != want {
			t.Errorf("%s: got %v, want %v", names, got, want)
		}
	}
}

// A commit that was rebased or squashed after a measurement cannot be checked out by a reader.
func TestTheManualCitesOnlyCommitsOfThisHistory(t *testing.T) {
	t.Parallel()
	root := current(t).source
	history := "\n" + run(t, exec.Command("git", "rev-list", "HEAD"))
	const hash = "[0-9a-f]{8}|[0-9a-f]{12}" // the two lengths that the manual uses
	grep := exec.Command("git", "-C", root, "grep", "-nowE", hash, "--", "*.md", "docs/side-by-side/*.json")
	for _, found := range lines(run(t, grep)) {
		word := found[strings.LastIndex(found, ":")+1:]
		isHash := strings.ContainsAny(word, "abcdef") && strings.ContainsAny(word, "0123456789")
		if isHash && !strings.Contains(history, "\n"+word) {
			t.Errorf("%s: no such commit", found)
		}
	}
}
