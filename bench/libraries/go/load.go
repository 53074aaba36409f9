// Command load runs the loads of the Go library, or with the tag etcd those of etcd's. It obeys the lines of
// DrivenLoad.cs.
//
//	load SEEDS KEYS VALUE_BYTES
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"log"
	"math"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	bucketsPerDoubling = 32
	scanRows           = 100
	fillRows           = 10
)

var (
	ctx       = context.Background()
	keys      []string
	filler    []byte
	latencies [32 * bucketsPerDoubling]atomic.Int64
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func valueFor(key string) []byte {
	return append([]byte(key), filler...)
}

func checkValue(number int, value []byte) {
	if !bytes.Equal(value, valueFor(keys[number])) {
		log.Fatalf("the value of key %d is not what was written", number)
	}
}

func step(kind string, number int) {
	switch key := keys[number]; kind {
	case "put":
		put(key)
	case "get":
		checkValue(number, get(key))
	case "apart":
		putAll([]string{key, keys[(number+len(keys)/2)%len(keys)]})
	default:
		for row, value := range scan(key) {
			checkValue(number+row, value)
		}
	}
}

func main() {
	keyCount, _ := strconv.Atoi(os.Args[2])
	valueBytes, _ := strconv.Atoi(os.Args[3])
	connect(strings.Split(os.Args[1], ","))
	for number := range uint64(keyCount) {
		place := binary.BigEndian.AppendUint64(nil, math.MaxUint64/uint64(keyCount)*number)
		keys = append(keys, string(place)+"........")
	}
	for len(filler) < valueBytes-16 {
		filler = append(filler, byte(rand.Int()))
	}
	var callers sync.WaitGroup
	var stops atomic.Bool
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		command, count, _ := strings.Cut(lines.Text(), " ")
		taken := []int64{}
		if command == "take" {
			for bucket := range latencies {
				taken = append(taken, latencies[bucket].Swap(0))
			}
		} else {
			stops.Store(true)
			callers.Wait()
			stops.Store(false)
		}
		for first := 0; command == "fill" && first < keyCount; first += fillRows {
			putAll(keys[first:min(first+fillRows, keyCount)])
		}
		for left, _ := strconv.Atoi(count); left > 0; left-- {
			callers.Add(1)
			go func() {
				defer callers.Done()
				for !stops.Load() {
					began := time.Now()
					step(command, rand.Intn(keyCount-scanRows))
					latencies[int(bucketsPerDoubling*math.Log2(float64(time.Since(began).Microseconds())))].Add(1)
				}
			}()
		}
		check(json.NewEncoder(os.Stdout).Encode(taken))
	}
}
