package points

import "testing"

func TestAnAlarmEndsOnlyWhenTheObjectsAreBack(t *testing.T) {
	damage := func(keys ...string) *Damage { return &Damage{Count: len(keys), Objects: keys, Until: 5} }
	raised := Alarm{}.After("s", 1, nil, damage("a"))
	for name, c := range map[string]struct {
		alarm         Alarm
		oldest        int64
		before, found *Damage
		want          bool
	}{
		"back":              {raised, 5, damage("a"), nil, false},
		"expired":           {raised, 6, damage("a"), nil, true},
		"not recorded":      {raised, 1, nil, nil, true},
		"of another series": {Alarm{"r", 5, "text"}, 1, damage("a"), nil, true},
		"accepted":          {Alarm{}, 1, damage("a", "b"), damage("b"), false},
		"another object":    {Alarm{}, 1, damage("a"), damage("b"), true},
	} {
		got := c.alarm.After("s", c.oldest, c.before, c.found)
		if (got != Alarm{}) != c.want || ParseAlarm(got.Encode()) != got {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
