package kvstore

import (
	"context"
	"sync/atomic"
	"time"
)

// follow returns true when the stream has ended or is silent, so that another store has to continue.
func (c *Client) follow(ctx context.Context, opened *call, next *message, deliver func(*message) bool) bool {
	stream, ended := opened.stream, make(chan struct{})
	defer close(ended)
	var isReading atomic.Bool
	go func() {
		defer stream.close()
		for !isClosed(opened.site.left) && !(isReading.Load() && stream.silence() > silenceMax) {
			select {
			case <-ended:
				return
			case <-ctx.Done():
				return
			case <-time.After(5 * lookTime):
			}
		}
	}()
	for err := error(nil); err == nil && next.Problem == nil && ctx.Err() == nil; isReading.Store(false) {
		if !deliver(next) {
			return false
		}
		stream.touch()
		isReading.Store(true)
		next, err = stream.next()
	}
	if ctx.Err() == nil {
		c.session.mutex.Lock()
		defer c.session.mutex.Unlock()
		opened.store.transport.CloseIdleConnections()
		opened.site.movePast(opened.store)
	}
	return true
}
