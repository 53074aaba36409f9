package kvstore

import (
	"context"
	"iter"
	"slices"
	"time"
)

// Stores end a view after 20 s without a word.
const keepTime = 5 * time.Second

// A View is a snapshot read of a range. Close it soon, since stores keep overwritten data for it.
type View struct {
	// Cursor lets a watch deliver the changes after the view.
	Cursor string

	session *session
	handle  string
	open    context.Context
	close   context.CancelFunc
}

// OpenView pauses the writes to the range while it opens.
func (c *Client) OpenView(ctx context.Context, keys Range) (*View, error) {
	opened, err := c.session.run(ctx, newCall("/v1/views/open?", keys.object()))
	if err != nil {
		return nil, err
	}
	v := &View{Cursor: opened.Cursor, session: c.session, handle: opened.View}
	v.open, v.close = context.WithCancel(c.session.open)
	go func() {
		for pause(v.open, keepTime) {
			v.tell("keep", keepTime)
		}
	}()
	return v, nil
}

// Get returns [ErrNotFound] if the key was absent.
func (v *View) Get(ctx context.Context, key string) (*Entry, error) {
	return first(v.MultiGet(ctx, []string{key}))
}

// MultiGet returns the rows in the order of the keys, and nil for an absent one.
func (v *View) MultiGet(ctx context.Context, keys []string) (rows []*Entry, err error) {
	found := map[string]*Entry{}
	for left := slices.Sorted(slices.Values(keys)); len(left) > 0; {
		body, count := keysOf(left)
		page, err := v.read(ctx, body)
		if err != nil {
			return nil, err
		}
		for _, one := range page.Rows {
			found[one.key()] = one.entry(one.key())
		}
		if page.Next != nil {
			count, _ = slices.BinarySearch(left, string(decoded(page.Next, page.NextEncoding)))
		}
		left = left[count:]
	}
	for _, key := range keys {
		rows = append(rows, found[key])
	}
	return rows, nil
}

// Scan yields the view's rows in the range. An error ends it.
func (v *View) Scan(ctx context.Context, keys Range) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) {
		for left := keys; ; {
			page, err := v.read(ctx, left.object())
			if err != nil {
				yield(nil, err)
				return
			}
			for _, one := range page.Rows {
				if !yield(one.entry(one.key()), nil) {
					return
				}
			}
			if page.Next == nil {
				return
			}
			left.start = string(decoded(page.Next, page.NextEncoding))
		}
	}
}

// Close ends the view.
func (v *View) Close() {
	v.close()
	v.tell("close", time.Second)
}

func (v *View) read(ctx context.Context, body object) (*message, error) {
	if v.open.Err() != nil {
		return nil, failure(ErrInvalid, "the view or its client is closed")
	}
	body["view"] = v.handle
	return v.session.run(ctx, newCall("/v1/views/read?", body))
}

// If tell fails, the view expires by itself, and its next read says so.
func (v *View) tell(what string, timeout time.Duration) {
	told := newCall("/v1/views/"+what+"?", object{"view": v.handle})
	told.isUrgent, told.timeout = true, timeout
	_, _ = v.session.run(context.Background(), told)
}
