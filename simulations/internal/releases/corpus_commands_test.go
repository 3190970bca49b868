package releases

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/troupe-broker/troupe/actors/testkit"
)

// step is a command line of a transcript, in the format of cmd/cli's TestTranscripts.
type step struct {
	line, stdin string
	stdout      string // empty unless programs read it
	fails       bool
}

var (
	exitCodeLine = regexp.MustCompile(`^\[\d+\]$`)
	// forPrograms matches the commands whose output is records or JSON. Text for people may change.
	forPrograms = regexp.MustCompile(`troupe (consume|group export) [^|]*$|-o json`)
	// varying matches the placeholders of a transcript, and its fixed clock.
	varying = regexp.MustCompile(`TOPIC-ID|MEMBER|BROKER|"seconds"|2026-05-01|17776\d{8}`)
	word    = regexp.MustCompile(`(?:'[^']*'|[^ '])+`)
)

// Today's binary runs the transcripts of each release's tests.
func TestCorpusCommands(t *testing.T) {
	t.Parallel()
	now, replayed := current(t), map[string]bool{}
	for _, commit := range commitsFrom(level1) {
		files, err := filepath.Glob(filepath.Join(release(t, commit).source, "cmd/*/testdata/*.txt"))
		check(t, err)
		commands := 0
		for _, file := range files {
			steps := parseTranscript(readFile(t, file))
			commands += len(steps)
			if identity := fmt.Sprint(steps); !replayed[identity] {
				replayed[identity] = true
				t.Run(commit+"/"+filepath.Base(file), func(t *testing.T) {
					t.Parallel()
					now.replay(t, steps)
				})
			}
		}
		requireSize(t, "commands of "+commit, commands, 150)
	}
}

func parseTranscript(text string) (steps []step) {
	var stdin string
	for line := range strings.SplitSeq(text, "\n") {
		last := len(steps) - 1
		switch {
		case strings.HasPrefix(line, "< "):
			stdin += line[2:] + "\n"
		case strings.HasPrefix(line, "$ "):
			steps = append(steps, step{line: line[2:], stdin: stdin})
			stdin = ""
		case last < 0, line == "", line[0] == '#', strings.HasPrefix(line, "2> "):
		case exitCodeLine.MatchString(line):
			steps[last].fails = true
		case forPrograms.MatchString(steps[last].line) && !strings.Contains(steps[last].line, " help"):
			steps[last].stdout += strings.TrimPrefix(line+"\n", "|")
		}
	}
	return steps
}

func (v version) replay(t *testing.T, steps []step) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(testkit.Port(t)), kfake.DefaultNumPartitions(1),
		kfake.ClusterID("transcript"), kfake.AllowAutoTopicCreation())
	check(t, err)
	defer cluster.Close()
	for _, s := range steps {
		got, err := v.pipeline(t.Context(), cluster.ListenAddrs()[0], s)
		switch {
		case s.fails: // it may have had an effect that later steps need
		case err != nil:
			t.Errorf("%s: %v", s.line, err)
		case s.stdout != "" && !varying.MatchString(s.stdout) && !sameOutput(got, s.stdout):
			t.Errorf("%s prints\n%s\nwant\n%s", s.line, got, s.stdout)
		}
	}
}

func (v version) pipeline(ctx context.Context, broker string, s step) (data string, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	data = s.stdin
	for command := range strings.SplitSeq(s.line, " | ") {
		cmd := exec.CommandContext(ctx, v.binary)
		for _, arg := range word.FindAllString(command, -1)[1:] {
			cmd.Args = append(cmd.Args, strings.ReplaceAll(arg, "'", ""))
		}
		cmd.Env, cmd.Stdin = append(environment(), "TROUPE_BROKERS="+broker), strings.NewReader(data)
		data, err = output(cmd)
		if err != nil {
			break
		}
	}
	return data, err
}

// sameOutput compares text, or else JSON values, whose objects may have gained fields.
func sameOutput(got, want string) bool {
	values := jsonValues(want)
	return strings.TrimSpace(got) == strings.TrimSpace(want) || values != nil && covers(jsonValues(got), values)
}

// jsonValues returns nil unless text is a sequence of JSON values.
func jsonValues(text string) (values []any) {
	for decoder := json.NewDecoder(strings.NewReader(text)); decoder.More(); {
		var value any
		if decoder.Decode(&value) != nil {
			return nil
		}
		values = append(values, value)
	}
	return values
}

func covers(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		fields, ok := got.(map[string]any)
		for name, value := range want {
			ok = ok && covers(fields[name], value)
		}
		return ok
	case []any:
		items, ok := got.([]any)
		ok = ok && len(items) == len(want)
		for i, value := range want {
			ok = ok && covers(items[i], value)
		}
		return ok
	}
	return reflect.DeepEqual(got, want)
}
