package state

import (
	"encoding/json/v2"

	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// Action is the kind of a Command. Its values travel between nodes and appear in the audit log.
type Action string

// The changes that Decide knows.
const (
	Register      Action = "RegisterSchema"
	DeleteVersion Action = "DeleteSchemaVersion"
	DeleteSubject Action = "DeleteSubject"
	DeleteContext Action = "DeleteSchemaContext"
	SetConfig     Action = "SetSchemaConfig"
	DeleteConfig  Action = "DeleteSchemaConfig"
	SetMode       Action = "SetSchemaMode"
	DeleteMode    Action = "DeleteSchemaMode"
)

// repairsMax bounds the tombstones that one write adds on behalf of another registry.
const repairsMax = 1000

// Command is a request for a change.
type Command struct {
	Action    Action  `json:"action"`
	Subject   string  `json:"subject"` // or scope
	Version   int32   `json:"version,omitzero"`
	ID        *int32  `json:"id,omitzero"`
	Content   Content `json:"content,omitzero"`
	Config    Config  `json:"config,omitzero"`
	Mode      string  `json:"mode,omitzero"`
	Normalize bool    `json:"normalize,omitzero"`
	Permanent bool    `json:"permanent,omitzero"`
	Force     bool    `json:"force,omitzero"` // for Register: skip the compatibility check

	Unset     []string `json:"unset,omitempty"`    // the fields that SetConfig or SetMode removes
	Recursive bool     `json:"recursive,omitzero"` // DeleteMode of a context includes its subjects
	Resolved  bool     `json:"resolved,omitzero"`  // Subject is a Result's Target, and is not followed as an alias
}

// Encode returns the argument for Decide.
func (c Command) Encode() []byte { return encode(c) }

// Result is the response to a Command.
type Result struct {
	Error      *Error   `json:"error,omitzero"`
	Registered *Version `json:"registered,omitzero"`
	Deleted    []int32  `json:"deleted,omitzero"` // version numbers
	Config     Config   `json:"config,omitzero"`  // what was set or deleted
	Mode       string   `json:"mode,omitzero"`    // likewise
	Target     string   `json:"target,omitzero"`  // the subject is an alias of this one, and nothing was changed
}

// DecodeResult decodes the response of Decide.
func DecodeResult(response []byte) Result {
	var result Result
	if err := json.Unmarshal(response, &result); err != nil {
		return Result{Error: fail(codeStore, "Invalid response from the registry's writer: %v", err)}
	}
	return result
}

// decision collects the outcome of one command.
type decision struct {
	*State
	records []store.Record
	result  Result
}

func (d *decision) write(records ...store.Record) { d.records = append(d.records, records...) }

// Decide returns the records that carry out an encoded Command, and the response to send once they are committed.
func (s *State) Decide(command []byte) ([]store.Record, []byte) {
	d := decision{State: s}
	if err := d.decide(command); err != nil {
		return nil, encode(Result{Error: err})
	}
	if len(d.records) == 0 {
		return nil, encode(d.result)
	}
	return append(s.repairs(), d.records...), encode(d.result)
}

func (d *decision) decide(command []byte) *Error {
	var c Command
	if err := json.Unmarshal(command, &c, json.RejectUnknownMembers(true)); err != nil {
		return fail(codeStore, "The registry's writer cannot decode the command: %v", err)
	}
	c.Subject = Qualify(DefaultContext, c.Subject)
	if d.redirect(c) {
		return nil
	}
	mode := d.mode(c.Subject)
	if (mode == modeReadOnly || mode == modeOverride) && c.Action != SetMode && c.Action != DeleteMode {
		if c.Action == Register && d.findRegistered(c, d.Find) {
			return nil // producers that register their schema on start keep working
		}
		return fail(codeNotPermitted, "Subject '%s' is in read-only mode", c.Subject)
	}
	switch c.Action {
	case Register:
		return d.register(c, mode == modeImport)
	case DeleteVersion:
		return d.deleteVersion(c)
	case DeleteSubject:
		return d.deleteSubject(c)
	case DeleteContext:
		return d.deleteContext(contextOf(c.Subject))
	case SetConfig:
		return d.setConfig(c)
	case DeleteConfig:
		return d.deleteConfig(c.Subject)
	case SetMode:
		return d.setMode(c)
	case DeleteMode:
		return d.deleteMode(c)
	}
	return fail(codeStore, "The registry's writer does not support the action %q", c.Action)
}

// repairs make another registry's deletions safe from compaction: they persist the last IDs, and delete the values
// whose tombstone had a differently spelled key.
func (s *State) repairs() (records []store.Record) {
	for _, context := range treesOf(s).unsaved.Keys() {
		records = append(records, s.marker(context))
	}
	treesOf(s).orphans.Scan(func(_ string, spellings []string) bool {
		for _, spelling := range spellings {
			records = append(records, store.Record{Key: []byte(spelling)})
		}
		return len(records) < repairsMax
	})
	return records
}
