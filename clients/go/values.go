package kvstore

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"time"
)

// An Entry is a key with its value. Keys are strings of any bytes.
type Entry struct {
	Key      string
	Value    []byte
	Revision uint64
	// TTL is the time that the key has left; 0 = it does not expire.
	TTL time.Duration
}

// A Range has the keys from a start to before an end. In a read, an empty bound is open.
type Range struct {
	start, end string
	// isDefinite is false if a bound that was given is empty. A range delete rejects that.
	isDefinite bool
}

// All is the range of all keys.
func All() Range {
	return Range{isDefinite: true}
}

// Prefix is the range of the keys that begin so.
func Prefix(prefix string) Range {
	end := []byte(prefix)
	for len(end) > 0 && end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	if len(end) > 0 {
		end[len(end)-1]++
	}
	return Range{prefix, string(end), prefix != ""}
}

// Between is the range from start to before end.
func Between(start, end string) Range {
	return Range{start, end, start != "" && end != ""}
}

// StartingAt is the range from start to the last key.
func StartingAt(start string) Range {
	return Range{start, "", start != ""}
}

// Before is the range from the first key to before end.
func Before(end string) Range {
	return Range{"", end, end != ""}
}

// Contains tells whether the key is in the range.
func (r Range) Contains(key string) bool {
	return r.start <= key && (r.end == "" || key < r.end)
}

func (r Range) object() object {
	return object{"start": []byte(r.start), "start_encoding": encoding, "end": []byte(r.end), "end_encoding": encoding}
}

func (r Range) form() url.Values {
	return url.Values{"start": {r.start}, "end": {r.end}}
}

// A WriteOption changes a write. One that the write cannot take is [ErrInvalid], such as a condition in a transaction.
// If a condition fails, the error is [ErrConditionFailed].
type WriteOption func(*operation)

// TTL lets the key of a put, or the new key of an add, expire.
func TTL(ttl time.Duration) WriteOption {
	ms := ttl.Milliseconds()
	return func(o *operation) { o.TTL = &ms }
}

// KeepTTL lets an existing key keep its TTL in a put, so that only a new one gets that of [TTL].
func KeepTTL() WriteOption {
	return func(o *operation) { o.KeepsTTL = true }
}

// IfRevision writes only if the key still has this revision.
func IfRevision(revision uint64) WriteOption {
	return condition(object{"revision": revision})
}

// IfValue writes only if the key has this value.
func IfValue(value []byte) WriteOption {
	return condition(object{"value": append([]byte{}, value...), "value_encoding": encoding})
}

// IfAbsent writes only if the key is absent.
func IfAbsent() WriteOption {
	return condition(object{"absent": true})
}

// The store rejects a write with two conditions.
func condition(fields object) WriteOption {
	return func(o *operation) {
		if o.If == nil {
			o.If = object{}
		}
		maps.Copy(o.If, fields)
	}
}

// A ReadOption changes a get.
type ReadOption func(*operation)

// Nearest reads from the nearest replica, which may miss writes of so long ago. With 0, the read is linearizable.
func Nearest(maxStaleness time.Duration) ReadOption {
	ms := maxStaleness.Milliseconds()
	return func(o *operation) { o.MaxStaleness = &ms }
}

func newRead(key string, options []ReadOption) *operation {
	get := newOperation("get", key, nil)
	for _, option := range options {
		option(get)
	}
	return get
}

// first returns the one row of a multi-get.
func first(rows []*Entry, err error) (*Entry, error) {
	if err != nil || rows[0] == nil {
		return nil, cmp.Or(err, ErrNotFound)
	}
	return rows[0], nil
}

func decodeJSON(found *Entry, err error, document any) error {
	if err != nil {
		return err
	}
	if err := json.Unmarshal(found.Value, document); errors.As(err, new(*json.InvalidUnmarshalError)) {
		return failure(ErrInvalid, "%w", err)
	} else if err != nil {
		return failure(ErrWrongValue, "%q: %w", found.Key, err)
	}
	return nil
}
