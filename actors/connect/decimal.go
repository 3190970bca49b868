package connect

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

// ParseDecimal gives a number, as SQL writes it, so many digits behind the point, if it has no more.
func ParseDecimal(s string, scale int32) (Decimal, error) {
	whole, fraction, _ := strings.Cut(s, ".")
	if len(fraction) > int(scale) {
		return Decimal{}, fmt.Errorf("%s has more than %d decimal places", s, scale)
	}
	digits := whole + fraction + strings.Repeat("0", int(scale)-len(fraction))
	if n, err := strconv.ParseInt(digits, 10, 64); err == nil {
		return Decimal{Unscaled: big.NewInt(n), Scale: scale}, nil
	}
	n, ok := new(big.Int).SetString(digits, 10)
	if !ok {
		return Decimal{}, fmt.Errorf("%q is not a decimal number", s)
	}
	return Decimal{Unscaled: n, Scale: scale}, nil
}

// TwosComplement has n in the fewest bytes, the highest first; nil is 0. Source: BigInteger.toByteArray.
func TwosComplement(n *big.Int) []byte {
	if n == nil {
		return []byte{0}
	}
	if n.Sign() >= 0 {
		return n.FillBytes(make([]byte, n.BitLen()/8+1))
	}
	b := TwosComplement(new(big.Int).Not(n))
	for i := range b {
		b[i] = ^b[i]
	}
	return b
}

// FromTwosComplement is the reverse of TwosComplement; no bytes are 0.
func FromTwosComplement(b []byte) *big.Int {
	if len(b) == 0 || b[0] < 0x80 {
		return new(big.Int).SetBytes(b)
	}
	b = slices.Clone(b)
	for i := range b {
		b[i] = ^b[i]
	}
	n := new(big.Int).SetBytes(b)
	return n.Not(n)
}
