package rules

import (
	"cmp"
	"maps"
	"slices"
)

// Candidate is a data file that compaction may rewrite.
type Candidate struct {
	Path, Partition  string
	Size             int64
	Records, Deleted int64
	Sequence         int64
}

const (
	// mergeMin is how many small files of an active partition are worth a rewrite.
	mergeMin = 8
	// coldAfter is the number of commits without a new file after which a partition is merged as far as possible.
	coldAfter = 10
	// inputsMax bounds the files that one compaction reads.
	inputsMax = 256
)

// PlanCompaction returns groups of files of one partition, each to be rewritten as one file. Together they have about
// target bytes, which bounds the pause of the writer. sequence is the table's. idle makes every partition cold.
func PlanCompaction(files []Candidate, target, sequence int64, idle bool) (groups [][]Candidate) {
	partitions := map[string][]Candidate{}
	for _, f := range files {
		partitions[f.Partition] = append(partitions[f.Partition], f)
	}
	var bytes int64
	inputs := 0
	for _, key := range slices.Sorted(maps.Keys(partitions)) {
		files := partitions[key]
		cold := idle || !slices.ContainsFunc(files, func(f Candidate) bool { return f.Sequence > sequence-coldAfter })
		group := merge(files, target, cold)
		if i := slices.IndexFunc(files, isSparse); group == nil && i >= 0 && files[i].Size <= 2*target {
			group = files[i : i+1]
		}
		if group == nil {
			continue
		}
		if groups != nil && (bytes+sizeOf(group) > target || inputs+len(group) > inputsMax) {
			break
		}
		slices.SortStableFunc(group, func(a, b Candidate) int { return cmp.Compare(a.Sequence, b.Sequence) })
		groups, bytes, inputs = append(groups, group), bytes+sizeOf(group), inputs+len(group)
	}
	return groups
}

// isSparse reports whether a third of a file's rows are deleted.
func isSparse(f Candidate) bool { return f.Deleted > 0 && 3*f.Deleted >= f.Records }

// merge picks the smallest files. In an active partition the largest is at most half of the result, so a row is
// rewritten a logarithmic number of times.
func merge(files []Candidate, target int64, cold bool) (group []Candidate) {
	files = slices.SortedFunc(slices.Values(files), func(a, b Candidate) int {
		return cmp.Or(cmp.Compare(a.Size, b.Size), cmp.Compare(a.Path, b.Path))
	})
	var total int64
	for i, f := range files[:min(len(files), inputsMax)] {
		total += f.Size
		if total > target || f.Size > target/2 {
			break
		}
		if cold && i > 0 || i+1 >= mergeMin && 2*f.Size <= total {
			group = files[:i+1]
		}
	}
	return group
}

func sizeOf(files []Candidate) (total int64) {
	for _, f := range files {
		total += f.Size
	}
	return total
}

// PlanRewrite returns a group for each of the first files, within the bounds of PlanCompaction.
func PlanRewrite(files []Candidate, target int64) (groups [][]Candidate) {
	var bytes int64
	for i, f := range files[:min(len(files), inputsMax)] {
		bytes += f.Size
		if i > 0 && bytes > target {
			break
		}
		groups = append(groups, files[i:i+1])
	}
	return groups
}
