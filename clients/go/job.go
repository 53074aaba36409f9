package kvstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"sync/atomic"
	"time"
)

// A Job is one attempt at a job.
type Job struct {
	// All attempts share the ID, so pass it to other systems as an idempotency key.
	ID          string
	Attempt     int
	Payload     []byte
	Traceparent string

	worker *worker
	handle string
	lease  *lease
	// handling is the handler's context.
	handling                            context.Context
	leaveSlot                           func()
	isWaiting, isCompleted, isPostponed atomic.Bool
	// completionErr is why the handler's last call of Complete has failed.
	completionErr atomic.Pointer[error]
}

// Complete completes the job in one transaction with the function's writes, which therefore commit exactly once. The
// function runs again after a conflict, an outage or a rejection by a quota, for as long as the claim holds.
func (j *Job) Complete(work func(*Tx) error) (err error) {
	// A handler that ignores the error, or recovers from a panic, must not lose those writes.
	unfinished := errors.New("the completion has not ended")
	j.completionErr.Store(&unfinished)
	for doubt := error(nil); ; {
		j.lease.isEnding.Store(true)
		err = j.worker.client.Transact(j.handling, func(tx *Tx) error {
			tx.jobOperations = append(tx.jobOperations, object{"op": "complete", "job": j.handle})
			return work(tx)
		})
		if err == nil {
			j.isCompleted.Store(true)
			j.lease.end(errStopped)
			return nil
		}
		if j.lease.isEnding.Store(false); doubt == nil && errors.Is(err, ErrInDoubt) {
			doubt = err
		}
		j.isPostponed.Store(isRejection(err) && j.handling.Err() == nil && !j.worker.tryWait(j))
		mayRetry := (isOutage(err) || isRejection(err) || errors.Is(err, ErrConflict)) && !j.isPostponed.Load()
		if !mayRetry || !j.worker.pauseAfter(j.handling, err) {
			// If the job is gone now, the run that is in doubt may have completed it.
			failed := cmp.Or(doubt, err)
			j.completionErr.Store(&failed)
			return failed
		}
	}
}

// run is the course of the attempt: the claim, the handler with its lease, and the call that records its outcome.
func (j *Job) run(isAlone bool) error {
	w, s := j.worker, j.worker.client.session
	sent, claim := time.Now(), newCall(batchRoute, object{"op": "claim", "job": j.handle, "alone": isAlone})
	claimed, err := s.run(context.Background(), claim)
	if errors.Is(err, ErrUnavailable) {
		// The claim may be in doubt.
		return cmp.Or(j.end("release", nil), err)
	} else if err == nil && claimed.Outcome == "dead" {
		s.log.Error("a job is a dead letter: it is malformed or has no attempt left",
			"queue", w.queue, "id", claimed.ID)
	}
	if err != nil || claimed.Outcome != "claimed" {
		return err
	}
	j.ID, j.Attempt, j.Traceparent = claimed.ID, claimed.Attempt, claimed.Traceparent
	j.Payload = decoded(claimed.Value, claimed.ValueEncoding)
	j.lease = s.newLease(ErrClaimLost, claim.site, w.ClaimTTL, sent, object{"op": "renew_job", "job": j.handle})
	if !j.lease.isHeld() || w.working.Err() != nil {
		j.lease.end(errStopped)
		return j.end("release", nil)
	}
	var cancel context.CancelCauseFunc
	j.handling, cancel = context.WithCancelCause(w.working)
	defer cancel(nil)
	handled := make(chan error, 1)
	go j.callHandler(handled)
	// A handler that continues after its timeout only keeps its slot.
	defer func() { <-handled }()
	return j.record(j.supervise(handled, cancel))
}

func (j *Job) callHandler(handled chan<- error) {
	err := errors.New("the handler's goroutine has exited")
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("panic: %v\n%s", reason, debug.Stack())
		}
		handled <- err
		close(handled)
	}()
	err = j.worker.handler(j.handling, j)
	if failed := j.completionErr.Load(); err == nil && failed != nil && !j.isCompleted.Load() {
		err = *failed
	}
}

// supervise returns why the attempt has failed. A handler that returns after its context has ended may not have done
// its work.
func (j *Job) supervise(handled <-chan error, cancel context.CancelCauseFunc) error {
	var timeout <-chan time.Time
	if j.worker.HandlerTimeout > 0 {
		timeout = time.After(j.worker.HandlerTimeout)
	}
	for ended := j.lease.held.Done(); ; {
		select {
		case err := <-handled:
			if j.isCompleted.Load() {
				return err
			}
			return cmp.Or(err, context.Cause(j.handling))
		case <-ended:
			if ended = nil; j.lease.isLost() {
				cancel(context.Cause(j.lease.held))
			}
		case <-timeout:
			// A handler whose completion waits has done its work.
			if !j.isWaiting.Load() {
				cancel(fmt.Errorf("the handler did not end within its timeout of %v", j.worker.HandlerTimeout))
				return context.Cause(j.handling)
			}
		}
	}
}

func (j *Job) record(failed error) error {
	isLost := j.lease.isLost()
	j.lease.end(errStopped)
	logger := j.worker.client.session.log
	switch {
	case j.isCompleted.Load():
		if failed != nil {
			logger.Warn("a handler failed after completing its job", "queue", j.worker.queue, "id",
				j.ID, "error", failed)
		}
		return nil
	case failed == nil:
		return j.end("complete", nil)
	case j.worker.working.Err() != nil || (isLost && j.lease.isUnconfirmed.Load()):
		return j.end("release", nil)
	}
	logger.Warn("an attempt at a job failed", "queue", j.worker.queue, "id",
		j.ID, "attempt", j.Attempt, "error", failed)
	if j.isPostponed.Load() {
		return j.end("postpone", nil)
	} else if isLost {
		return j.end("expire", nil)
	}
	return j.end("fail", object{"error": fmt.Sprintf("%.2000s", failed.Error())})
}

// end is safe to repeat, so an outage does not make the job run again.
func (j *Job) end(op string, more object) error {
	body := object{"op": op, "job": j.handle}
	for maps.Copy(body, more); ; {
		_, err := j.worker.client.session.run(context.Background(), newCall(batchRoute, body))
		if isRejection(err) {
			j.worker.tryWait(j)
		}
		if err == nil || isAny(err, ErrInvalid, ErrClosed) || !j.worker.pauseAfter(j.worker.working, err) {
			return err
		}
	}
}
