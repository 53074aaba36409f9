package kvstore

import (
	"context"
	"errors"
	"iter"
	"regexp"
)

var holderMark = regexp.MustCompile(` #[0-9a-f]{16}$`)

// Lead runs the work in one process at a time, until it returns as the leader or the context ends. The work's context
// also ends when the leadership is lost. Then the process stands for election again.
func (c *Client) Lead(
	ctx context.Context, name string, options LockOptions, work func(context.Context, *Lock) error,
) error {
	options.Fair = true
	for {
		isLost := false
		lock, err := c.Lock(ctx, name, options)
		if err == nil {
			isLost, err = leadOnce(ctx, lock, work)
		}
		if !isLost && !isOutage(err) && !errors.Is(err, ErrLockLost) {
			return err
		}
		if !pause(ctx, outageTime) {
			return ctx.Err()
		} else if c.session.open.Err() != nil {
			return ErrClosed
		}
		c.session.log.Warn("the election begins again", "name", name, "lost", isLost, "error", err)
	}
}

func leadOnce(ctx context.Context, lock *Lock, work func(context.Context, *Lock) error) (isLost bool, err error) {
	defer lock.Unlock()
	leading, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(lock.Context(), func() { cancel(context.Cause(lock.Context())) })()
	err = work(leading, lock)
	return lock.lease.isLost(), err
}

// ObserveLeader yields the owner of a lock or election, and then each new one; empty = there is none.
func (c *Client) ObserveLeader(ctx context.Context, name string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for batch, err := range c.Watch(ctx, Between(name, name+"\x00"), WatchOptions{}) {
			if err != nil {
				yield("", err)
			} else if len(batch.Changes) > 0 {
				last := batch.Changes[len(batch.Changes)-1]
				if !yield(holderMark.ReplaceAllString(string(last.Value), ""), nil) {
					return
				}
			}
		}
	}
}
