// Package pattern compiles the regular expressions of clients and operators, which in Kafka match a name as a whole (Matcher.matches). The syntax is RE2.
//
// To put an expression between ^(?: and )$ is not enough. Then a)|(b is accepted and matches parts of names, \Qa swallows the end, and 30 KB of
// [a-z]{1000} take a gigabyte to compile. Pure.
package pattern

import (
	"regexp"
	"regexp/syntax"
	"strings"
)

const (
	// weightMax bounds what an expression is when its repetitions are written out, in nodes of its tree. [\w.-]{1,249} has 500, \pL{1,64} about 5,400.
	weightMax = 10_000
	// unicodeMax bounds the classes and ranges beyond ASCII in an expression. Each takes kilobytes or milliseconds to parse, before it can be weighed.
	unicodeMax = 32
)

var unicodeClass = regexp.MustCompile(`\\[pP]|-(?:\\x\{|[^\x00-\x7f])`)

// Check says what is wrong with an expression, as a *syntax.Error: of the code syntax.ErrLarge if it would cost too much.
func Check(expression string) error { return check(weightMax, expression) }

// CheckAll is Check for a list from somebody who is not trusted with its length: together they may cost what one may, and a node for each byte, so that plain names pass.
func CheckAll(expressions ...string) error {
	return check(weightMax+len(strings.Join(expressions, "|")), expressions...)
}

func check(weightLeft int, expressions ...string) error {
	const shown = 40
	unicodeLeft := unicodeMax
	for _, e := range expressions {
		large := &syntax.Error{Code: syntax.ErrLarge, Expr: e[:min(len(e), shown)]}
		if unicodeLeft -= len(unicodeClass.FindAllStringIndex(e, unicodeMax+1)); unicodeLeft < 0 {
			return large
		}
		tree, err := syntax.Parse(e, syntax.Perl)
		if err != nil {
			return err
		}
		if weightLeft -= weight(tree, false); weightLeft < 0 {
			return large
		}
	}
	return nil
}

// Weight is about the most that a byte of a name takes to be matched, in nodes of the expression; 0 if that cannot be parsed.
func Weight(expression string) int {
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return 0
	}
	return weight(tree, false)
}

// weight counts the nodes of a tree, those below a repetition as often as they are repeated; long texts and classes count as several.
// Each character of a text becomes an instruction. That is cheap for one that had to be sent, and not for its copies: in a tree that is repeated it is a node.
func weight(tree *syntax.Regexp, repeated bool) int {
	n, times := 1+len(tree.Rune)/8, 1
	switch {
	case tree.Op == syntax.OpCharClass: // two runes for a range
		n = 1 + len(tree.Rune)/2/8
	case tree.Op == syntax.OpLiteral && repeated:
		n = len(tree.Rune)
	case tree.Op == syntax.OpRepeat:
		times = max(1, tree.Min, tree.Max) // the parser allows 1,000 in all where they are nested
	}
	for _, sub := range tree.Sub {
		n += weight(sub, repeated || times > 1)
	}
	return n * times
}

// Whole matches the names that one of the expressions matches from end to end; of no expression, only the empty name. The groups of the first
// expression keep their numbers. Errors are those of Check.
func Whole(expressions ...string) (*regexp.Regexp, error) {
	closed := make([]string, len(expressions))
	for i, e := range expressions {
		if err := Check(e); err != nil {
			return nil, err
		}
		closed[i] = "(?:" + e + ")"
		if _, err := syntax.Parse(closed[i], syntax.Perl); err != nil { // it ends within \Q
			closed[i] = "(?:" + e + `\E)`
		}
	}
	return regexp.Compile(`\A(?:` + strings.Join(closed, "|") + `)\z`)
}
