package display

import "strings"

// Nearest is the word closest to name, by edits, if it is close enough to be meant: name is its beginning, or at least half of the letters are
// there. Otherwise empty.
func Nearest(name string, words []string) string {
	best, distance := "", 1+min(max(2, len(name)/3), max(1, len(name)/2))
	for _, w := range words {
		d := edits(name, w)
		if name != "" && strings.HasPrefix(w, name) {
			d = min(d, 1)
		}
		if d < distance {
			best, distance = w, d
		}
	}
	return best
}

// edits is the Levenshtein distance in bytes.
func edits(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
