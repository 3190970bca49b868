package debezium

import (
	"fmt"
	"regexp"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/pattern"
)

// Pattern is a list of regular expressions for whole names, in any case; nil names nothing.
type Pattern = *regexp.Regexp

// NewPattern takes expressions with commas between them.
func NewPattern(list string) (Pattern, error) {
	parts := connect.SplitList(list)
	if parts == nil {
		return nil, nil
	}
	for i := range parts {
		parts[i] = "(?i)" + parts[i]
	}
	return pattern.Whole(parts...)
}

// Matches reports whether p names name.
func Matches(p Pattern, name string) bool { return p != nil && p.MatchString(name) }

// PatternOf is the one that a setting has.
func PatternOf(config connect.Config, setting string) (Pattern, error) {
	p, err := NewPattern(config.Text(setting))
	if err != nil {
		err = fmt.Errorf("%s: %w", setting, err)
	}
	return p, err
}

// Filter has the names that include names, all if it is nil, but for those that exclude names.
type Filter struct{ include, exclude Pattern }

// NewFilter reads the settings what.include.list and what.exclude.list.
func NewFilter(config connect.Config, what string) (f Filter, err error) {
	if f.include, err = PatternOf(config, what+".include.list"); err == nil {
		f.exclude, err = PatternOf(config, what+".exclude.list")
	}
	return f, err
}

// Has reports whether a name passes.
func (f *Filter) Has(name string) bool {
	return (f.include == nil || Matches(f.include, name)) && !Matches(f.exclude, name)
}

// ValidPattern is for settings that are patterns.
func ValidPattern(list string) error {
	_, err := NewPattern(list)
	return err
}
