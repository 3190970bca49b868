package connect

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Config has settings by their names. What a Plugin's functions are given was checked, and has the defaults of all settings that are not set.
type Config map[string]string

// Text is a setting as it stands, "" if it is not set.
func (c Config) Text(name string) string { return c[name] }

// Bool is a setting of type Boolean.
func (c Config) Bool(name string) bool { return strings.EqualFold(strings.TrimSpace(c[name]), "true") }

// Int is a setting of type Int or Long, 0 if it is not set.
func (c Config) Int(name string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(c[name]), 10, 64)
	return n
}

// Float is a setting of type Double, 0 if it is not set.
func (c Config) Float(name string) float64 {
	f, _ := strconv.ParseFloat(strings.TrimSpace(c[name]), 64)
	return f
}

// Millis is a setting that counts milliseconds, as those do whose names end with .ms.
func (c Config) Millis(name string) time.Duration {
	return time.Duration(c.Int(name)) * time.Millisecond
}

// List has the parts of a setting of type List.
func (c Config) List(name string) []string { return SplitList(c[name]) }

// SplitList has the parts of a value of type List, without the spaces around them; none if it is empty.
func SplitList(text string) []string {
	if strings.TrimSpace(text) == "" {
		return nil
	}
	parts := strings.Split(text, ",")
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts
}

// Under has the settings whose names begin with prefix, without it.
func (c Config) Under(prefix string) Config {
	under := Config{}
	for name, value := range c {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			under[rest] = value
		}
	}
	return under
}

// SettingType is what a value must look like. The names are those of ConfigDef.Type, and what the REST interface shows.
type SettingType string

// The types of settings.
const (
	Text     SettingType = "STRING"
	Boolean  SettingType = "BOOLEAN"
	Int      SettingType = "INT"
	Long     SettingType = "LONG"
	Double   SettingType = "DOUBLE"
	List     SettingType = "LIST"
	Class    SettingType = "CLASS"
	Password SettingType = "PASSWORD" // is never shown
)

// Importance tells people where to begin reading.
type Importance string

// How important a setting is.
const (
	High   Importance = "HIGH"
	Medium Importance = "MEDIUM"
	Low    Importance = "LOW"
)

// Setting describes one that a connector, a transform or a converter has.
type Setting struct {
	Name       string
	Type       SettingType
	Default    string // unless Required; "" is null to the REST interface, unless Empty
	Empty      bool   // the default is the empty text, not null
	Required   bool
	Importance Importance // Medium unless set
	Doc        string
	Group      string // under which heading programs show it
	Valid      func(value string) error
	// Recommend has values to choose from. Visible says whether the setting matters beside the others; nil: it does.
	Recommend func(Config) []string
	Visible   func(Config) bool
	// Lenient accepts values of any type, as a release did that ignored the setting. The plugin warns of them.
	Lenient bool
}

// Settings describes all of them, in the order in which people read.
type Settings []Setting

// Filled is config with the defaults of what it does not have.
func (s Settings) Filled(config Config) Config {
	filled := maps.Clone(config)
	if filled == nil {
		filled = Config{}
	}
	for _, setting := range s {
		if _, ok := filled[setting.Name]; !ok && (setting.Default != "" || setting.Empty) {
			filled[setting.Name] = setting.Default
		}
	}
	return filled
}

// Check finds what is wrong with each setting by itself, by the names; what s does not know is nobody's mistake.
func (s Settings) Check(config Config) map[string][]string {
	wrong := map[string][]string{}
	for _, setting := range s {
		value, set := config[setting.Name]
		if err := setting.check(value, set); err != nil {
			wrong[setting.Name] = append(wrong[setting.Name], err.Error())
		}
	}
	return wrong
}

func (s *Setting) check(value string, set bool) error {
	if !set {
		if s.Required {
			return fmt.Errorf("Missing required configuration \"%s\" which has no default value.", s.Name)
		}
		return nil
	}
	if err := s.Type.check(value); err != nil && !s.Lenient {
		return fmt.Errorf("Invalid value %s for configuration %s: %w", s.shown(value), s.Name, err)
	}
	if s.Valid != nil {
		if err := s.Valid(value); err != nil {
			return fmt.Errorf("Invalid value %s for configuration %s: %w", s.shown(value), s.Name, err)
		}
	}
	return nil
}

// Hidden stands for a secret, as in Kafka Connect. It is a word of the REST interface: a configuration that comes back with it keeps its secret.
const Hidden = "[hidden]"

func (s *Setting) shown(value string) string {
	if s.Type == Password {
		return Hidden
	}
	return value
}

func (t SettingType) check(value string) error {
	value = strings.TrimSpace(value)
	switch t {
	case Boolean:
		if !strings.EqualFold(value, "true") && !strings.EqualFold(value, "false") {
			return fmt.Errorf("Expected value to be either true or false")
		}
	case Int, Long:
		bits := map[SettingType]int{Int: 32, Long: 64}[t]
		if _, err := strconv.ParseInt(value, 10, bits); err != nil {
			return fmt.Errorf("Not a number of type %s", t)
		}
	case Double:
		if _, err := strconv.ParseFloat(value, 64); err != nil {
			return fmt.Errorf("Not a number of type %s", t)
		}
	}
	return nil
}

// OneOf takes these values only.
func OneOf(values ...string) func(string) error {
	return func(value string) error {
		if !slices.Contains(values, value) {
			return fmt.Errorf("String must be one of: %s", strings.Join(values, ", "))
		}
		return nil
	}
}

// AtLeast takes numbers from min on.
func AtLeast(min float64) func(string) error {
	return func(value string) error {
		if f, err := strconv.ParseFloat(strings.TrimSpace(value), 64); err != nil || f < min {
			return fmt.Errorf("Value must be at least %g", min)
		}
		return nil
	}
}
