package mysql

import (
	"regexp"
	"strings"
)

var (
	// executableComment begins text that the server runs. It logs one that it has skipped without the "!".
	executableComment = regexp.MustCompile(`^/\*M?!\d*`)
	lineComment       = regexp.MustCompile(`^(?:#|--\s)[^\n]*`)
	// sessionSettings is MariaDB's prefix that sets variables for one statement.
	sessionSettings = regexp.MustCompile(`(?is)^\s*SET\s+STATEMENT\s(?:'[^']*'|[^'])*?\sFOR\s`)
)

// executedText returns a statement of the binlog as the server has run it: with a space for each comment, and with the
// content of executable comments.
func executedText(statement string) string {
	var text strings.Builder
	executable := false
	for rest := statement; rest != ""; {
		length, kept := 1, false
		switch {
		case strings.ContainsRune("'\"`", rune(rest[0])):
			length, kept = quotedLength(rest), true
		case executable && strings.HasPrefix(rest, "*/"):
			length, executable = len("*/"), false
		case strings.HasPrefix(rest, "/*") && executableComment.MatchString(rest):
			length, executable = len(executableComment.FindString(rest)), true
		case strings.HasPrefix(rest, "/*"):
			_, after, _ := strings.Cut(rest[len("/*"):], "*/")
			length = len(rest) - len(after)
		case (rest[0] == '#' || rest[0] == '-') && lineComment.MatchString(rest):
			length = len(lineComment.FindString(rest))
		default:
			kept = true
		}
		if kept {
			text.WriteString(rest[:length])
		} else {
			text.WriteByte(' ')
		}
		rest = rest[length:]
	}
	return sessionSettings.ReplaceAllString(text.String(), "")
}

// quotedLength returns the length of the string or name at the start of text. A doubled quote begins another one.
func quotedLength(text string) int {
	quote := text[0]
	for i := 1; i < len(text); i++ {
		if text[i] == quote {
			return i + 1
		} else if text[i] == '\\' && quote != '`' {
			i++
		}
	}
	return len(text)
}
