package transform

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/pattern"
)

var filterPlugin = connect.TransformPlugin{
	Class: kafkaClasses + "Filter",
	Doc:   "Drops all records. Use it with a predicate.",
	New: func(connect.Config) (connect.Transform, error) {
		return func(r connect.Record) (connect.Record, bool, error) { return r, false, nil }, nil
	},
}

var regexRouterPlugin = connect.TransformPlugin{
	Class: kafkaClasses + "RegexRouter",
	Doc:   "Renames the topic if its entire name matches a regular expression.",
	Settings: connect.Settings{
		{Name: "regex", Type: connect.Text, Required: true, Importance: connect.High, Valid: validRegex, Doc: "The regular expression."},
		{Name: "replacement", Type: connect.Text, Required: true, Importance: connect.High, Doc: "The new name. $1 or ${name} refers to a capture group."},
	},
	New: func(config connect.Config) (connect.Transform, error) {
		regex, err := wholeRegex(config.Text("regex"))
		if err != nil {
			return nil, err
		}
		replacement, err := parseReplacement(regex, config.Text("replacement"))
		return func(r connect.Record) (connect.Record, bool, error) {
			if groups := regex.FindStringSubmatchIndex(r.Topic); groups != nil {
				r.Topic = string(regex.ExpandString(nil, replacement, r.Topic, groups))
			}
			return r, true, nil
		}, err
	},
}

func validRegex(text string) error {
	_, err := wholeRegex(text)
	return err
}

// wholeRegex matches a text as a whole.
func wholeRegex(text string) (*regexp.Regexp, error) {
	if err := pattern.Check(text); err != nil {
		return nil, fmt.Errorf("Invalid regex: %w", err)
	}
	return pattern.Whole("(?s)" + text)
}

// parseReplacement turns Java's form into Go's: \$ is a dollar, and $12 the first group before a 2 if there are no twelve. Source: Matcher.appendReplacement.
func parseReplacement(regex *regexp.Regexp, text string) (string, error) {
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '\\':
			if i++; i == len(text) {
				return "", errors.New("replacement: missing character after the last \\")
			}
			b.WriteString(strings.ReplaceAll(text[i:i+1], "$", "$$"))
		case '$':
			group, length := groupIn(regex, text[i+1:])
			if group == "" {
				return "", fmt.Errorf("replacement: unknown capture group in %q; write a literal dollar sign as \\$", text[i:])
			}
			b.WriteString("${" + group + "}")
			i += length
		default:
			b.WriteByte(text[i])
		}
	}
	return b.String(), nil
}

// groupIn finds the group that a text begins with, by its number or by its name in braces; "" if there is none.
func groupIn(regex *regexp.Regexp, text string) (group string, length int) {
	if strings.HasPrefix(text, "{") {
		name, _, ok := strings.Cut(text[1:], "}")
		if !ok || regex.SubexpIndex(name) < 0 {
			return "", 0
		}
		return name, len(name) + 2
	}
	for length < len(text) {
		n, err := strconv.Atoi(text[:length+1])
		if err != nil || n > regex.NumSubexp() || text[length] < '0' {
			break
		}
		length++
	}
	return text[:length], length
}

var timestampRouterPlugin = connect.TransformPlugin{
	Class: kafkaClasses + "TimestampRouter",
	Doc:   "Adds the record timestamp to the topic name.",
	Settings: connect.Settings{
		{Name: "topic.format", Type: connect.Text, Default: "${topic}-${timestamp}", Importance: connect.High, Doc: "The new name, with ${topic} and ${timestamp}."},
		{Name: "timestamp.format", Type: connect.Text, Default: "yyyyMMdd", Importance: connect.High, Valid: validDateFormat, Doc: "SimpleDateFormat pattern for the timestamp, in UTC."},
	},
	New: func(config connect.Config) (connect.Transform, error) {
		topic := config.Text("topic.format")
		format, err := connect.ParseDateFormat(config.Text("timestamp.format"))
		return func(r connect.Record) (connect.Record, bool, error) {
			if !r.Timed() {
				return r, true, errors.New("Timestamp missing on record")
			}
			r.Topic = strings.NewReplacer("${topic}", r.Topic, "${timestamp}", format.Format(time.UnixMilli(r.Timestamp))).Replace(topic)
			return r, true, nil
		}, err
	},
}

func validDateFormat(pattern string) error {
	_, err := connect.ParseDateFormat(pattern)
	return err
}
