package iceberg

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// noteEarlyTimes warns if a new file is in a day or month of timestamps before 1970. DuckDB computes another partition
// for such a timestamp than Iceberg's specification does, and so skips the file.
func (w *writer) noteEarlyTimes() {
	for _, file := range w.rows.complete() {
		if file.SpecID != w.table.SpecID {
			continue
		}
		for i, field := range w.table.Spec().Fields {
			source, _ := w.table.Schema().ByID(field.SourceID)
			if source == nil || source.Type.Kind != format.Timestamp && source.Type.Kind != format.TimestampTZ {
				continue
			}
			ordinal, _ := file.Partition[i].(int32)
			if ordinal < 0 && (field.Transform == "day" || field.Transform == "month") {
				w.warn(fmt.Sprintf(hint+"DuckDB 1.5 can miss the rows before 1970 when it filters on %s, because of "+
					"the partitioning by %s: partition by year, and rebuild the table", source.Name, field.Transform))
			}
		}
	}
}
