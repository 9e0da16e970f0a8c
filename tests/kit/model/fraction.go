package model

import "math/big"

// fraction is an exact number that never changes. The zero fraction is 0.
type fraction struct{ rat *big.Rat }

func ratio[N ~int64](numerator, denominator N) fraction {
	return fraction{big.NewRat(int64(numerator), int64(denominator))}
}

func whole[N ~int64](n N) fraction { return ratio(n, 1) }

func (f fraction) value() *big.Rat {
	if f.rat == nil {
		return new(big.Rat)
	}
	return f.rat
}

func (f fraction) plus(g fraction) fraction  { return fraction{new(big.Rat).Add(f.value(), g.value())} }
func (f fraction) minus(g fraction) fraction { return fraction{new(big.Rat).Sub(f.value(), g.value())} }
func (f fraction) times(g fraction) fraction { return fraction{new(big.Rat).Mul(f.value(), g.value())} }

func (f fraction) atLeast(g fraction) fraction {
	if f.value().Cmp(g.value()) < 0 {
		return g
	}
	return f
}

func (f fraction) atMost(g fraction) fraction {
	if f.value().Cmp(g.value()) > 0 {
		return g
	}
	return f
}

func (f fraction) floor() int64 { return new(big.Int).Div(f.value().Num(), f.value().Denom()).Int64() }
func (f fraction) ceil() int64  { return -whole[int64](0).minus(f).floor() }
