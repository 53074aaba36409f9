//go:build etcd

package main

import (
	"slices"

	"go.etcd.io/etcd/clientv3"
)

var kv *clientv3.Client

func connect(seeds []string) {
	var err error
	kv, err = clientv3.New(clientv3.Config{Endpoints: seeds})
	check(err)
}

func put(key string) {
	_, err := kv.Put(ctx, key, string(valueFor(key)))
	check(err)
}

func get(key string) []byte {
	response, err := kv.Get(ctx, key)
	check(err)
	return response.Kvs[0].Value
}

func putAll(some []string) {
	var puts []clientv3.Op
	for _, key := range some {
		puts = append(puts, clientv3.OpPut(key, string(valueFor(key))))
	}
	_, err := kv.Txn(ctx).Then(puts...).Commit()
	check(err)
}

// It names the end, since etcd would otherwise count all later keys.
func scan(start string) (values [][]byte) {
	first, _ := slices.BinarySearch(keys, start)
	response, err := kv.Get(ctx, start, clientv3.WithRange(keys[first+scanRows]))
	check(err)
	for _, row := range response.Kvs {
		values = append(values, row.Value)
	}
	return values
}
