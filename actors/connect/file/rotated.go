package file

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// What follows the name of a file that was rotated.
var (
	rotatedName = regexp.MustCompile(`^[.-]\d[^/]*$`)
	counted     = regexp.MustCompile(`^[.-]\d{1,3}$`)
	dated       = regexp.MustCompile(`^[.-]20\d\d`)
	digits      = regexp.MustCompile(`\d+`)
)

// former is a file that was rotated.
type former struct {
	ending  string
	written time.Time
}

// rotated are former files of this name that can be read, the oldest first.
func (t *tail) rotated() (paths []string) {
	var all []former
	entries, _ := os.ReadDir(filepath.Dir(t.path))
	for _, entry := range entries {
		rest, ok := strings.CutPrefix(entry.Name(), filepath.Base(t.path))
		info, err := entry.Info()
		if ok && err == nil && info.Mode().IsRegular() && rotatedName.MatchString(rest) && !slices.Contains([]string{".gz", ".xz", ".bz2", ".zst"}, filepath.Ext(rest)) {
			all = append(all, former{rest, info.ModTime()})
		}
	}
	order(all)
	for _, f := range all {
		paths = append(paths, t.path+f.ending)
	}
	return paths
}

// order goes by names where they are of one kind: times are equal after quick rotations, and anything after a copy or a late line. Numbers do not say which way they
// count, though. The highest is the oldest, as with logrotate, unless each file is newer than the one below, as with Log4j.
func order(all []former) {
	slices.SortFunc(all, func(a, b former) int { return slices.Compare(numbers(a.ending), numbers(b.ending)) })
	each := func(kind *regexp.Regexp) bool {
		return !slices.ContainsFunc(all, func(f former) bool { return !kind.MatchString(f.ending) })
	}
	rising := true
	for i := 1; i < len(all); i++ {
		rising = rising && all[i].written.After(all[i-1].written)
	}
	switch {
	case rising, each(dated):
	case each(counted):
		slices.Reverse(all)
	default:
		slices.SortStableFunc(all, func(a, b former) int { return a.written.Compare(b.written) })
	}
}

func numbers(text string) (all []int) {
	for _, one := range digits.FindAllString(text, -1) {
		n, _ := strconv.Atoi(one)
		all = append(all, n)
	}
	return all
}
