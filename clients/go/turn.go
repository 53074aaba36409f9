package kvstore

import (
	"cmp"
	"slices"
	"time"
)

// A function that has a key's turn may be slow, or may wait for one of those behind it.
const stallTime = 1500 * time.Millisecond

// waitForOthers lets the transactions of a client that update one key commit one after the other, since all but one
// would fail. Waiting here takes none of the client's requests, unlike waiting at the store. It returns whether it has
// waited, so that the transaction's reads are out of date.
func (r *runs) waitForOthers(updated []string) bool {
	s := r.session
	if r.leave != nil || len(updated) == 0 {
		return false
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	key := updated[max(0, slices.IndexFunc(updated, func(one string) bool { return s.updates[one] != nil }))]
	shared := cmp.Or(s.updates[key], &gate{limit: 1})
	s.updates[key] = shared
	own := shared.enter(r.deadline, false)
	r.leave = func() {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		if shared.leave(own); shared.count == 0 {
			delete(s.updates, key)
		}
	}
	mustWait := !isClosed(own.entered)
	for !isClosed(own.entered) && r.ctx.Err() == nil && time.Since(shared.movedAt) < stallTime &&
		time.Now().Before(r.deadline) {
		s.mutex.Unlock()
		select {
		case <-own.entered:
		case <-time.After(lookTime):
		}
		s.mutex.Lock()
	}
	return mustWait
}
