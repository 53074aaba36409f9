// What is particular to this language. The conformance suite has the rest.

package kvstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

var background = context.Background()

// connect also returns a key that no other test has.
func connect(t *testing.T) (*Client, string) {
	t.Parallel()
	kv, err := New(Config{Seeds: []string{os.Getenv("KVCTL_SEEDS")}, Timeout: 2 * time.Minute})
	expect(t, err, nil)
	t.Cleanup(kv.Close)
	return kv, randomHex(8)
}

func expect(t *testing.T, err, kind error) {
	t.Helper()
	if !errors.Is(err, kind) {
		t.Fatalf("expected %v, got %v", kind, err)
	}
}

func errorOf[T any](_ T, err error) error {
	return err
}

func until(holds func() bool) {
	for !holds() {
		time.Sleep(20 * time.Millisecond)
	}
}

func TestNaturalMistakesAreRejectedAndWriteNothing(t *testing.T) {
	kv, key := connect(t)
	var kept *Tx
	expect(t, errorOf(New(Config{})), ErrInvalid)
	expect(t, errorOf(kv.Put(background, key, nil, TTL(3600))), ErrInvalid)
	expect(t, errorOf(kv.Put(background, key, nil, IfAbsent(), IfRevision(1))), ErrInvalid)
	expect(t, errorOf(kv.Lock(background, key, LockOptions{TTL: 30})), ErrInvalid)
	expect(t, errorOf(New(Config{Seeds: []string{"127.0.0.1:1"}, Timeout: 10})), ErrInvalid)
	expect(t, kv.Touch(background, key, time.Hour, nil), ErrInvalid)
	expect(t, kv.DeleteRange(background, Range{}), ErrInvalid)
	expect(t, kv.DeleteRange(background, Between(key, "")), ErrInvalid)
	expect(t, kv.Transact(background, func(tx *Tx) error {
		kept = tx
		tx.Put(key, nil)
		tx.PutJSON("other", math.NaN())
		return nil
	}), ErrInvalid)
	expect(t, errorOf(kept.Get(key)), ErrInvalid)
	expect(t, kv.Transact(background, func(tx *Tx) error {
		tx.Require(nil)
		tx.Put(key, nil)
		return nil
	}), ErrInvalid)
	expect(t, errorOf(kv.Get(background, key)), ErrNotFound)
}

func TestIgnoredFailureOfAReadCommitsNothing(t *testing.T) {
	kv, key := connect(t)
	expect(t, errorOf(kv.Put(background, key, []byte("text"))), nil)
	for kind, read := range map[error]func(*Tx){
		ErrWrongValue: func(tx *Tx) { _ = tx.GetJSON(key, new(int)) },
		ErrInvalid:    func(tx *Tx) { _, _ = tx.Scan(Prefix(key), KeysOnly()) },
	} {
		expect(t, kv.Transact(background, func(tx *Tx) error {
			read(tx)
			tx.Delete(key)
			return nil
		}), kind)
	}
	expect(t, errorOf(kv.Get(background, key)), nil)
}

func TestCommitStaysInDoubtWhenItsRetryIsRejected(t *testing.T) {
	var commitCount atomic.Int64
	store := httptest.NewServer(http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		_, _ = io.Copy(io.Discard, request.Body)
		response.Header().Set("Content-Type", "application/json")
		if request.Method == http.MethodGet {
			fmt.Fprintln(response, `{"id": "1"}`)
			return
		} else if commitCount.Add(1) == 1 {
			panic(http.ErrAbortHandler)
		}
		response.WriteHeader(http.StatusForbidden)
		fmt.Fprintln(response, `{"kind": "denied", "retry": "never"}`)
	}))
	defer store.Close()
	kv, err := New(Config{Seeds: []string{store.Listener.Addr().String()}, Timeout: 2 * time.Minute})
	expect(t, err, nil)
	defer kv.Close()
	expect(t, kv.Transact(background, func(tx *Tx) error {
		tx.Delete("key")
		return nil
	}), ErrInDoubt)
}

func TestBinaryKeysAndManyRowsComeBackWhole(t *testing.T) {
	kv, prefix := connect(t)
	var keys []string
	for number := range 2500 {
		keys = append(keys, prefix+string([]byte{0xff, byte(number >> 8), byte(number)}))
	}
	expect(t, kv.Transact(background, func(tx *Tx) error {
		for _, key := range keys {
			tx.Put(key, []byte(key))
		}
		return nil
	}), nil)
	check := func(rows []*Entry, err error) {
		if !slices.EqualFunc(rows, keys, func(one *Entry, key string) bool { return string(one.Value) == key }) {
			t.Fatalf("%d rows are not those that were written: %v", len(rows), err)
		}
	}
	view, err := kv.OpenView(background, Prefix(prefix+"\xff"))
	expect(t, err, nil)
	defer view.Close()
	check(view.MultiGet(background, keys))
	check(kv.MultiGet(background, keys))
	rows, _, err := kv.ScanPage(background, Prefix(prefix+"\xff"), "", Limit(5000))
	check(rows, err)
}

