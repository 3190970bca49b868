package cli

import (
	"context"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// built is the version and the revision that Go knows of a build, or the ones given.
func built(info *debug.BuildInfo, version, commit string) (string, string) {
	if v, ok := strings.CutPrefix(info.Main.Version, "v"); ok {
		version = v
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			commit = s.Value[:min(len(s.Value), 12)]
		}
	}
	return version, commit
}

type versionInfo struct {
	Version string `json:"version" doc:"of troupe"`
	Commit  string `json:"commit" doc:"of the source"`
	Go      string `json:"go" doc:"version of the compiler"`
	OS      string `json:"os"`
	Arch    string `json:"arch"`
}

func (v versionInfo) Table() [][]string {
	return [][]string{{"troupe " + v.Version + " (" + v.Commit + ") " + v.Go + " " + v.OS + "/" + v.Arch}}
}

func versionCommand(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{Use: "version", Short: "Print the version", Args: shell.ArgCount(0, 0, "no arguments")}
	return shell.Prints(a, cmd, func(context.Context, []string) (versionInfo, error) {
		return versionInfo{shell.Version, shell.Commit, runtime.Version(), runtime.GOOS, runtime.GOARCH}, nil
	})
}
