package tidy

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeBlock    = regexp.MustCompile("(?s)```.*?```")
	markdownLink = regexp.MustCompile(`\]\(([^)\s:]+)\)`) // relative links only
	heading      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor  = regexp.MustCompile(`[^\w -]`)
	pageInSource = regexp.MustCompile(`\bdocs/[\w/-]+\.md\b`)
)

func readProse(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return codeBlock.ReplaceAllString(string(text), "")
}

func hasAnchor(page, anchor string) bool {
	return slices.ContainsFunc(heading.FindAllStringSubmatch(page, -1), func(m []string) bool {
		return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor
	})
}

func TestLinksResolve(t *testing.T) {
	tr, links := load(t), 0
	for _, name := range tr.texts {
		if filepath.Ext(name) != ".md" {
			continue
		}
		page := filepath.Join(tr.root, name)
		for _, link := range markdownLink.FindAllStringSubmatch(readProse(t, page), -1) {
			links++
			file, anchor, _ := strings.Cut(link[1], "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			if _, err := os.Stat(target); err != nil || anchor != "" && !hasAnchor(readProse(t, target), anchor) {
				t.Errorf("%s: broken link %s", name, link[1])
			}
		}
	}
	if links < 100 {
		t.Errorf("found only %d links", links)
	}
	for _, f := range tr.files {
		if !strings.Contains(string(f.bytes), "docs/") {
			continue
		}
		for _, page := range pageInSource.FindAll(f.bytes, -1) {
			if _, err := os.Stat(filepath.Join(tr.root, string(page))); err != nil {
				t.Errorf("%s refers to %s, which does not exist", f.path, page)
			}
		}
	}
}

func TestReadmeIsShortAndTheIndexListsEveryPage(t *testing.T) {
	tr := load(t)
	readme, err := os.ReadFile(filepath.Join(tr.root, "README.md"))
	if err != nil || lines(readme) > 150 {
		t.Errorf("README.md has %d lines: %v", lines(readme), err)
	}
	const indexPage = "docs/README.md"
	if !strings.Contains(string(readme), "("+indexPage+")") {
		t.Errorf("README.md does not link to %s", indexPage)
	}
	index := readProse(t, filepath.Join(tr.root, indexPage))
	for _, name := range tr.texts {
		page, _ := filepath.Match("docs/*.md", name)
		if page && name != indexPage && !strings.Contains(index, "("+filepath.Base(name)+")") {
			t.Errorf("%s does not link to %s", indexPage, name)
		}
	}
}
