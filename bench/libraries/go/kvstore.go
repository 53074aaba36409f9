//go:build !etcd

package main

import (
	"sync"
	"time"

	"example.com/kvstore/clients/go"
)

var kv *kvstore.Client

func connect(seeds []string) {
	kv = must(kvstore.New(kvstore.Config{Seeds: seeds, Timeout: time.Minute}))
}

func get(key string) int {
	return len(must(kv.Get(ctx, key)).Value)
}

func put(key string, value []byte) {
	must(kv.Put(ctx, key, value))
}

func compareAndPut(key string, value []byte) {
	must(kv.Put(ctx, key, value, kvstore.IfValue(value)))
}

func deleteKey(key string) {
	check(kv.Delete(ctx, key))
}

func add(key string) {
	must(kv.Add(ctx, key, 1))
}

func multiGet(keys []string) (bytes int) {
	for _, row := range must(kv.MultiGet(ctx, keys)) {
		bytes += len(row.Value)
	}
	return bytes
}

func multiPut(rows map[string][]byte) {
	check(kv.MultiPut(ctx, rows))
}

func transact(reads []string, rows map[string][]byte) {
	check(kv.Transact(ctx, func(tx *kvstore.Tx) error {
		_, err := tx.MultiGet(reads)
		for key, value := range rows {
			tx.Put(key, value)
		}
		return err
	}))
}

func scan(bounds []string, isReverse, isKeysOnly bool) (read int) {
	var options []kvstore.ScanOption
	if isReverse {
		options = append(options, kvstore.Reverse())
	}
	if isKeysOnly {
		options = append(options, kvstore.KeysOnly())
	}
	for row, err := range kv.Scan(ctx, kvstore.Between(bounds[0], bounds[len(bounds)-1]), options...) {
		read += 1 + len(must(row, err).Value)
	}
	return read
}

func count(start, end string) int64 {
	return must(kv.Count(ctx, kvstore.Between(start, end)))
}

func deleteRange(start, end string) {
	check(kv.DeleteRange(ctx, kvstore.Between(start, end)))
}

func lock(name string) {
	check(must(kv.Lock(ctx, name, kvstore.LockOptions{})).Unlock())
}

// watch returns once the watch is established.
func watch(key string, onChange func()) {
	established := make(chan struct{})
	onCurrent := sync.OnceFunc(func() { close(established) })
	go func() {
		for batch, err := range kv.Watch(ctx, kvstore.Between(key, key+"\x00"), kvstore.WatchOptions{FromNow: true}) {
			for range must(batch, err).Changes {
				onChange()
			}
			if batch.IsCurrent {
				onCurrent()
			}
		}
	}()
	<-established
}
