package kvstore

import (
	"context"
	mathrand "math/rand/v2"
	"slices"
	"time"
)

// pause returns false if the context ends first.
func pause(ctx context.Context, duration time.Duration) bool {
	select {
	case <-time.After(duration):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// lacksUnit tells whether an option is neither its default nor at least a millisecond.
func lacksUnit(duration time.Duration) bool {
	return duration != 0 && duration < time.Millisecond
}

func backOff(attempt int) time.Duration {
	return mathrand.N(time.Millisecond << min(attempt+1, 9))
}

func isClosed(channel <-chan struct{}) bool {
	select {
	case <-channel:
		return true
	default:
		return false
	}
}

// notify does not block. The channel has room for one.
func notify(channel chan struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}

// A gate lets a number of callers in. The oldest goes first, or the newest while the oldest is short of time.
// The session's mutex guards it.
type gate struct {
	count, limit float64
	movedAt      time.Time
	waiting      []*turn
}

type turn struct {
	entered chan struct{}
	lateAt  time.Time
}

func (g *gate) enter(deadline time.Time, isUrgent bool) *turn {
	own := &turn{make(chan struct{}), time.Now().Add(time.Until(deadline) / 2)}
	if isUrgent || g.count+1 <= g.limit {
		g.admit(own)
	} else {
		g.waiting = append(g.waiting, own)
	}
	return own
}

// leave ends the turn, or the wait for it.
func (g *gate) leave(own *turn) {
	if place := slices.Index(g.waiting, own); place >= 0 {
		g.waiting = slices.Delete(g.waiting, place, place+1)
		return
	}
	for g.count--; len(g.waiting) > 0 && g.count+1 <= g.limit; {
		next := 0
		if time.Now().After(g.waiting[0].lateAt) {
			next = len(g.waiting) - 1
		}
		g.admit(g.waiting[next])
		g.waiting = slices.Delete(g.waiting, next, next+1)
	}
}

func (g *gate) admit(own *turn) {
	g.count++
	g.movedAt = time.Now()
	close(own.entered)
}
