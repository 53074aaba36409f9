package kvstore

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"sync"
)

// A Tx is one run of a transaction's function. Its writes are buffered, and its reads see them. After the function has
// returned, a read is [ErrInvalid], and a write panics.
type Tx struct {
	runs          *runs
	mutex         sync.Mutex
	isRead        map[string]bool
	writes        map[string][]*operation
	locks         []*Lock
	jobOperations []any
	proofs        []string
	// No other site can check its proofs (Site law).
	site *site
	// err is the first failure of a read or write. Nothing commits after it, also if the function ignores it.
	err error
	// One read of one key needs no check against others.
	needsCheck bool
	hasEnded   bool
}

var errEnded = failure(ErrInvalid, "the transaction has ended: use it only until its function returns")

// Get returns [ErrNotFound] if the key is absent.
func (tx *Tx) Get(key string) (*Entry, error) {
	return first(tx.MultiGet([]string{key}))
}

// GetJSON decodes the key's value into the document.
func (tx *Tx) GetJSON(key string, document any) error {
	found, err := tx.Get(key)
	if err = decodeJSON(found, err, document); found != nil && err != nil {
		tx.fail(err)
	}
	return err
}

// MultiGet reads in one round trip, and returns nil for an absent key. A row that the transaction has written has the
// revision 0.
func (tx *Tx) MultiGet(keys []string) (rows []*Entry, err error) {
	tx.mutex.Lock()
	defer tx.mutex.Unlock()
	if tx.hasEnded {
		return nil, errEnded
	}
	for len(rows) < len(keys) {
		asked := firstKeys(keys[len(rows):])
		var writes []*operation
		for _, key := range slices.Compact(slices.Sorted(slices.Values(asked))) {
			writes = append(writes, tx.writes[key]...)
			tx.isRead[key] = true
		}
		tx.needsCheck = len(tx.proofs) > 0 || len(keys) > 1
		read, err := tx.read(keysObject(asked), writes)
		if err != nil {
			return nil, err
		}
		rows = append(rows, entriesOf(read.Rows)...)
	}
	return rows, tx.err
}

// Scan takes [Limit] and [Reverse]. The transaction commits only if no row was added, changed or deleted since; with a
// limit, up to the last row.
func (tx *Tx) Scan(keys Range, options ...ScanOption) ([]*Entry, error) {
	tx.mutex.Lock()
	defer tx.mutex.Unlock()
	if tx.hasEnded {
		return nil, errEnded
	}
	shape := shapeOf(math.MaxInt32, options)
	if shape.isKeysOnly || shape.delimiter != "" {
		tx.err = cmp.Or(tx.err, failure(ErrInvalid, "a transaction's scan takes only Reverse and Limit"))
		return nil, tx.err
	}
	var writes []*operation
	for key, own := range tx.writes {
		if keys.Contains(key) {
			writes = append(writes, own...)
		}
	}
	asked := keys.object()
	asked["limit"] = shape.limit
	asked["reverse"] = shape.isReverse
	tx.needsCheck = true
	read, err := tx.read(object{"ranges": []object{asked}}, writes)
	if err != nil {
		return nil, err
	}
	return entriesOf(read.Ranges[0].Rows), tx.err
}

// Put takes [TTL] and [KeepTTL].
func (tx *Tx) Put(key string, value []byte, options ...WriteOption) {
	tx.write(newOperation("put", key, options).withValue(value))
}

// PutJSON fails the transaction if the document has no JSON form.
func (tx *Tx) PutJSON(key string, document any, options ...WriteOption) {
	if value, err := json.Marshal(document); err != nil {
		tx.fail(failure(ErrInvalid, "%w", err))
	} else {
		tx.Put(key, value, options...)
	}
}

// Delete deletes the key at the commit.
func (tx *Tx) Delete(key string) {
	tx.write(newOperation("delete", key, nil))
}

// Add reads nothing, so it causes no conflict.
func (tx *Tx) Add(key string, by int64) {
	tx.write(&operation{Op: "add", Key: []byte(key), KeyEncoding: encoding, By: &by})
}

// Append reads nothing, so it causes no conflict.
func (tx *Tx) Append(key string, more []byte) {
	tx.write(newOperation("append", key, nil).withValue(more))
}

// Enqueue adds a job if the transaction commits, and returns its id.
func (tx *Tx) Enqueue(queue string, payload []byte, options ...EnqueueOption) string {
	id, job := newJob(queue, payload, options)
	tx.change(func() { tx.jobOperations = append(tx.jobOperations, job) })
	return id
}

// Require lets the transaction commit only while the lock is held. Otherwise it fails with [ErrLockLost].
func (tx *Tx) Require(lock *Lock) {
	if lock == nil {
		tx.fail(failure(ErrInvalid, "Require needs a lock, not nil"))
		return
	}
	tx.change(func() { tx.locks = append(tx.locks, lock) })
}

func (tx *Tx) change(apply func()) {
	tx.mutex.Lock()
	defer tx.mutex.Unlock()
	if tx.hasEnded {
		panic(errEnded)
	}
	apply()
}

func (tx *Tx) fail(err error) {
	tx.change(func() { tx.err = cmp.Or(tx.err, err) })
}

func (tx *Tx) write(one *operation) {
	tx.change(func() {
		if one.If != nil {
			tx.err = cmp.Or(tx.err, failure(ErrInvalid, "a transaction's write takes no condition: read the key"))
		}
		if one.Op == "delete" || (one.Op == "put" && !one.KeepsTTL) {
			delete(tx.writes, string(one.Key))
		}
		tx.writes[string(one.Key)] = append(tx.writes[string(one.Key)], one)
	})
}

// read has the store apply the transaction's writes of the keys that it reads.
func (tx *Tx) read(body object, writes []*operation) (*message, error) {
	body["operations"] = writes
	body["turn"] = tx.runs.turn
	step := newCall("/v1/read?", body)
	// The copy of a read that waits for its turn could reserve the keys again after the commit.
	step.hasHeartbeats = tx.runs.turn != nil
	read, err := tx.send(step)
	if err != nil {
		tx.err = cmp.Or(tx.err, err)
		return nil, err
	}
	tx.runs.turn = read.Turn
	tx.proofs = append(tx.proofs, read.Proof)
	return read, nil
}

func (tx *Tx) send(step *call) (*message, error) {
	step.isUrgent, step.onlySite = len(tx.proofs) > 0, tx.site
	result, err := tx.runs.session.run(tx.runs.ctx, step)
	tx.site = cmp.Or(tx.site, step.site)
	return result, err
}
