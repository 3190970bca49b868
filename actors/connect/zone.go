package connect

import (
	"regexp"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // containers often have no zone database
)

var zoneOffset = regexp.MustCompile(`^(?:GMT|UTC)?([+-])([01]?\d)(?::?([0-5]\d))?$`)

// ParseZone reads a time zone as Java does: Europe/Berlin, +05:30 or GMT+8. An empty name is UTC.
func ParseZone(name string) (*time.Location, error) {
	name = strings.TrimSpace(name)
	m := zoneOffset.FindStringSubmatch(name)
	if m == nil {
		return time.LoadLocation(name)
	}
	hours, _ := strconv.Atoi(m[1] + m[2])
	minutes, _ := strconv.Atoi(m[1] + m[3])
	return time.FixedZone(name, hours*3600+minutes*60), nil
}
