package main

import "math"

// The search tries the rates of a ladder whose rungs are 19 % apart, from 250 to 1,024,000 records/s.
const (
	ladderBase       = 250
	rungsPerDoubling = 4
	ladderRungs      = 12*rungsPerDoubling + 1
)

func rateOfRung(rung int) int {
	return int(math.Round(ladderBase * math.Exp2(float64(rung)/rungsPerDoubling)))
}

func rungOfRate(rate int) int {
	rung := math.Round(rungsPerDoubling * math.Log2(float64(max(rate, ladderBase))/ladderBase))
	return min(int(rung), ladderRungs-1)
}

// highestRate returns a rate that passes while the next rung fails, or 0 if the lowest rung fails. It starts at the
// rung of guess, moves by stride rungs, doubling that up to a factor of four in rate, and then bisects.
func highestRate(guess, stride int, passes func(rate int) (bool, error)) (int, error) {
	passed, failed := -1, ladderRungs
	for rung := rungOfRate(guess); failed-passed > 1; stride = min(2*stride, 2*rungsPerDoubling) {
		ok, err := passes(rateOfRung(rung))
		if err != nil {
			return 0, err
		}
		if ok {
			passed = rung
		} else {
			failed = rung
		}
		switch {
		case failed == ladderRungs:
			rung = min(passed+stride, ladderRungs-1)
		case passed < 0:
			rung = max(failed-stride, 0)
		default:
			rung = (passed + failed) / 2
		}
	}
	if passed < 0 {
		return 0, nil
	}
	return rateOfRung(passed), nil
}
