package kvstore

import (
	"context"
	"errors"
	"iter"
)

// A ChangeKind says what has happened.
type ChangeKind string

// After RangeDeleted or Reset, drop the keys in the change's range.
const (
	Put          ChangeKind = "put"
	Deleted      ChangeKind = "delete"
	RangeDeleted ChangeKind = "range_deleted"
	Reset        ChangeKind = "reset"
)

// A Change concerns the key of its entry, or its range.
type Change struct {
	Kind ChangeKind
	Entry
	Range Range
}

// A Batch has changes to apply in order.
type Batch struct {
	Changes []Change
	// Cursor lets a watch resume after the batch, in any process and client.
	Cursor              string
	IsCurrent, IsFolded bool
}

// WatchOptions say where a watch begins.
type WatchOptions struct {
	Cursor string
	// FromNow leaves the existing rows out. Every write that begins after the first current batch is delivered.
	FromNow  bool
	KeysOnly bool
}

// Watch yields the rows of a range and then its changes. With a cursor, given or received, it waits through outages.
// An error ends it, such as that of its context.
func (c *Client) Watch(ctx context.Context, keys Range, options WatchOptions) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		form := keys.form()
		form.Set("cursor", options.Cursor)
		setFlags(form, map[string]bool{"from_now": options.FromNow, "keys_only": options.KeysOnly})
		deliver := func(next *message) bool {
			form.Set("cursor", next.Cursor)
			batch := Batch{nil, next.Cursor, next.IsCurrent, next.IsFolded}
			for _, one := range next.Changes {
				key, end := one.key(), string(decoded(&one.End, one.EndEncoding))
				if one.Kind == Put || one.Kind == Deleted {
					end = key + "\x00"
				}
				batch.Changes = append(batch.Changes, Change{one.Kind, *one.entry(key), Between(key, end)})
			}
			return yield(batch, nil)
		}
		for hasWarned := false; ; pause(ctx, backOff(5)) {
			opening := newCall(watchRoute, form)
			next, err := c.session.run(ctx, opening)
			if err != nil && (form.Get("cursor") == "" || !errors.Is(err, ErrUnavailable)) {
				yield(Batch{}, err)
				return
			} else if err != nil && !hasWarned {
				c.session.log.Warn("no store serves a watch, retrying", "error", err)
			}
			if hasWarned = err != nil; err == nil && !c.follow(ctx, opening, next, deliver) {
				return
			}
		}
	}
}
