package demo

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"
)

// object is a JSON object.
type object = map[string]any

// wave swings between -1 and 1 with a period in seconds.
func wave(now time.Time, period, phase float64) float64 {
	return math.Sin(float64(now.UnixMilli())/1000*2*math.Pi/period + phase)
}

// traffic is the load on the shop relative to its mean: slow swings, noise, and a short rush about once a minute.
func traffic(now time.Time) float64 {
	rush := math.Pow(max(0, wave(now, 67, 0)), 16)
	return 0.8 + 0.25*wave(now, 190, 0) + 0.15*wave(now, 23, 0) + 0.2*rand.Float64() + rush
}

// popular picks a choice at random, earlier ones more often.
func popular(choices ...string) string {
	return choices[int(rand.Float64()*rand.Float64()*float64(len(choices)))]
}

func round(x float64, digits int) float64 {
	return math.Round(x*math.Pow10(digits)) / math.Pow10(digits)
}

func pageView(int, time.Time) (string, object) {
	user := rand.IntN(4000)
	return fmt.Sprint("user-", 1000+user), object{
		"page":     popular("/", "/search", "/tents", "/boots", "/backpacks", "/cart", "/checkout", "/help"),
		"referrer": popular("direct", "search", "newsletter", "social"),
		"country":  []string{"US", "US", "DE", "IN", "BR", "GB", "JP"}[user%7],
		"device":   []string{"phone", "phone", "desktop", "desktop", "tablet"}[user%5],
		"load_ms":  80 + int(120*rand.ExpFloat64()),
	}
}

func logLine(_ int, now time.Time) (string, object) {
	service := popular("storefront", "search", "cart", "payments", "shipping")
	level, message := "INFO", popular("request served", "cache refreshed", "session started")
	duration := 2 + int(25*rand.ExpFloat64())
	switch luck := rand.Float64() / traffic(now); {
	case luck < 0.01:
		level, message, duration = "ERROR", popular("upstream timed out", "connection pool exhausted"), duration+3000
	case luck < 0.06:
		level, message, duration = "WARN", popular("slow query", "retrying request"), duration+500
	}
	return fmt.Sprint(service, "-", 1+rand.IntN(4)), object{"level": level, "service": service, "message": message,
		"duration_ms": duration, "trace_id": fmt.Sprintf("%016x", rand.Uint64())}
}

const hosts, trucks = 24, 40

func hostMetrics(n int, now time.Time) (string, object) {
	host := n % hosts
	return fmt.Sprintf("web-%02d", host+1), object{
		"cpu_percent":    round(30*traffic(now)+float64(host), 1),
		"memory_percent": round(55+20*wave(now, 900, float64(host)), 1),
		"connections":    int(180 * traffic(now)),
	}
}

const positionSchema = `{"type": "record", "name": "TruckPosition", "namespace": "fleet", "fields": [
	{"name": "latitude", "type": "double"}, {"name": "longitude", "type": "double"},
	{"name": "speed_kmh", "type": "int"}, {"name": "destination", "type": "string"}]}`

var depots = []struct {
	city                string
	latitude, longitude float64
}{{"Hamburg", 53.55, 9.99}, {"Berlin", 52.52, 13.40}, {"Prague", 50.08, 14.44}, {"Munich", 48.14, 11.58},
	{"Frankfurt", 50.11, 8.68}, {"Amsterdam", 52.37, 4.90}}

// truckPosition drives the trucks from depot to depot, four hours a leg.
func truckPosition(n int, now time.Time) (string, object) {
	truck := n % trucks
	leg, done := math.Modf(float64(now.Unix())/(4*3600) + 0.37*float64(truck))
	from, to := depots[int(leg)%len(depots)], depots[int(leg+1)%len(depots)]
	return fmt.Sprintf("truck-%02d", truck+1), object{
		"latitude":    round(from.latitude+done*(to.latitude-from.latitude), 5),
		"longitude":   round(from.longitude+done*(to.longitude-from.longitude), 5),
		"speed_kmh":   int(76 + 12*wave(now, 120, float64(truck))),
		"destination": to.city,
	}
}

func storeSale(int, time.Time) (string, object) {
	return fmt.Sprint("register-", 1+rand.IntN(4)), object{
		"article": popular("socks", "bottle", "map", "stove"), "cents": 95 + 5*rand.IntN(900),
	}
}

func invoice(n int, now time.Time) (string, object) {
	return fmt.Sprint("invoice-", 5000+n), object{
		"cents": 1000 + rand.IntN(90000), "due": now.AddDate(0, 0, 30).Format(time.DateOnly),
	}
}
