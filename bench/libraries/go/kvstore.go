//go:build !etcd

package main

import (
	"time"

	"example.com/kvstore/clients/go"
)

var kv *kvstore.Client

func connect(seeds []string) {
	var err error
	kv, err = kvstore.New(kvstore.Config{Seeds: seeds, Timeout: time.Minute})
	check(err)
}

func put(key string) {
	_, err := kv.Put(ctx, key, valueFor(key))
	check(err)
}

func get(key string) []byte {
	row, err := kv.Get(ctx, key)
	check(err)
	return row.Value
}

func putAll(some []string) {
	check(kv.Transact(ctx, func(tx *kvstore.Tx) error {
		for _, key := range some {
			tx.Put(key, valueFor(key))
		}
		return nil
	}))
}

func scan(start string) (values [][]byte) {
	for row, err := range kv.Scan(ctx, kvstore.StartingAt(start), kvstore.Limit(scanRows)) {
		check(err)
		values = append(values, row.Value)
	}
	return values
}
