package generator

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"text/template"
	"time"

	"github.com/brianvoe/gofakeit/v7"
)

// maker fills templates in for one record after the other.
type maker struct {
	seed, number uint64
	chance       *rand.PCG
	faker        *gofakeit.Faker
	buffer       strings.Builder
}

func newMaker(seed uint64) *maker {
	m := &maker{seed: seed, chance: rand.NewPCG(0, 0)}
	m.faker = gofakeit.NewFaker(m.chance, false)
	return m
}

// next has everything follow from the number of a record.
func (m *maker) next(number int64) {
	m.number = uint64(number)
	m.chance.Seed(m.seed, m.number)
}

func (m *maker) parse(text string) (*template.Template, error) {
	f := m.faker
	return template.New("").Option("missingkey=error").Funcs(template.FuncMap{
		"seq":      func() uint64 { return m.number },
		"now":      func() string { return time.Now().UTC().Format("2006-01-02T15:04:05.000Z") },
		"millis":   func() int64 { return time.Now().UnixMilli() },
		"int":      f.IntRange,
		"price":    f.Price,
		"choice":   func(all ...string) string { return f.RandomString(all) },
		"uuid":     f.UUID,
		"bool":     f.Bool,
		"word":     f.Word,
		"sentence": m.sentence,
		"name":     f.Name,
		"email":    f.Email,
		"phone":    f.Phone,
		"company":  f.Company,
		"city":     f.City,
		"country":  f.Country,
	}).Parse(text)
}

// wordsMax bounds a sentence.
const wordsMax = 1000

// sentence has so many words; that of the library has as many as it likes.
func (m *maker) sentence(words int) (string, error) {
	if words < 1 || words > wordsMax {
		return "", fmt.Errorf("a sentence must have 1 to %d words, not %d", wordsMax, words)
	}
	all := make([]string, words)
	for i := range all {
		all[i] = m.faker.LoremIpsumWord()
	}
	return strings.Join(all, " ") + ".", nil
}

func (m *maker) text(t *template.Template) (string, error) {
	m.buffer.Reset()
	err := t.Execute(&m.buffer, nil)
	return m.buffer.String(), err
}
