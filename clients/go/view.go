package kvstore

import (
	"context"
	"iter"
	"math"
	"time"
)

// Stores end a view after 20 s without a word.
const keepTime = 5 * time.Second

var errViewClosed = failure(ErrInvalid, "the view or its client is closed")

// A View is a snapshot read of a range. Close it soon, since stores keep overwritten data for it.
type View struct {
	// Cursor lets a watch deliver the changes after the view.
	Cursor string

	client *Client
	handle string
	open   context.Context
	close  context.CancelFunc
}

// OpenView pauses the writes to the range while it opens.
func (c *Client) OpenView(ctx context.Context, keys Range) (*View, error) {
	opened, err := c.session.run(ctx, newCall("/v1/views/open?", keys.object()))
	if err != nil {
		return nil, err
	}
	v := &View{Cursor: opened.Cursor, client: c, handle: opened.View}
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
func (v *View) MultiGet(ctx context.Context, keys []string) ([]*Entry, error) {
	if v.open.Err() != nil {
		return nil, errViewClosed
	}
	return v.client.multiGet(ctx, keys, object{"view": v.handle})
}

// Scan yields the view's rows in the range. An error ends it.
func (v *View) Scan(ctx context.Context, keys Range) iter.Seq2[*Entry, error] {
	if v.open.Err() != nil {
		return func(yield func(*Entry, error) bool) { yield(nil, errViewClosed) }
	}
	return v.client.scanAll(ctx, keys, scanShape{limit: math.MaxInt, view: v.handle})
}

// Close ends the view.
func (v *View) Close() {
	v.close()
	v.tell("close", time.Second)
}

// If tell fails, the view expires by itself, and its next read says so.
func (v *View) tell(what string, timeout time.Duration) {
	told := newCall("/v1/views/"+what+"?", object{"view": v.handle})
	told.isUrgent, told.timeout = true, timeout
	_, _ = v.client.session.run(context.Background(), told)
}
