// Command driver is this client's driver for the conformance suite. tests/README.md describes its lines.
package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"log"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"example.com/kvstore/clients/go"
	"example.com/kvstore/clients/go/tuple"
)

var (
	ctx   = context.Background()
	kv    *kvstore.Client
	locks sync.Map
)

var kinds = map[error]string{
	kvstore.ErrInDoubt:    "in_doubt",
	kvstore.ErrInvalid:    "invalid",
	kvstore.ErrWrongValue: "wrong_value",
	kvstore.ErrLockLost:   "lock_lost",
	kvstore.ErrDenied:     "denied",
}

func main() {
	config := kvstore.Config{
		Seeds: os.Args[1:], Credentials: kvstore.Credentials{TokenFile: os.Getenv("KVCTL_TOKEN_FILE")},
	}
	if ca := os.Getenv("KVCTL_CA"); ca != "" {
		config.Credentials.TLS = must(kvstore.LoadTLS(ca, os.Getenv("KVCTL_CERT"), os.Getenv("KVCTL_KEY")))
	}
	kv = must(kvstore.New(config))
	for lines := json.NewDecoder(os.Stdin); lines.More(); {
		var words []string
		must(0, lines.Decode(&words))
		go func() {
			result, err := call(words[1], words[2:])
			outcome := "ok"
			if errors.Is(err, kvstore.ErrNotFound) {
				result = nil
			} else if err != nil {
				outcome, result = "unavailable", err
			}
			for kind, name := range kinds {
				if errors.Is(err, kind) {
					outcome = name
				}
			}
			write(words[0], outcome, textOf(result))
		}()
	}
}

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func write(words ...string) {
	fmt.Println(string(must(json.Marshal(words))))
}

func textOf(result any) string {
	switch result := result.(type) {
	case nil:
		return "none"
	case bool:
		return map[bool]string{true: "True", false: "False"}[result]
	case []string:
		return strings.Join(result, " ")
	case *kvstore.Entry:
		if result == nil {
			return "none"
		}
		return string(result.Value)
	}
	return fmt.Sprint(result)
}

func number(text string) int64 {
	return must(strconv.ParseInt(text, 10, 64))
}

func seconds(text string) time.Duration {
	return time.Duration(number(text)) * time.Second
}

func applied(err error) (any, error) {
	if errors.Is(err, kvstore.ErrConditionFailed) {
		return false, nil
	}
	return true, err
}

func keysOf(rows iter.Seq2[*kvstore.Entry, error]) (keys []string, err error) {
	for row, err := range rows {
		if err != nil {
			return nil, err
		}
		keys = append(keys, row.Key)
	}
	return keys, nil
}

func lockOf(name string) *kvstore.Lock {
	lock, _ := locks.Load(name)
	return lock.(*kvstore.Lock)
}

func call(op string, words []string) (result any, err error) {
	given := append(slices.Clone(words), "", "", "")
	key, second, third := given[0], given[1], given[2]
	var texts []string
	switch op {
	case "get":
		return kv.Get(ctx, key)
	case "multi_get":
		rows, err := kv.MultiGet(ctx, words)
		for _, row := range rows {
			texts = append(texts, textOf(row))
		}
		return texts, err
	case "put":
		return kv.Put(ctx, key, []byte(second))
	case "swap":
		previous, err := kv.GetAndPut(ctx, key, []byte(second))
		if previous == nil {
			return nil, err
		}
		return string(previous), err
	case "put_if":
		_, err := kv.Put(ctx, key, []byte(third), kvstore.IfValue([]byte(second)))
		return applied(err)
	case "delete_if":
		return applied(kv.Delete(ctx, key, kvstore.IfValue([]byte(second))))
	case "touch":
		return applied(kv.Touch(ctx, key, seconds(third), kvstore.IfValue([]byte(second))))
	case "add":
		return kv.Add(ctx, key, 1)
	case "append":
		return kv.Append(ctx, key, []byte(second))
	case "sequence":
		return kv.NextSequence(ctx, key, number(second))
	case "scan":
		return keysOf(kv.Scan(ctx, kvstore.Prefix(key)))
	case "list":
		return keysOf(kv.Scan(ctx, kvstore.Prefix(key), kvstore.Delimiter("/")))
	case "page":
		rows, token, err := kv.ScanPage(ctx, kvstore.Prefix(key), second, kvstore.Limit(2))
		texts = append(texts, cmp.Or(token, "none"))
		for _, row := range rows {
			texts = append(texts, row.Key)
		}
		return texts, err
	case "view":
		view := must(kv.OpenView(ctx, kvstore.Prefix(key)))
		defer view.Close()
		must(kv.Put(ctx, key+"later", nil))
		return keysOf(view.Scan(ctx, kvstore.All()))
	case "delete_range":
		return nil, kv.DeleteRange(ctx, kvstore.Prefix(key))
	case "multi_put":
		rows := map[string][]byte{}
		for _, word := range words {
			rows[word] = []byte(word)
		}
		return nil, kv.MultiPut(ctx, rows)
	case "multi_delete":
		return nil, kv.MultiDelete(ctx, words)
	case "count":
		return kv.Count(ctx, kvstore.Prefix(key))
	case "lock":
		lock, err := kv.Lock(ctx, key, kvstore.LockOptions{TTL: seconds(second), Fair: true})
		if err != nil {
			return nil, err
		}
		locks.Store(key, lock)
		return lock.Token, nil
	case "is_held":
		return lockOf(key).IsHeld(), nil
	case "unlock":
		return nil, lockOf(key).Unlock()
	case "watch", "catch_up":
		return watch(key, second, op == "watch")
	case "pack":
		var values []any
		for _, word := range words {
			values = append(values, valueOf(word))
		}
		return hex.EncodeToString([]byte(tuple.Pack(must(tuple.Unpack(tuple.Pack(values...)))...))), nil
	case "enqueue":
		return kv.Enqueue(ctx, key, []byte(second))
	case "work":
		return nil, kv.RunWorker(ctx, key, kvstore.WorkerOptions{ClaimTTL: seconds(second)}, handle)
	}
	err = kv.Transact(ctx, func(tx *kvstore.Tx) (err error) {
		result, err = transact(tx, op, words)
		return err
	})
	return result, err
}

