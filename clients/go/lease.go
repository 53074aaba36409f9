package kvstore

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

const (
	// The rest of the TTL allows for clocks that run at different rates.
	trustedPercent = 95
	renewalsPerTTL = 3
	// Timers stand still while the machine sleeps, so a holder reads its clocks at least so often.
	clocksTime = 100 * time.Millisecond
)

var (
	errStopped   = errors.New("it was released")
	processStart = time.Now()
)

// timeLeft counts both clocks: the monotonic one may stand still in a sleep, and the wall clock may be set back.
func timeLeft(sent time.Time, ttl time.Duration) time.Duration {
	return ttl/100*trustedPercent - max(time.Since(sent), time.Since(sent.Round(0)))
}

// A lease is the holder's side of a lock or a claim. It renews itself until it is lost or stopped.
type lease struct {
	session *session
	site    *site
	ttl     time.Duration
	// kind is the error of its loss.
	kind error
	// held ends with the lease, and has the cause.
	held context.Context
	end  context.CancelCauseFunc
	// sent is when the write that took or renewed it was first sent.
	sent atomic.Pointer[time.Time]
	// isUnconfirmed says that the cluster has not taken a renewal that was sent in time.
	isUnconfirmed atomic.Bool
	// isEnding says that the holder's own write may have deleted it.
	isEnding atomic.Bool
}

func (s *session) newLease(kind error, at *site, ttl time.Duration, sent time.Time, renewal object) *lease {
	l := &lease{session: s, site: at, ttl: ttl, kind: kind}
	l.held, l.end = context.WithCancelCause(context.Background())
	l.sent.Store(&sent)
	go func() {
		for l.isHeld() {
			pause(l.held, clocksTime)
		}
	}()
	go l.keep(renewal)
	return l
}

func (l *lease) isHeld() bool {
	switch {
	case isClosed(l.site.left):
		l.end(failure(l.kind, "another site has become the primary"))
	case l.session.open.Err() != nil:
		l.end(failure(l.kind, "the client is closed"))
	case timeLeft(*l.sent.Load(), l.ttl) <= 0:
		l.end(failure(l.kind, "it was not renewed within its TTL"))
	}
	return l.held.Err() == nil
}

// isLost is false after the holder's own stop.
func (l *lease) isLost() bool {
	return !l.isHeld() && context.Cause(l.held) != errStopped
}

// keep renews. Leases of one TTL are due at the same moments, so that their renewals share a request.
func (l *lease) keep(renewal object) {
	period := l.ttl / renewalsPerTTL
	for hasWarned := false; ; {
		due := processStart.Add(l.sent.Load().Sub(processStart).Truncate(period) + period)
		if pause(l.held, max(time.Until(due), clocksTime)); !l.isHeld() {
			return
		}
		sent, renewing := time.Now(), newCall(renewRoute, renewal)
		renewing.timeout, renewing.onlySite = min(l.ttl/2, l.session.timeout), l.site
		l.isUnconfirmed.Store(true)
		result, err := l.session.run(l.held, renewing)
		// A response that comes after the end confirms nothing.
		if !l.isHeld() {
			return
		}
		l.isUnconfirmed.Store(err != nil)
		switch {
		case err != nil && !hasWarned:
			l.session.log.Warn("the renewal of a lock or claim failed, retrying", "error", err)
		case err == nil && result.Applied:
			l.sent.Store(&sent)
		case err == nil && !l.isEnding.Load():
			l.end(failure(l.kind, "its key has expired or was deleted"))
		}
		hasWarned = err != nil
	}
}
