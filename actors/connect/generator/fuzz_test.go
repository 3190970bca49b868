package generator

import (
	"reflect"
	"regexp"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// programs are what makes one of a template: with loops, calls and texts made of texts it takes as much time and memory as its author wants.
var programs = regexp.MustCompile(`range|template|block|print|html|js|urlquery`)

// FuzzTemplates has one, and an offset. Two tasks make the same record of them, but for the time.
func FuzzTemplates(f *testing.F) {
	for _, value := range []string{sample, `{{int 9 -9223372036854775808}} {{price 1e308 -1e308}}{{choice}}{{sentence 2000000000}}`, `[{{if bool}}"{{uuid}}"{{else}}{{seq}}{{end}}]`, `{{range 3}}{{word}}{{end}}`} {
		f.Add(value, `{"count":7}`)
	}
	clocks := regexp.MustCompile(`now|millis`)
	fuzztest.Budget{Fixed: 1 << 20, PerByte: 32 << 10}.Run(f, func(t *testing.T, value, kept string) { // two records, and sixteen bytes make a thousand words
		if valid(value) != nil || programs.MatchString(value) {
			return
		}
		offset, _ := connecttest.Offset(kept)
		var made [2]connect.Record
		for i := range made {
			s := &source{}
			if s.Start(t.Context(), connect.SourceTask{Config: connect.Config{"value": value}, Offset: func(connect.Position) connect.Position { return offset }}) != nil {
				return
			}
			made[i], _ = s.record()
		}
		if !clocks.MatchString(value) && !reflect.DeepEqual(made[0], made[1]) {
			t.Errorf("%v, and then %v", made[0].Value, made[1].Value)
		}
	})
}
