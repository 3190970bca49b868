package cli

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

var (
	// Group 1 is set where the context shows that a command is meant, and not the product.
	mention     = regexp.MustCompile("(?m)(?:(['`]|^ *|bin/|[|&$:] )|[ (])troupe ((?:[a-z]|--)[^\n'`;|&#)]*)")
	commandWord = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)
	longFlag    = regexp.MustCompile(`(?:^| )--([a-z][a-z-]*)`)
	endOfClause = regexp.MustCompile(`[,.:]( |$)| troupe `)
	markedCode  = regexp.MustCompile("(?s)```.*?```|`[^`]+`")
	// Sentences that start with the product's name.
	prose = regexp.MustCompile(`^(is|has|does|brokers|cannot|never|always|uses|supports|keeps|reads|and|or)\b`)
)

// unknownCommands returns the troupe commands in text that name a subcommand or flag which does not exist.
func unknownCommands(root *cobra.Command, text string) (unknown []string, checked int) {
	for {
		at := mention.FindStringSubmatchIndex(text)
		if at == nil {
			return unknown, checked
		}
		line := endOfClause.Split(text[at[4]:at[5]], 2)[0]
		text = text[at[4]:]
		c, words := root, strings.Fields(line)
		for len(words) > 0 {
			named := func(sub *cobra.Command) bool { return sub.Name() == words[0] || sub.HasAlias(words[0]) }
			i := slices.IndexFunc(c.Commands(), named)
			if i < 0 {
				break
			}
			c, words = c.Commands()[i], words[1:]
		}
		if c == root && (at[2] < 0 || prose.MatchString(line)) {
			continue
		}
		checked++
		bad := c.HasSubCommands() && len(words) > 0 && commandWord.MatchString(words[0])
		for _, flag := range longFlag.FindAllStringSubmatch(line, -1) {
			bad = bad || flag[1] != "help" && c.Flag(flag[1]) == nil
		}
		if bad {
			unknown = append(unknown, "troupe "+line)
		}
	}
}

// userTexts returns the parts of a file in which commands are shown to users.
func userTexts(name string, content []byte) (texts []string) {
	switch path.Ext(name) {
	case ".md":
		for _, code := range markedCode.FindAllString(string(content), -1) {
			if !strings.HasPrefix(code, "```") {
				code = strings.ReplaceAll(code, "\n", " ")
			}
			texts = append(texts, strings.ReplaceAll(code, "\\\n", " "))
		}
	case ".go":
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(name, -1, len(content)), content, nil, 0)
		for _, kind, literal := s.Scan(); kind != token.EOF; _, kind, literal = s.Scan() {
			if text, err := strconv.Unquote(literal); kind == token.STRING && err == nil {
				texts = append(texts, text)
			}
		}
	default:
		texts = []string{string(content)}
	}
	return texts
}

func completeTree() *cobra.Command {
	root := rootCommand(&shell.App{})
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	return root
}

func TestCommandsInHintsAndDocsExist(t *testing.T) {
	t.Parallel()
	root, tree, total := completeTree(), os.DirFS("../.."), 0
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if slices.Contains([]string{".git", "bin", "dist", "simulations", "troupe-data"}, name) && d.IsDir() {
			return fs.SkipDir
		}
		shown := slices.Contains([]string{".go", ".md", ".yml"}, path.Ext(name)) && !strings.HasSuffix(name, "_test.go")
		if err != nil || !shown {
			return err
		}
		content, err := fs.ReadFile(tree, name)
		for _, text := range userTexts(name, content) {
			unknown, checked := unknownCommands(root, text)
			total += checked
			if len(unknown) > 0 {
				t.Errorf("%s: no such command or flag: %q", name, unknown)
			}
		}
		return err
	})
	if err != nil || total < 500 {
		t.Errorf("checked %d commands: %v", total, err)
	}
}

func TestUnknownCommandsAreFound(t *testing.T) {
	for text, want := range map[string]int{
		"give it the ACLs: troupe acl add":                1,
		"run troupe topic lst, or 'troupe grup list'":     2,
		"`troupe cluster health --await 5m`":              1,
		"troupe is fast; try troupe topics ls --internal": 0,
	} {
		if got, _ := unknownCommands(completeTree(), text); len(got) != want {
			t.Errorf("%s: found %q", text, got)
		}
	}
}
