package httpd

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A file system whose server is gone keeps who asks it, and that is when the other metrics are wanted.
func TestADiskThatDoesNotAnswerHoldsNoScrape(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, back := sources(), time.Now().Add(time.Hour)
		var asked atomic.Int64
		s.Disks = append([]Disk{{"/far", func() (int64, int64, error) {
			asked.Add(1)
			<-time.After(time.Until(back))
			return 1, 2, nil
		}}}, s.Disks...)
		server := New(Options{Metrics: NewMetrics(s).Handler()})
		const near, far = `troupe_disk_free_bytes{dir="/data"} 10`, `troupe_disk_free_bytes{dir="/far"} 1`
		for range 3 {
			if code, body := get(t, server, "/metrics"); code != 200 || !strings.Contains(body, near) || strings.Contains(body, far) || asked.Load() != 1 {
				t.Errorf("%d, %v before the disk is back, which was asked %d times", code, time.Until(back), asked.Load())
			}
		}
		<-time.After(time.Until(back))
		if _, body := get(t, server, "/metrics"); !strings.Contains(body, far) {
			t.Error("the disk is not shown when it is back")
		}
	})
}
