package protobuf

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Confluent's registry parses with Square's Wire, whose names, strings and option values have a wider syntax than
// protoc's. This file rewrites them for protocompile's parser.

// These stand in a name while the parser reads it: for "-", and before a leading digit.
const hyphen, beforeDigit = "_U002D_", "_U0000_"

var (
	token = regexp.MustCompile(`//.*|(?s:/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')|` +
		`\d[\d.]*[eE]\+\d+|\.?\w[\w.-]*|[^\s\x{feff}]`)
	number       = regexp.MustCompile(`^(0[xX][[:xdigit:]]+|(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?)$`)
	leadingDigit = regexp.MustCompile(`(^|\.)(\d)`)
	escape       = regexp.MustCompile(`(?s)\\.|\n`)
	// fatalRule matches the complaints of protocompile's parser after which no client could use the schema either.
	fatalRule = regexp.MustCompile(`has no label|label 'required'|tag number -?\d+ (must be|is higher)|syntax value`)
	// restorer also restores JSON names, which have lost the underscores.
	restorer = strings.NewReplacer(
		hyphen, "-", beforeDigit, "", strings.Trim(hyphen, "_"), "-", strings.Trim(beforeDigit, "_"), "")
)

// tokenize drops white space and comments.
func tokenize(text string) []string {
	return slices.DeleteFunc(token.FindAllString(text, -1), func(t string) bool {
		return strings.HasPrefix(t, "//") || strings.HasPrefix(t, "/*")
	})
}

// tokens returns text without comments and with uniform spacing.
func tokens(text string) string { return strings.Join(tokenize(text), " ") }

func isString(t string) bool { return len(t) > 1 && (t[0] == '"' || t[0] == '\'') }

// standardString rewrites line breaks, and the escapes that only Wire knows: they stand for their character.
func standardString(t string) string {
	return escape.ReplaceAllStringFunc(t, func(s string) string {
		switch c := s[len(s)-1]; {
		case c == '\n':
			return `\n`
		case strings.IndexByte(`abfnrtvxXuU01234567\'"`, c) < 0:
			return s[1:]
		}
		return s
	})
}

// rewrite returns text in protoc's syntax. The value of a custom option becomes a string that holds its text.
func rewrite(tokens []string) (string, error) {
	var out []string
	custom := false // the name of a custom option has begun
	for i := 0; i < len(tokens); i++ {
		t := tokens[i]
		switch {
		case t == "(" && i > 0 && slices.Contains([]string{"option", "[", ","}, tokens[i-1]):
			custom = true
		case t == "=" && custom:
			value, err := optionValue(tokens[i+1:])
			if err != nil {
				return "", err
			}
			t, i, custom = "= "+strconv.Quote(strings.Join(value, " ")), i+len(value), false
		case t == ";":
			custom = false
		case isString(t):
			t = standardString(t)
		case i > 0 && tokens[i-1] == "=" && strings.Contains(t, ".") && !number.MatchString(t):
			t = strconv.Quote(t) // as in java_package = a.b
		case len(t) > 1 && !number.MatchString(t):
			t = leadingDigit.ReplaceAllString(strings.ReplaceAll(t, "-", hyphen), "${1}"+beforeDigit+"${2}")
		}
		out = append(out, t)
	}
	text := strings.Join(out, " ")
	return text, checkNesting(text)
}

// optionValue returns the first tokens that make one value: a scalar, adjacent strings, or brackets with their content.
func optionValue(tokens []string) (value []string, _ error) {
	depth := 0
	for i, t := range tokens {
		switch t {
		case "{", "[", "<":
			depth++
		case "}", "]", ">":
			depth--
		}
		if depth < 0 || depth > nestingMax || t == `"` || t == "'" || depth == 0 && (t == ";" || t == ",") {
			break
		}
		continues := t == "-" || isString(t) && i+1 < len(tokens) && isString(tokens[i+1])
		if isString(t) {
			t = standardString(t)
		}
		value = append(value, t)
		if depth == 0 && !continues {
			return value, nil
		}
	}
	return nil, errors.New("invalid option value")
}

// parseLeniently returns an unlinked descriptor whose custom options are uninterpreted.
func parseLeniently(name, text string) (*descriptorpb.FileDescriptorProto, error) {
	if data, ok := decodeBase64(text); ok {
		return parseDescriptor(name, data)
	}
	text, err := rewrite(tokenize(text))
	if err != nil {
		return nil, err
	}
	tree, err := parser.Parse(name, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return nil, err
	}
	handler := reporter.NewHandler(reporter.NewReporter(func(err reporter.ErrorWithPos) error {
		if fatalRule.MatchString(err.Error()) {
			return err
		}
		return nil
	}, nil))
	result, _ := parser.ResultFromAST(tree, true, handler) // its error includes the tolerated ones
	if err := handler.ReporterError(); err != nil {
		return nil, err
	}
	if _, err := options.InterpretUnlinkedOptions(result); err != nil {
		return nil, err
	}
	source := result.FileDescriptorProto()
	_ = restoreNames("", source)
	return source, walk.DescriptorProtos(source, restoreNames)
}

func restoreNames(_ protoreflect.FullName, element proto.Message) error {
	m := element.ProtoReflect()
	m.Range(func(f field, value protoreflect.Value) bool {
		if text, ok := value.Interface().(string); ok {
			m.Set(f, protoreflect.ValueOfString(restorer.Replace(text)))
		}
		return true
	})
	return nil
}
