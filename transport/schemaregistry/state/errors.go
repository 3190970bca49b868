package state

import "fmt"

// Error is a refusal with Confluent's error code, whose first three digits are the HTTP status.
type Error struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

func (e *Error) Error() string { return e.Message }

const (
	codeNoSubject         = 40401
	codeNoVersion         = 40402
	codeNoSchema          = 40403
	codeSubjectDeleted    = 40404
	codeSubjectNotDeleted = 40405
	codeVersionDeleted    = 40406
	codeVersionNotDeleted = 40407
	codeNoConfig          = 40408
	codeNoMode            = 40409
	codeIncompatible      = 409
	codeInvalidSchema     = 42201
	codeInvalidVersion    = 42202
	codeInvalidLevel      = 42203
	codeInvalidMode       = 42204
	codeNotPermitted      = 42205
	codeReferenced        = 42206
	codeIDMismatch        = 42207
	codeInvalidSubject    = 42208
	codeTooLarge          = 42209
	codeInvalidRuleSet    = 42210
	codeContextNotEmpty   = 42211
	codeStore             = 50001
)

func fail(code int, format string, args ...any) *Error {
	return &Error{code, fmt.Sprintf(format, args...)}
}

func noSubject(subject string) *Error { return fail(codeNoSubject, "Subject '%s' not found.", subject) }
