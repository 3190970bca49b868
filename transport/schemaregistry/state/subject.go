package state

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// DefaultContext is the context of subjects without a ":.context:" prefix.
	DefaultContext = "."
	// GlobalScope holds the configuration and mode that every context inherits.
	GlobalScope = ":.__GLOBAL:"

	subjectSizeMax = 1024
)

// SplitSubject splits ":.context:name" into ".context" and "name".
func SplitSubject(subject string) (context, name string) {
	if !strings.HasPrefix(subject, ":.") {
		return DefaultContext, subject
	}
	context, name, _ = strings.Cut(subject[1:], ":")
	return context, name
}

// Qualify returns the one spelling of a subject that State and ACLs use. A subject that names no context is placed in
// the given one. With an empty name the result is the scope of the whole context: "" for the default context.
func Qualify(context, subject string) string {
	if strings.HasPrefix(subject, ":.") {
		context, subject = SplitSubject(subject)
	}
	if context == DefaultContext && !strings.HasPrefix(subject, ":.") {
		return subject
	}
	return ":" + context + ":" + subject
}

func contextOf(subject string) string {
	context, _ := SplitSubject(subject)
	return context
}

// checkScope validates a subject or context that is about to be stored.
func checkScope(scope string) *Error {
	_, name := SplitSubject(scope)
	switch {
	case len(scope) > subjectSizeMax:
		return fail(codeInvalidSubject, "The subject is longer than %d bytes", subjectSizeMax)
	case !utf8.ValidString(scope) || strings.ContainsFunc(scope, unicode.IsControl):
		return fail(codeInvalidSubject, "Subject %q contains control characters or invalid UTF-8", scope)
	case name == "__GLOBAL", name == "__EMPTY", strings.HasPrefix(name, ":*:"),
		strings.HasPrefix(name, ":."), name != "" && strings.HasPrefix(scope, GlobalScope):
		return fail(codeInvalidSubject, "The subject name %q is reserved", scope)
	}
	return nil
}