func TestValuesOfAnyBytesAndSizeComeBackWhole(t *testing.T) {
	kv, prefix := connect(t)
	values := []string{"", "\n", "{\"index\":0}\n\n", strings.Repeat("\xff\n", 1<<19), strings.Repeat("x", 700_000)}
	var keys []string
	for number, value := range values {
		keys = append(keys, fmt.Sprint(prefix, number))
		expect(t, errorOf(kv.Put(background, keys[number], []byte(value))), nil)
	}
	view, err := kv.OpenView(background, Prefix(prefix))
	expect(t, err, nil)
	defer view.Close()
	check := func(one *Entry, err error) {
		if err != nil || one.Value == nil || string(one.Value) != values[slices.Index(keys, one.Key)] {
			t.Errorf("a value is not the one that was written: %v", err)
		}
	}
	inParallel(keys, func(key string) { check(kv.Get(background, key)) })
	count := 0
	for one, err := range view.Scan(background, All()) {
		check(one, err)
		count++
	}
	unsorted := []string{keys[4], keys[0], keys[3], keys[4], keys[1]}
	rows, err := view.MultiGet(background, unsorted)
	expect(t, err, nil)
	hasKey := func(one *Entry, key string) bool { return one.Key == key }
	if count != len(keys) || !slices.EqualFunc(rows, unsorted, hasKey) {
		t.Fatalf("the view has %d rows, and has returned %d by key", count, len(rows))
	}
}

func TestReadsSeeOwnWritesOnce(t *testing.T) {
	kv, key := connect(t)
	expect(t, kv.Transact(background, func(tx *Tx) error {
		tx.Add(key, 2)
		rows, err := tx.MultiGet([]string{key, key})
		if err != nil || string(rows[0].Value)+string(rows[1].Value) != "22" {
			t.Errorf("the rows are %v: %v", rows, err)
		}
		tx.Append(key, []byte("x"))
		tx.Add(key, 1)
		return errorOf(tx.Get(key))
	}), ErrWrongValue)
}

func TestConcurrentCallersWithCancellationsKeepTheirSums(t *testing.T) {
	kv, key := connect(t)
	var sure, doubtful atomic.Int64
	inParallel(make([]int, 32), func(int) {
		for step := range 40 {
			ctx, cancel := context.WithTimeout(background, time.Duration(1+step*step)*100*time.Microsecond)
			_, err := kv.Add(ctx, key, 1)
			if cancel(); err == nil {
				sure.Add(1)
			} else if errors.Is(err, ErrInDoubt) {
				doubtful.Add(1)
			}
		}
		for range 3 {
			if err := kv.Transact(background, func(tx *Tx) error {
				sum := 0
				_ = tx.GetJSON(key+"/tx", &sum)
				tx.PutJSON(key+"/tx", sum+1)
				return nil
			}); err != nil {
				t.Error(err)
			}
		}
	})
	added, _ := kv.Add(background, key, 0)
	updated, _ := kv.Add(background, key+"/tx", 0)
	if added < sure.Load() || added > sure.Load()+doubtful.Load() || updated != 32*3 {
		t.Fatalf("%d sure and %d doubtful adds made %d; the transactions made %d",
			sure.Load(), doubtful.Load(), added, updated)
	}
}

func TestContextEndsTheWaitForALockAndLeavesNoTicket(t *testing.T) {
	kv, name := connect(t)
	hasTicket := func() bool {
		rows, _, _ := kv.ScanPage(background, Prefix(name+"#"), "")
		return rows != nil
	}
	held, err := kv.Lock(background, name, LockOptions{TTL: time.Hour})
	expect(t, err, nil)
	expect(t, errorOf(kv.TryLock(background, name, LockOptions{})), ErrLocked)
	ctx, cancel := context.WithCancel(background)
	go func() {
		until(hasTicket)
		cancel()
	}()
	expect(t, errorOf(kv.Lock(ctx, name, LockOptions{Fair: true})), context.Canceled)
	until(func() bool { return !hasTicket() })
	expect(t, held.Unlock(), nil)
}

func TestLeaderThatLosesItsLockIsCancelledAndLeadsAgain(t *testing.T) {
	kv, name := connect(t)
	var tokens []uint64
	options := LockOptions{Owner: "me", TTL: 3 * time.Second}
	expect(t, kv.Lead(background, name, options, func(ctx context.Context, lock *Lock) error {
		if tokens = append(tokens, lock.Token); len(tokens) > 1 {
			return lock.Unlock()
		}
		for owner := range kv.ObserveLeader(ctx, name) {
			if owner == "me" {
				expect(t, kv.Delete(background, name), nil)
			}
		}
		expect(t, context.Cause(ctx), ErrLockLost)
		return ctx.Err()
	}), nil)
	if tokens[0] >= tokens[1] {
		t.Fatalf("the tokens are %v", tokens)
	}
}

func TestJobIsRetriedAfterPanicAndTimeoutAndShutdownCostsNoAttempt(t *testing.T) {
	kv, queue := connect(t)
	expect(t, errorOf(kv.Enqueue(background, queue, nil)), nil)
	attempts := make(chan int, 10)
	ctx, stop := context.WithCancel(background)
	options := WorkerOptions{
		RetryDelay: time.Millisecond, HandlerTimeout: 3 * time.Second, ShutdownTimeout: time.Millisecond,
	}
	expect(t, kv.RunWorker(ctx, queue, options, func(ctx context.Context, job *Job) error {
		switch attempts <- job.Attempt; job.Attempt {
		case 1:
			panic("\xff")
		case 2:
			_ = job.Complete(func(*Tx) error { return io.EOF })
			return nil
		case 4:
			stop()
		}
		<-ctx.Done()
		return nil
	}), nil)
	ctx, stop = context.WithCancel(background)
	expect(t, kv.RunWorker(ctx, queue, WorkerOptions{}, func(_ context.Context, job *Job) error {
		attempts <- job.Attempt
		stop()
		return nil
	}), nil)
	seen := []int{<-attempts, <-attempts, <-attempts, <-attempts, <-attempts}
	if !slices.Equal(seen, []int{1, 2, 3, 4, 4}) {
		t.Fatalf("the attempts are %v", seen)
	}
}
