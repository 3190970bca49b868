package cli

import (
	"slices"
	"strings"
	"testing"
)

func TestRootHelpGroupsCommandsByTask(t *testing.T) {
	t.Parallel()
	root := completeTree()
	if !root.AllChildCommandsHaveGroup() {
		t.Error("a command is in no group")
	}
	help, _, _ := strings.Cut(root.UsageString(), "\nFlags:\n")
	var order []string
	titles := map[string]string{}
	for _, section := range strings.Split(help, "\n\n")[1:] { // the first one is the usage line
		title, commands, _ := strings.Cut(section, "\n")
		for line := range strings.Lines(commands) {
			name, _, _ := strings.Cut(strings.TrimSpace(line), " ")
			order = append(order, name)
			titles[name] = title
		}
	}
	if len(order) < 3 || !slices.Equal(order[:3], []string{"consume", "produce", "topic"}) {
		t.Errorf("the everyday commands are not first:\n%s", help)
	}
	for label, names := range map[string][]string{
		"(any Kafka)":   {"produce", "topic", "group", "acl", "apply", "mirror", "why"},
		"(troupe only)": {"role", "audit", "cert", "backup", "restore", "start"},
	} {
		for _, name := range names {
			if !strings.Contains(titles[name], label) {
				t.Errorf("%s is under %q, want %s", name, titles[name], label)
			}
		}
	}
}
