// Package tuple makes keys of several values, in FoundationDB's tuple encoding. They sort by their first value, then by
// the second. Types sort in this order: nil, []byte, string, integers, float64, bool, UUID.
package tuple

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"time"
	"unicode/utf8"

	"example.com/kvstore/clients/go"
)

// A UUID has its bytes in the order of its text.
type UUID [16]byte

const (
	nilCode, bytesCode, textCode, zeroCode    = 0x00, 0x01, 0x02, 0x14
	doubleCode, falseCode, trueCode, uuidCode = 0x21, 0x26, 0x27, 0x30

	signBit = 1 << 63
)

// Pack takes the types that [Unpack] returns, and int. A [time.Time] is packed as its microseconds since 1970. Pack
// panics at any other type, and at a string that is not UTF-8.
func Pack(values ...any) string {
	var key []byte
	for _, value := range values {
		key = appendValue(key, value)
	}
	return string(key)
}

// Range has all longer tuples that begin with these values.
func Range(values ...any) kvstore.Range {
	if len(values) == 0 {
		// The start stays empty, so that a range delete rejects it like an empty prefix.
		return kvstore.Between("", "\xff")
	}
	return kvstore.Between(Pack(values...)+"\x00", Pack(values...)+"\xff")
}

// Unpack returns an integer as an int64, or as a uint64 from 2^63 on.
func Unpack(key string) (values []any, err error) {
	for rest := []byte(key); len(rest) > 0; {
		value, length := decode(rest[0], rest[1:])
		if length < 0 {
			return nil, fmt.Errorf("%w: the key is not a tuple at byte %d", kvstore.ErrInvalid, len(key)-len(rest))
		}
		values, rest = append(values, value), rest[1+length:]
	}
	return values, nil
}

func appendValue(key []byte, value any) []byte {
	switch value := value.(type) {
	case nil:
		return append(key, nilCode)
	case bool:
		if value {
			return append(key, trueCode)
		}
		return append(key, falseCode)
	case []byte:
		return appendEscaped(append(key, bytesCode), value)
	case string:
		if utf8.ValidString(value) {
			return appendEscaped(append(key, textCode), []byte(value))
		}
	case int:
		return appendValue(key, int64(value))
	case time.Time:
		return appendValue(key, value.UnixMicro())
	case int64:
		if value < 0 {
			return appendInteger(key, -1, -uint64(value), uint64(value)-1)
		}
		return appendValue(key, uint64(value))
	case uint64:
		return appendInteger(key, 1, value, value)
	case float64:
		// Negative numbers sort in the reverse order of their bits, and before the others.
		raw := math.Float64bits(value)
		return binary.BigEndian.AppendUint64(append(key, doubleCode), raw^(uint64(int64(raw)>>63)|signBit))
	case UUID:
		return append(append(key, uuidCode), value[:]...)
	}
	panic(fmt.Sprintf("a tuple cannot take this %T: see tuple.Pack", value))
}

func appendEscaped(key, data []byte) []byte {
	return append(append(key, bytes.ReplaceAll(data, []byte{0}, []byte{0, 0xff})...), 0)
}

func appendInteger(key []byte, sign int, size, raw uint64) []byte {
	length := (bits.Len64(size) + 7) / 8
	return append(append(key, byte(zeroCode+sign*length)), binary.BigEndian.AppendUint64(nil, raw)[8-length:]...)
}

// decode returns the value and its length, which is negative if there is none.
func decode(code byte, rest []byte) (any, int) {
	length := max(int(code)-zeroCode, zeroCode-int(code))
	switch {
	case code == nilCode:
		return nil, 0
	case code == falseCode || code == trueCode:
		return code == trueCode, 0
	case code == bytesCode || code == textCode:
		return decodeEscaped(code, rest)
	case code == uuidCode && len(rest) >= 16:
		return UUID(rest), 16
	case code == doubleCode && len(rest) >= 8:
		raw := binary.BigEndian.Uint64(rest)
		return math.Float64frombits(raw ^ (uint64(int64(^raw)>>63) | signBit)), 8
	case code == zeroCode+9 && len(rest) >= 9 && rest[0] == 8:
		// FoundationDB's Python library writes 2^64 - 1 in a form that names its length.
		return binary.BigEndian.Uint64(rest[1:]), 9
	case length > 8 || length > len(rest):
		return nil, -1
	}
	number := new(big.Int).SetBytes(rest[:length])
	if one := big.NewInt(1); code < zeroCode {
		number.Add(number, one).Sub(number, new(big.Int).Lsh(one, uint(8*length)))
	}
	if number.IsInt64() {
		return number.Int64(), length
	} else if number.IsUint64() {
		return number.Uint64(), length
	}
	return nil, -1
}

func decodeEscaped(code byte, rest []byte) (any, int) {
	for end := range rest {
		if rest[end] == 0 && !bytes.HasPrefix(rest[end+1:], []byte{0xff}) {
			if data := bytes.ReplaceAll(rest[:end], []byte{0, 0xff}, []byte{0}); code == bytesCode {
				return data, end + 1
			} else if utf8.Valid(data) {
				return string(data), end + 1
			}
			break
		}
	}
	return nil, -1
}
