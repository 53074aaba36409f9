package kvstore

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"
)

// runs is what the runs of one transaction share.
type runs struct {
	session  *session
	ctx      context.Context
	deadline time.Time
	// From the second run on, turn reserves the keys of the run before.
	turn *string
	// leave ends its turn at a key.
	leave func()
}

// Transact runs the function as a serializable transaction, again after each conflict. If the function returns an
// error, nothing is written.
func (c *Client) Transact(ctx context.Context, work func(*Tx) error) error {
	r := &runs{session: c.session, ctx: ctx, deadline: time.Now().Add(c.session.timeout)}
	defer func() {
		if r.leave != nil {
			r.leave()
		}
	}()
	for count := 1; ; count++ {
		tx := &Tx{runs: r, isRead: map[string]bool{}, writes: map[string][]*operation{}}
		if isFinal, err := tx.finish(work(tx)); isFinal {
			return err
		}
		if count > 1 {
			pause(ctx, backOff(count-2))
		}
		if ctx.Err() != nil || time.Now().After(r.deadline) {
			return cmp.Or(ctx.Err(), failure(ErrConflict, "the timeout ended in run %d of the transaction, "+
				"while other writers were updating its keys", count))
		}
	}
}

// finish is not final after a conflict.
func (tx *Tx) finish(returned error) (isFinal bool, err error) {
	tx.mutex.Lock()
	defer tx.mutex.Unlock()
	tx.hasEnded = true
	if tx.err != nil && !isAny(tx.err, ErrInvalid, ErrWrongValue) {
		return !errors.Is(tx.err, ErrConflict), tx.err
	}
	if failed := cmp.Or(returned, tx.err); failed != nil {
		// The function may have failed on reads from different moments.
		return !errors.Is(tx.commit([]any{}), ErrConflict), failed
	}
	operations := []any{}
	for _, lock := range tx.locks {
		if isClosed(lock.lease.site.left) {
			return true, failure(ErrLockLost, "another site has become the primary")
		}
		tx.site = cmp.Or(tx.site, lock.lease.site)
		operations = append(operations, object{
			"op": "check", "key": []byte(lock.name), "key_encoding": encoding, "revision": lock.Token,
		})
	}
	var updated []string
	for _, key := range slices.Sorted(maps.Keys(tx.writes)) {
		if tx.isRead[key] {
			updated = append(updated, key)
		}
		for _, one := range tx.writes[key] {
			operations = append(operations, one)
		}
	}
	if tx.runs.waitForOthers(updated) {
		return false, nil
	}
	err = tx.commit(append(operations, tx.jobOperations...))
	return !errors.Is(err, ErrConflict), err
}

func (tx *Tx) commit(operations []any) error {
	turn := tx.runs.turn
	tx.runs.turn = nil
	if len(operations) == 0 && turn == nil && !tx.needsCheck {
		return nil
	}
	step := newWrite("/v1/transact?", object{
		"operations": operations, "proofs": append([]string{}, tx.proofs...), "turn": turn,
	})
	if len(operations) == 0 {
		step.isWrite, step.idempotencyKey = false, ""
	}
	result, err := tx.send(step)
	if err != nil || result.Problem == nil {
		return err
	}
	if result.Problem.Kind == "conflict" {
		tx.runs.turn = result.Problem.Turn
		return ErrConflict
	}
	for _, lock := range tx.locks {
		if slices.ContainsFunc(result.Problem.Failed, func(one row) bool { return one.key() == lock.name }) {
			return failure(ErrLockLost, "%q has expired or was released", lock.name)
		}
	}
	return failure(ErrClaimLost, "the job is completed already, or its claim has expired")
}
