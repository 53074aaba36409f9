package kvstore

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"sync"
	"time"
)

const (
	// The first poll is short. Its end shows that a store is reachable, and brings the ticket.
	firstPollTime = time.Second
	lockPollTime  = 30 * time.Second
	outageTime    = 500 * time.Millisecond
)

// LockOptions say how a lock is acquired.
type LockOptions struct {
	// TTL is the time after its holder's crash until the lock expires; 10 s by default, and at least 1 s.
	TTL time.Duration
	// Callers that ask for Fair get the lock in the order of their arrival.
	Fair bool
	// Owner is what others see as the holder; the host and process by default.
	Owner string
}

// A Lock is held, and renewed in the background until its Unlock.
type Lock struct {
	// Token is the fencing token, which increases with every acquisition.
	Token uint64

	session      *session
	name, holder string
	options      LockOptions
	lease        *lease
	ticket       *string
	// openPoll may yet take the lock.
	openPoll *call
	release  func() error
}

// Lock waits for a lock until the context ends. The lock outlives that context.
func (c *Client) Lock(ctx context.Context, name string, options LockOptions) (*Lock, error) {
	return c.acquire(ctx, name, options, true)
}

// TryLock returns [ErrLocked] if the lock is held, or if it asks for Fair and others wait.
func (c *Client) TryLock(ctx context.Context, name string, options LockOptions) (*Lock, error) {
	return c.acquire(ctx, name, options, false)
}

// IsHeld is false as soon as another caller may hold the lock.
func (l *Lock) IsHeld() bool {
	return l.lease.isHeld()
}

// Context ends when the lock is lost or released. After a pause of the process, IsHeld knows that sooner.
func (l *Lock) Context() context.Context {
	return l.lease.held
}

// Unlock returns [ErrLockLost] unless the lock was held until now. If no store is reachable, it expires by itself.
// Further calls return the same.
func (l *Lock) Unlock() error {
	return l.release()
}

func (c *Client) acquire(ctx context.Context, name string, options LockOptions, waits bool) (*Lock, error) {
	host, _ := os.Hostname()
	options.TTL = cmp.Or(options.TTL, 10*time.Second)
	options.Owner = cmp.Or(options.Owner, fmt.Sprint(host, "/", os.Getpid()))
	if options.TTL < time.Second {
		return nil, failure(ErrInvalid, "a lock's TTL is at least 1 s, not %v", options.TTL)
	}
	l := &Lock{session: c.session, name: name, holder: randomHex(8), options: options}
	if err := l.pollUntilHeld(ctx, waits); err != nil {
		l.giveUp()
		return nil, cmp.Or(ctx.Err(), err)
	}
	l.release = sync.OnceValue(func() error {
		wasLost := l.lease.isLost()
		l.lease.end(errStopped)
		result, err := l.unlock(true)
		if wasLost && (err != nil || !result.Applied || isClosed(l.lease.site.left)) {
			return context.Cause(l.lease.held)
		} else if err == nil && !result.Applied {
			return failure(ErrLockLost, "its key has expired or was deleted")
		}
		return nil
	})
	return l, nil
}

func (l *Lock) fields(more object) object {
	more["key"], more["key_encoding"] = []byte(l.name), encoding
	more["owner"], more["holder"] = l.options.Owner, l.holder
	return more
}

func (l *Lock) newPoll(wait time.Duration, stays bool) *call {
	body := object{"ttl_ms": l.options.TTL.Milliseconds(), "fair": l.options.Fair, "ticket": l.ticket, "stays": stays}
	poll := newWrite("/v1/acquire?", l.fields(body))
	poll.waitUntil = time.Now().Add(wait)
	return poll
}

func (l *Lock) pollUntilHeld(ctx context.Context, waits bool) error {
	ttl, wait := l.options.TTL, time.Duration(0)
	if waits {
		wait = firstPollTime
	}
	for count := 1; ; count++ {
		sent, poll := time.Now(), l.newPoll(wait, waits)
		result, err := l.session.run(ctx, poll)
		if poll.isInDoubt || (err == nil && result.Problem == nil) {
			l.openPoll = poll
		}
		switch {
		case err != nil && (count == 1 || !waits || !isOutage(err) || !pause(ctx, outageTime)):
			return err
		case err != nil:
			wait = lockPollTime
		case result.Problem != nil && !waits:
			return failure(ErrLocked, "%s", result.Problem.Detail)
		case result.Problem != nil:
			l.ticket, wait = result.Problem.Ticket, lockPollTime
		case !isClosed(poll.site.left) && (timeLeft(sent, ttl) > ttl/3 || (wait == 0 && timeLeft(sent, ttl) > 0)):
			renewal := l.fields(object{"op": "renew_lock", "ttl_ms": ttl.Milliseconds()})
			l.Token, l.lease = result.Token, l.session.newLease(ErrLockLost, poll.site, ttl, sent, renewal)
			return nil
		case !waits && count > 1:
			return failure(ErrLocked, "acquiring it took longer than its TTL")
		default:
			// After a long wait, little of the TTL is sure. Another poll finds the lock, and renews it.
			l.ticket, wait = nil, 0
		}
	}
}

// giveUp sends the last poll again without a wait. That ends its ticket, and no copy takes the lock after it.
func (l *Lock) giveUp() {
	if l.openPoll == nil && l.ticket == nil {
		return
	}
	last := l.newPoll(0, false)
	if l.openPoll != nil {
		last.idempotencyKey, last.firstSent = l.openPoll.idempotencyKey, l.openPoll.firstSent
	}
	ended, end := context.WithCancel(context.Background())
	go func() {
		defer end()
		_, _ = l.session.run(context.Background(), last)
		_, _ = l.unlock(false)
	}()
	pause(ended, time.Second)
}

// No lease ends during maintenance or an outage. So the unlock of a held lock is repeated in the background.
func (l *Lock) unlock(repeats bool) (*message, error) {
	unlock := newWrite(renewRoute, l.fields(object{"op": "unlock"}))
	unlock.timeout = min(l.options.TTL/2, l.session.timeout)
	result, err := l.session.run(context.Background(), unlock)
	if repeats && isOutage(err) {
		time.AfterFunc(outageTime, func() { _, _ = l.unlock(true) })
	}
	return result, err
}
