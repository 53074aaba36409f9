// Command driver is the driver of bench/turns/table.py for the Go library, or with the tag etcd for etcd's.
// bench/turns/README.md has its lines.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const etcdPageRows = 10_000

var (
	ctx     = context.Background()
	values  []byte
	sets    = map[string][]string{}
	watched = map[int]chan struct{}{}
)

type work struct {
	operation string
	// The last key is only the end bound of the others.
	keys              []string
	valueBytes, count int
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func expect[T comparable](found, expected T) {
	if found != expected {
		log.Fatalf("the result is %v, not %v", found, expected)
	}
}

func (w work) valueAt(place int) []byte {
	start := place * 8191 % (len(values) - w.valueBytes)
	return values[start : start+w.valueBytes]
}

func (w work) spread(first int) (keys []string, rows map[string][]byte) {
	rowCount := len(w.keys) - 1
	rows = make(map[string][]byte, w.count)
	for number := range w.count {
		place := (first + number*(rowCount/w.count)) % rowCount
		keys, rows[w.keys[place]] = append(keys, w.keys[place]), w.valueAt(place)
	}
	return keys, rows
}

// notify puts the key, and waits until all its watchers have the change.
func notify(key string, watchers int) {
	seen := watched[watchers]
	if seen == nil {
		seen = make(chan struct{}, 1)
		watched[watchers] = seen
		var changes atomic.Int64
		for range watchers {
			watch(key, func() {
				if changes.Add(1)%int64(watchers) == 0 {
					seen <- struct{}{}
				}
			})
		}
	}
	put(key, []byte("changed"))
	<-seen
}

// A read returns the bytes of its values, and a scan one more for each row.
func (w work) step() {
	if w.operation == "watch" {
		notify(fmt.Sprintf("%s/%d", w.keys[0], w.count), w.count)
		return
	}
	first := rand.Intn(len(w.keys) - w.count)
	switch key, end := w.keys[first], w.keys[first+w.count]; w.operation {
	case "get":
		expect(get(key), w.valueBytes)
	case "put":
		put(key, w.valueAt(first))
	case "compare_and_put":
		compareAndPut(key, w.valueAt(first))
	case "delete":
		deleteKey(key)
	case "add":
		add(key)
	case "lock":
		lock(key + "/lock")
	case "count":
		expect(count(key, end), int64(w.count))
	case "delete_range":
		deleteRange(key, end)
	case "scan", "reverse", "keys":
		var bounds []string
		for place := first; place < first+w.count; place += etcdPageRows {
			bounds = append(bounds, w.keys[place])
		}
		if read := scan(append(bounds, end), w.operation == "reverse", w.operation == "keys"); w.operation == "keys" {
			expect(read, w.count)
		} else {
			expect(read, w.count*(1+w.valueBytes))
		}
	default:
		w.stepSpread(w.spread(first))
	}
}

func (w work) stepSpread(keys []string, rows map[string][]byte) {
	switch w.operation {
	case "multi_get":
		expect(multiGet(keys), w.count*w.valueBytes)
	case "multi_put":
		multiPut(rows)
	case "batch":
		transact(nil, rows)
	default:
		transact(keys, rows)
	}
}

func main() {
	connect(strings.Split(os.Args[2], ","))
	values = must(os.ReadFile(filepath.Join(os.Args[3], "values")))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var w work
		var set string
		var callerCount int
		var seconds float64
		must(fmt.Sscan(lines.Text(), &w.operation, &set, &w.valueBytes, &w.count, &callerCount, &seconds))
		if sets[set] == nil {
			sets[set] = strings.Fields(string(must(os.ReadFile(filepath.Join(os.Args[3], set)))))
		}
		w.keys = sets[set]
		var callers sync.WaitGroup
		var calls atomic.Int64
		began := time.Now()
		for range callerCount {
			callers.Add(1)
			go func() {
				defer callers.Done()
				for isFirst := true; isFirst || time.Since(began).Seconds() < seconds; isFirst = false {
					w.step()
					calls.Add(1)
				}
			}()
		}
		callers.Wait()
		fmt.Println(calls.Load(), time.Since(began).Seconds())
	}
}
