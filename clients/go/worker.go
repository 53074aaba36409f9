// The slots of one worker, and its shutdown. It asks its store for as many jobs as it has free slots.

package kvstore

import (
	"cmp"
	"context"
	"errors"
	mathrand "math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	jobPollTime = 10 * time.Second
	waitingMax  = 100
	// A job that has waited so long for the others runs beside them.
	aloneWaitTime = time.Minute
)

// WorkerOptions have their meaning, defaults and limits in the guide to queues. Zero is the default of each.
type WorkerOptions struct {
	Concurrency, AttemptsMax  int
	RetryDelay, RetryDelayMax time.Duration
	ClaimTTL                  time.Duration
	HandlerTimeout            time.Duration
	ShutdownTimeout           time.Duration
}

// A Handler completes its job by returning nil. An error or a panic fails the attempt. Its context ends when the claim
// is lost, at its timeout, or when the time for a shutdown has passed.
type Handler func(context.Context, *Job) error

// A crowd has the jobs of one client, over all its queues. One that may kill the process runs alone, so that the crash
// is its own.
type crowd struct {
	mutex    sync.Mutex
	running  map[*Job]bool
	closedBy *Job
}

// enter returns whether the job is alone.
func (c *crowd) enter(ctx context.Context, job *Job, wantsAlone bool) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	wait := func() {
		c.mutex.Unlock()
		defer c.mutex.Lock()
		pause(ctx, lookTime)
	}
	for c.closedBy != nil && ctx.Err() == nil {
		wait()
	}
	if c.running[job] = true; !wantsAlone || ctx.Err() != nil {
		return false
	}
	c.closedBy = job
	for began := time.Now(); len(c.running) > 1 && time.Since(began) < aloneWaitTime && ctx.Err() == nil; {
		wait()
	}
	if len(c.running) > 1 {
		c.closedBy = nil
	}
	return c.closedBy == job
}

func (c *crowd) leave(job *Job) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if delete(c.running, job); c.closedBy == job {
		c.closedBy = nil
	}
}

type worker struct {
	WorkerOptions
	client  *Client
	queue   string
	handler Handler
	// working ends when the time for a shutdown has passed.
	working                  context.Context
	freed                    chan struct{}
	takenCount, waitingCount atomic.Int64
	// loggedMinute is that of its last warning about an outage.
	loggedMinute atomic.Int64
}

// RunWorker runs the jobs of a queue, through outages and denials. When the context ends, it stops gracefully and
// returns nil.
func (c *Client) RunWorker(ctx context.Context, queue string, options WorkerOptions, handler Handler) error {
	options.Concurrency, options.ClaimTTL = cmp.Or(options.Concurrency, 16), cmp.Or(options.ClaimTTL, 30*time.Second)
	if options.Concurrency < 1 || options.Concurrency > 1024 || handler == nil {
		return failure(ErrInvalid, "a worker needs a handler, and a concurrency from 1 to 1,024")
	}
	times := []time.Duration{options.RetryDelay, options.RetryDelayMax, options.HandlerTimeout, options.ShutdownTimeout}
	if place := slices.IndexFunc(times, lacksUnit); place >= 0 {
		return failure(ErrInvalid, "a worker's delays and timeouts are at least 1 ms, not %v", times[place])
	}
	polling, stop := context.WithCancel(ctx)
	defer context.AfterFunc(c.session.open, stop)()
	working, abort := context.WithCancel(context.WithoutCancel(ctx))
	w := &worker{
		WorkerOptions: options, client: c, queue: queue, handler: handler, working: working, freed: make(chan struct{}, 1),
	}
	var running sync.WaitGroup
	defer func() {
		stop()
		defer time.AfterFunc(cmp.Or(options.ShutdownTimeout, 20*time.Second), abort).Stop()
		running.Wait()
		abort()
	}()
	for polling.Err() == nil {
		offers, err := w.poll(polling)
		if errors.Is(err, ErrInvalid) {
			return err
		} else if err != nil {
			w.pauseAfter(polling, err)
		}
		for _, one := range offers {
			w.takenCount.Add(1)
			running.Add(1)
			go func() {
				defer running.Done()
				w.runInSlot(polling, one)
			}()
		}
	}
	if ctx.Err() == nil {
		return ErrClosed
	}
	return nil
}

func (w *worker) poll(ctx context.Context) ([]offer, error) {
	count := int64(w.Concurrency) - w.takenCount.Load()
	if count <= 0 {
		select {
		case <-w.freed:
		case <-ctx.Done():
		}
		return nil, nil
	}
	body := object{"queue": w.queue, "count": count, "claim_ttl_ms": w.ClaimTTL.Milliseconds()}
	for name, given := range map[string]int64{
		"attempts_max":       int64(w.AttemptsMax),
		"retry_delay_ms":     w.RetryDelay.Milliseconds(),
		"retry_delay_max_ms": w.RetryDelayMax.Milliseconds(),
	} {
		if given != 0 {
			body[name] = given
		}
	}
	poll := newCall("/v1/jobs?", body)
	poll.waitUntil = time.Now().Add(jobPollTime)
	result, err := w.client.session.run(ctx, poll)
	if err != nil {
		return nil, err
	}
	return result.Offers, nil
}

func (w *worker) runInSlot(polling context.Context, offered offer) {
	job := &Job{worker: w, handle: offered.Job}
	job.leaveSlot = sync.OnceFunc(func() {
		w.client.crowd.leave(job)
		w.takenCount.Add(-1)
		notify(w.freed)
	})
	if isAlone := w.client.crowd.enter(polling, job, offered.Alone); polling.Err() == nil {
		if err := job.run(isAlone); err != nil {
			w.pauseAfter(polling, err)
		}
	}
	if job.leaveSlot(); job.isWaiting.Load() {
		w.waitingCount.Add(-1)
	}
}

// tryWait lets a job whose last write is rejected wait outside its slot, so that others can run. It returns false if
// too many wait already.
func (w *worker) tryWait(job *Job) bool {
	if w.waitingCount.Load() < waitingMax && job.isWaiting.CompareAndSwap(false, true) {
		w.waitingCount.Add(1)
		job.leaveSlot()
	}
	return job.isWaiting.Load()
}

// pauseAfter spaces and logs the retries while the cluster is unavailable, read-only or denies the worker.
func (w *worker) pauseAfter(ctx context.Context, cause error) bool {
	minute := time.Now().Unix() / 60
	if ctx.Err() == nil && !errors.Is(cause, ErrClosed) && w.loggedMinute.Swap(minute) != minute {
		w.client.session.log.Warn("a worker is degraded, and will try again", "queue", w.queue, "error", cause)
	}
	return pause(ctx, outageTime+mathrand.N(outageTime))
}
