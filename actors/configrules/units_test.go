package configrules

import (
	"strings"
	"testing"
)

func TestPlain(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{"retention.ms", "7d", "604800000"},
		{"retention.ms", " 7 days ", "604800000"},
		{"retention.ms", "1h30m", "5400000"},
		{"retention.ms", "0.1d", "8640000"},
		{"retention.ms", "7", "7"},
		{"retention.ms", "-1", "-1"},
		{"retention.ms", "forever", "forever"},
		{"log.retention.hours", "2w", "336"},
		{"offsets.retention.minutes", "1d", "1440"},
		{"retention.bytes", "1GiB", "1073741824"},
		{"max.message.bytes", "1.5 MB", "1500000"},
		{"producer_byte_rate", "10MB", "10000000"},
		{"ssl.key.password", "7d", "7d"},
		{"group.max.size", "1k", "1k"},
	} {
		if got, err := Plain(c.key, c.value); got != c.want || err != nil {
			t.Errorf("%s=%s: got %q, %v, want %s", c.key, c.value, got, err, c.want)
		}
	}
}

func TestPlainRefusesWhatItWouldHaveToGuess(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{"retention.ms", "1M", "such as"},
		{"retention.ms", "1MB", "such as"},
		{"retention.ms", "1,5d", "such as"},
		{"retention.ms", "1000000d", "such as"},
		{"retention.bytes", "7d", "such as"},
		{"retention.bytes", "1,5GB", "such as"},
		{"log.retention.hours", "90m", "whole number of hours"},
	} {
		if got, err := Plain(c.key, c.value); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s=%s: got %q, %v", c.key, c.value, got, err)
		}
	}
}
