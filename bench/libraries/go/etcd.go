//go:build etcd

package main

import (
	"slices"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

var (
	kv      *clientv3.Client
	session *concurrency.Session
)

func connect(seeds []string) {
	kv = must(clientv3.New(clientv3.Config{Endpoints: seeds, MaxCallSendMsgSize: 10 << 20}))
	session = must(concurrency.NewSession(kv))
}

func get(key string) int {
	return len(must(kv.Get(ctx, key)).Kvs[0].Value)
}

func put(key string, value []byte) {
	must(kv.Put(ctx, key, string(value)))
}

func compareAndPut(key string, value []byte) {
	commit([]clientv3.Cmp{clientv3.Compare(clientv3.Value(key), "=", string(value))}, map[string][]byte{key: value})
}

func deleteKey(key string) {
	must(kv.Delete(ctx, key))
}

func add(key string) {
	put(key, []byte("1"))
}

func read(keys []string) (rows []*mvccpb.KeyValue) {
	var gets []clientv3.Op
	for _, key := range keys {
		gets = append(gets, clientv3.OpGet(key))
	}
	for _, one := range must(kv.Txn(ctx).Then(gets...).Commit()).Responses {
		rows = append(rows, one.GetResponseRange().Kvs[0])
	}
	return rows
}

func commit(conditions []clientv3.Cmp, rows map[string][]byte) {
	var puts []clientv3.Op
	for key, value := range rows {
		puts = append(puts, clientv3.OpPut(key, string(value)))
	}
	expect(must(kv.Txn(ctx).If(conditions...).Then(puts...).Commit()).Succeeded, true)
}

func multiGet(keys []string) (bytes int) {
	for _, row := range read(keys) {
		bytes += len(row.Value)
	}
	return bytes
}

func multiPut(rows map[string][]byte) {
	commit(nil, rows)
}

func transact(reads []string, rows map[string][]byte) {
	var unchanged []clientv3.Cmp
	if reads != nil {
		for _, row := range read(reads) {
			unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(string(row.Key)), "=", row.ModRevision))
		}
	}
	commit(unchanged, rows)
}

// scan sends a request for each page between the bounds.
func scan(bounds []string, isReverse, isKeysOnly bool) (read int) {
	var options []clientv3.OpOption
	pages := slices.All(bounds[1:])
	if isReverse {
		options = append(options, clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend))
		pages = slices.Backward(bounds[1:])
	}
	if isKeysOnly {
		options = append(options, clientv3.WithKeysOnly())
	}
	for page, end := range pages {
		for _, row := range must(kv.Get(ctx, bounds[page], append(options, clientv3.WithRange(end))...)).Kvs {
			read += 1 + len(row.Value)
		}
	}
	return read
}

func count(start, end string) int64 {
	return must(kv.Get(ctx, start, clientv3.WithRange(end), clientv3.WithCountOnly())).Count
}

func deleteRange(start, end string) {
	must(kv.Delete(ctx, start, clientv3.WithRange(end)))
}

func lock(name string) {
	mutex := concurrency.NewMutex(session, name)
	check(mutex.Lock(ctx))
	check(mutex.Unlock(ctx))
}

// watch returns once the watch is established.
func watch(key string, onChange func()) {
	batches := kv.Watch(ctx, key, clientv3.WithCreatedNotify())
	<-batches
	go func() {
		for batch := range batches {
			for range batch.Events {
				onChange()
			}
		}
	}()
}
