package kvstore

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// An EnqueueOption changes a new job.
type EnqueueOption func(object)

// Delay makes the job ready only after this time.
func Delay(delay time.Duration) EnqueueOption {
	return func(job object) {
		if delay > 0 {
			// The id's time is rounded down.
			job["delay_ms"] = delay.Milliseconds() + 2
		}
	}
}

// Traceparent gives the job a W3C trace context, which its handler finds in it.
func Traceparent(traceparent string) EnqueueOption {
	return func(job object) { job["traceparent"] = traceparent }
}

// Enqueue adds a job, and returns its id. The id also accompanies [ErrInDoubt].
func (c *Client) Enqueue(ctx context.Context, queue string, payload []byte, options ...EnqueueOption) (string, error) {
	id, job := newJob(queue, payload, options)
	_, err := c.session.run(ctx, newWrite(batchRoute, job))
	if err != nil && !errors.Is(err, ErrInDoubt) {
		return "", err
	}
	return id, err
}

func newJob(queue string, payload []byte, options []EnqueueOption) (string, object) {
	id := fmt.Sprintf("%012x%s", time.Now().UnixMilli(), randomHex(10))
	job := object{
		"op": "enqueue", "queue": queue, "id": id, "value": append([]byte{}, payload...), "value_encoding": encoding,
	}
	for _, option := range options {
		option(job)
	}
	return id, job
}
