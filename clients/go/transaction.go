package kvstore

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"math/big"
	"slices"
	"sync"
)

// A Tx is one run of a transaction's function. Its writes are buffered, and its reads see them. After the function has
// returned, a read is [ErrInvalid], and a write panics.
type Tx struct {
	runs          *runs
	mutex         sync.Mutex
	rows          map[string]*Entry
	writes        map[string][]*operation
	locks         []*Lock
	jobOperations []any
	proofs        []string
	// No other site can check its proofs (Site law).
	site *site
	// err is the first failure of a read or write. Nothing commits after it, also if the function ignores it.
	err                  error
	hasScanned, hasEnded bool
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
		tx.change(func() { tx.err = cmp.Or(tx.err, err) })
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
	unread := slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		_, isRead := tx.rows[key]
		return isRead || (tx.writes[key] != nil && (tx.writes[key][0].Op == "put" || tx.writes[key][0].Op == "delete"))
	})
	for len(unread) > 0 {
		body, _ := keysOf(unread)
		read, err := tx.read(body)
		if err != nil {
			return nil, err
		}
		for _, one := range read.Rows {
			tx.rows[unread[0]], unread = one.entry(unread[0]), unread[1:]
		}
	}
	for _, key := range keys {
		rows = append(rows, tx.afterWrites(key, tx.rows[key]))
	}
	return rows, tx.err
}

// Scan takes [Limit] and [Reverse]. The transaction commits only if no row was added, changed or deleted since; with a
// limit, up to the last row.
func (tx *Tx) Scan(keys Range, options ...ScanOption) (rows []*Entry, err error) {
	tx.mutex.Lock()
	defer tx.mutex.Unlock()
	shape := shapeOf(math.MaxInt32, options)
	if tx.hasEnded {
		return nil, errEnded
	} else if shape.limit < 0 || shape.isKeysOnly || shape.delimiter != "" {
		tx.err = cmp.Or(tx.err, failure(ErrInvalid, "a transaction's scan takes only Reverse, and a Limit from 0 on"))
		return nil, tx.err
	} else if shape.limit == 0 {
		return nil, nil
	}
	found, asked, limit := map[string]*Entry{}, keys.object(), int64(min(shape.limit, math.MaxInt32))
	for key, writes := range tx.writes {
		if keys.Contains(key) {
			if found[key] = nil; writes[len(writes)-1].Op == "delete" {
				limit++
			}
		}
	}
	if asked["reverse"], tx.hasScanned = shape.isReverse, true; shape.limit < math.MaxInt32 {
		asked["limit"] = limit
	}
	read, err := tx.read(object{"ranges": []object{asked}})
	if err != nil {
		return nil, err
	}
	for _, one := range read.Ranges[0].Rows {
		found[one.key()] = one.entry(one.key())
	}
	for _, key := range slices.Sorted(maps.Keys(found)) {
		if one := tx.afterWrites(key, found[key]); one != nil {
			rows = append(rows, one)
		}
	}
	if shape.isReverse {
		slices.Reverse(rows)
	}
	return rows[:min(len(rows), shape.limit)], tx.err
}

// Put takes [TTL] and [KeepTTL].
func (tx *Tx) Put(key string, value []byte, options ...WriteOption) {
	tx.write(newOperation("put", key, options).withValue(value))
}

// PutJSON fails the transaction if the document has no JSON form.
func (tx *Tx) PutJSON(key string, document any, options ...WriteOption) {
	if value, err := json.Marshal(document); err != nil {
		tx.change(func() { tx.err = cmp.Or(tx.err, failure(ErrInvalid, "%w", err)) })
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

func (tx *Tx) read(body object) (*message, error) {
	body["turn"] = tx.runs.turn
	read, err := tx.send(newCall("/v1/read?", body))
	if tx.err = cmp.Or(tx.err, err); err == nil {
		tx.runs.turn, tx.proofs = read.Turn, append(tx.proofs, read.Proof)
	}
	return read, err
}

func (tx *Tx) send(step *call) (*message, error) {
	step.isUrgent, step.onlySite = len(tx.proofs) > 0, tx.site
	result, err := tx.runs.session.run(tx.runs.ctx, step)
	tx.site = cmp.Or(tx.site, step.site)
	return result, err
}

// afterWrites returns a copy of what the transaction sees of a key.
func (tx *Tx) afterWrites(key string, stored *Entry) *Entry {
	seen, exists := Entry{Key: key}, stored != nil
	if exists {
		seen = Entry{key, slices.Clone(stored.Value), stored.Revision, stored.TTL}
	}
	for _, one := range tx.writes[key] {
		switch sum, isNumber := new(big.Int), true; one.Op {
		case "put":
			seen.Value = slices.Clone(*one.Value)
		case "delete":
			seen.Value = nil
		case "append":
			seen.Value = append(seen.Value, *one.Value...)
		case "add":
			if exists {
				_, isNumber = sum.SetString(string(seen.Value), 10)
			}
			if !isNumber {
				tx.err = cmp.Or(tx.err, failure(ErrWrongValue, "the value of %q is not an integer", key))
				return nil
			}
			seen.Value = sum.Add(sum, big.NewInt(*one.By)).Append(nil, 10)
		}
		exists, seen.Revision, seen.TTL = one.Op != "delete", 0, 0
	}
	if !exists {
		return nil
	}
	return &seen
}
