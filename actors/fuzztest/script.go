package fuzztest

import (
	"bytes"
	"math"
	"slices"
	"strings"
)

// Script reads an input as a sequence of messages, for what is behind a decoder and remembers. Bytes that are changed by chance seldom make one message, and never
// a conversation; so every message is made of usual Words, and the input says which comes next and where it differs. It is read in pairs:
//
//	kind < 128, manner       a message of that Kind; what manner means is for the target to say
//	128 + place, choice      a field of the message before, and what it has instead
//
// So a pair more is a message more, or one flaw more in a message that is otherwise right.
type Script struct {
	rest  []byte
	text  []byte // for strings and bytes that no word has
	kinds []Kind
	words map[string]*[]any
	left  int // messages
	long  int // strings so far
}

// The bounds of a script, so that its cost does not grow with the input.
const (
	messagesMax = 64
	flawsMax    = 16 // of one message
	longMax     = 4  // strings of about 32 KiB
)

// Kind is a kind of message.
type Kind struct {
	Name string
	// Make is a pointer to a struct as it is when all goes well.
	Make func(*Script) any
}

// Like is the kind of a message that has the usual words, and then what change does to it; that may be nil.
func Like[M any](name string, change func(*M)) Kind {
	return Kind{name, func(s *Script) any {
		m := new(M)
		if s.Fill(m); change != nil {
			change(m)
		}
		return m
	}}
}

// Words are the values that mean something, the usual one first; nil is the zero value. A key has names of fields, parted by spaces; "Configs.Name" is a field only
// within another. Words count for the fields that can hold them, and for the elements of lists.
type Words map[string][]any

// NewScript begins to read an input.
func NewScript(input, text []byte, kinds []Kind, words Words) *Script {
	s := &Script{rest: input, text: text, kinds: kinds, words: map[string]*[]any{}, left: messagesMax}
	for names, values := range words {
		for name := range strings.FieldsSeq(names) {
			s.words[name] = &values
		}
	}
	return s
}

// Seed is the input of the messages with these names, as they are usually.
func Seed(kinds []Kind, names string) (input []byte) {
	for name := range strings.FieldsSeq(names) {
		i := slices.IndexFunc(kinds, func(k Kind) bool { return k.Name == name })
		if i < 0 || i >= flaw {
			panic("fuzztest: no input names the kind " + name)
		}
		input = append(input, byte(i), 0)
	}
	return input
}

// flaw is the first byte of a pair from which on it is no message.
const flaw = 128

// Messages yields each with its manner. A message is made when the one before has been dealt with.
func (s *Script) Messages(yield func(msg any, manner byte) bool) {
	for len(s.rest) >= 2 && s.left > 0 {
		msg, manner := s.kinds[int(s.rest[0])%len(s.kinds)].Make(s), s.rest[1]
		s.rest, s.left = s.rest[2:], s.left-1
		for n := 0; len(s.rest) >= 2 && s.rest[0] >= flaw; n, s.rest = n+1, s.rest[2:] {
			if all := placesOf(msg); len(all) > 0 && n < flawsMax {
				s.spoil(all[int(s.rest[0]-flaw)%len(all)], int(s.rest[1]))
			}
		}
		if !yield(msg, manner) {
			return
		}
	}
}

// Hear makes what an answer has in the fields with these names the usual words for them: ids and epochs that were given out. Empty and negative ones are none.
func (s *Script) Hear(answer any, names ...string) {
	for _, p := range placesOf(answer) {
		if !slices.Contains(names, p.name) || p.CanInt() && p.Int() < 0 || !p.CanInt() && p.IsZero() || !p.Comparable() {
			continue
		}
		word, words := p.Interface(), s.words[p.name]
		*words = append([]any{word}, slices.DeleteFunc(slices.Clone(*words), func(w any) bool { return w == word })...)
	}
}

// oddBytes are what strings and bytes have that are no words.
func (s *Script) oddBytes(was []byte, choice int) []byte {
	switch choice % 8 {
	case 0:
		return nil
	case 1:
		return append(bytes.Clone(was), '2')
	case 2:
		return bytes.Clone(was[:len(was)/2])
	case 3:
		return []byte("../\x00\xff\n")
	case 4:
		return bytes.Repeat([]byte{'x'}, 249+choice/8%2) // where names of topics end
	case 5:
		if s.long++; s.long <= longMax { // where lengths of two bytes do
			return bytes.Repeat([]byte{'*'}, math.MaxInt16+choice/8%2)
		}
	}
	return bytes.Clone(s.text)
}
