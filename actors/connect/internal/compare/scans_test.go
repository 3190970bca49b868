package compare

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

// scanOf has the keys below count. values returns those of the rows with a key.
func scanOf(count int, values func(key int) []string) Scan {
	return func(_ context.Context, visit func(Row) error) error {
		for key := range count {
			id := strconv.Itoa(key)
			for _, value := range values(key) {
				sum := sha256.Sum256([]byte(id + " " + value))
				if err := visit(Row{ID: id, Digest: Digest(sum[:])}); err != nil {
					return err
				}
			}
		}
		return nil
	}
}

func runScans(t *testing.T, source, target Scan, catchUp func()) (report connect.TableReport) {
	c := Comparison{
		Limit: 10, Report: &report, Progress: func() {},
		CatchUp: func(context.Context) error { catchUp(); return nil },
	}
	if err := c.RunScans(t.Context(), source, target); err != nil {
		t.Fatal(err)
	}
	return report
}

func TestScansReportOnlyLastingDifferences(t *testing.T) {
	rows := map[int][]string{1: {"other"}, 2: {}, 3: {"v", "v"}, 4: {"late"}}
	source := scanOf(100, func(int) []string { return []string{"v"} })
	target := scanOf(101, func(key int) []string {
		if values, ok := rows[key]; ok {
			return values
		}
		return []string{"v"}
	})
	report := runScans(t, source, target, func() { delete(rows, 4) })
	want := "[{changed 1} {extra 100} {missing 2} {changed 3}]"
	if got := fmt.Sprint(report.Differences); got != want || report.Rows != 100 || report.Changing != 0 {
		t.Fatalf("got %+v, want %s", report, want)
	}
}

func TestScansFindADifferenceAmongMoreLateRowsThanAreHeld(t *testing.T) {
	const count = heldRowsMax/2 + 1000
	same, late, caughtUp := []string{"v"}, []string{"late"}, false
	source := scanOf(count, func(int) []string { return same })
	target := scanOf(count, func(key int) []string {
		if !caughtUp || key == 7 {
			return late
		}
		return same
	})
	report := runScans(t, source, target, func() { caughtUp = true })
	if want := []connect.Difference{{Kind: "changed", Key: "7"}}; !slices.Equal(report.Differences, want) {
		t.Fatalf("got %+v", report)
	}
}