func transact(tx *kvstore.Tx, op string, words []string) (any, error) {
	switch op {
	case "batch":
		for _, key := range words {
			tx.Put(key, nil)
		}
	case "fenced_put":
		tx.Require(lockOf(words[0]))
		tx.Put(words[1], nil)
	case "increment":
		sum := 0
		if err := tx.GetJSON(words[0], &sum); err != nil && !errors.Is(err, kvstore.ErrNotFound) {
			return nil, err
		}
		tx.PutJSON(words[0], sum+1)
		tx.PutJSON(words[1], sum+1)
		return sum + 1, nil
	case "book":
		rows, err := tx.Scan(kvstore.Prefix(words[0]))
		if len(rows) == 0 {
			tx.Put(words[0]+words[1], nil)
		}
		return len(rows) == 0, err
	case "steps":
		var seen []string
		for _, word := range words {
			seen = append(seen, step(tx, strings.Split(word, ":"))...)
		}
		return seen, nil
	}
	return nil, nil
}

func step(tx *kvstore.Tx, words []string) (seen []string) {
	switch op, key := words[0], words[1]; op {
	case "put":
		tx.Put(key, []byte(words[2]))
	case "add":
		tx.Add(key, number(words[2]))
	case "append":
		tx.Append(key, []byte(words[2]))
	case "delete":
		tx.Delete(key)
	case "get":
		return []string{textOf(must(tx.MultiGet([]string{key}))[0])}
	default:
		options := []kvstore.ScanOption{kvstore.Limit(int(number(words[2])))}
		if op == "last" {
			options = append(options, kvstore.Reverse())
		}
		for _, row := range must(tx.Scan(kvstore.Prefix(key), options...)) {
			seen = append(seen, row.Key+":"+string(row.Value))
		}
	}
	return seen
}

func watch(prefix, cursor string, reports bool) (any, error) {
	var keys []string
	for batch, err := range kv.Watch(ctx, kvstore.Prefix(prefix), kvstore.WatchOptions{Cursor: cursor}) {
		for _, change := range batch.Changes {
			if change.Kind == kvstore.Put && reports {
				write("event", change.Key, string(change.Value))
			} else if change.Kind == kvstore.Put {
				keys = append(keys, change.Key)
			}
		}
		if err != nil || (batch.IsCurrent && keys != nil) {
			return append([]string{batch.Cursor}, keys...), err
		}
	}
	return nil, nil
}

func valueOf(word string) any {
	kind, text, _ := strings.Cut(word, ":")
	data, _ := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	switch kind {
	case "bytes":
		return data
	case "text":
		return string(data)
	case "double":
		return math.Float64frombits(binary.BigEndian.Uint64(data))
	case "integer":
		if text[0] == '-' {
			return number(text)
		}
		return must(strconv.ParseUint(text, 10, 64))
	case "bool":
		return text == "True"
	case "guid":
		return tuple.UUID(data)
	}
	return nil
}

func handle(ctx context.Context, job *kvstore.Job) error {
	write("event", job.ID, strconv.Itoa(job.Attempt))
	select {
	case <-time.After(seconds(string(job.Payload))):
	case <-ctx.Done():
	}
	return job.Complete(func(tx *kvstore.Tx) error {
		tx.Add("done/"+job.ID, 1)
		return nil
	})
}
