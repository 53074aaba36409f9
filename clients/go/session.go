// Calls: shared requests, their limit, and retries that take effect once.

package kvstore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	requestsMin = 2
	requestsMax = 128

	// A shared request waits so long for each one in flight. So calls to an unavailable region take few connections.
	lingerTime = time.Millisecond
	// A shorter attempt could time out, and replace a store's definite error with doubt.
	lastAttemptTime = 500 * time.Millisecond
)

type call struct {
	method, route string
	body          []byte
	// raw is the value of a call of a batch, which follows the batch's JSON.
	raw []byte
	// An urgent call keeps or ends work that has begun, and does not wait for the limit of requests.
	isUrgent, isWrite bool
	// A call that may wait long at a healthy store must not look silent.
	hasHeartbeats bool
	// A write without an idempotency key is never copied.
	idempotencyKey string
	firstSent      int64
	timeout        time.Duration
	deadline       time.Time
	// waitUntil is the end of a long poll.
	waitUntil time.Time
	// If onlySite is given, no other site may serve the call.
	onlySite *site

	// Of the last attempt:
	site    *site
	token   string
	store   *store
	outcome chan *message
	// stream is the connection of a stream, after its first line.
	stream    *connection
	isInDoubt bool
	// reasons has the last failure at each seed.
	reasons map[string]string
}

// newCall takes a form or JSON. The call has to be safe to repeat.
func newCall(route string, body any) *call {
	c := &call{method: http.MethodPost, route: route, isUrgent: route == renewRoute, outcome: make(chan *message, 1)}
	if form, isForm := body.(url.Values); isForm {
		c.body = []byte(form.Encode())
	} else {
		c.body, _ = json.Marshal(body) // It has only this package's types.
	}
	return c
}

func newWrite(route string, body any) *call {
	c := newCall(route, body)
	c.isWrite, c.idempotencyKey = true, randomHex(16)
	return c
}

// newUnrepeatedWrite is for a write that takes no idempotency key, so a copy could replace later writes.
func newUnrepeatedWrite(route string, body any) *call {
	c := newCall(route, body)
	c.isWrite = true
	return c
}

// newBatchWrite sends the operation's value as raw bytes.
func newBatchWrite(one *operation) *call {
	var raw []byte
	if one.Value != nil {
		raw = *one.Value
		length := len(raw)
		one.Value, one.ValueEncoding, one.RawLength = nil, "", &length
	}
	c := newWrite(batchRoute, one)
	c.raw = raw
	return c
}

func (c *call) byteCount() int {
	return len(c.body) + len(c.raw)
}

func (c *call) isShared() bool {
	return c.route == batchRoute || c.route == renewRoute
}

// isStream tells whether its caller reads the lines after the first by itself.
func (c *call) isStream() bool {
	return c.route == watchRoute || c.route == streamRoute
}

func (c *call) isLasting() bool {
	return !c.waitUntil.IsZero() || c.route == watchRoute
}

func (c *call) note(seed, reason string) {
	if c.reasons == nil {
		c.reasons = map[string]string{}
	}
	c.reasons[seed] = reason
}

type subject struct {
	route, token string
	site         *site
}

type session struct {
	// open ends when the client is closed.
	open    context.Context
	timeout time.Duration
	log     *slog.Logger

	mutex     sync.Mutex
	sites     sites
	requests  gate
	gathering map[subject]*exchange
	// updates has a gate for each key that a transaction commits.
	updates     map[string]*gate
	halvedAt    time.Time
	clockOffset int64
}

// run returns the result. That is a problem after a conflict, a failed condition, or a lock that is held.
func (s *session) run(ctx context.Context, c *call) (*message, error) {
	c.timeout = cmp.Or(c.timeout, s.timeout)
	c.deadline = time.Now().Add(max(0, time.Until(c.waitUntil)) + c.timeout)
	limited, cancel := context.WithDeadline(ctx, c.deadline)
	defer cancel()
	for count := 1; limited.Err() == nil && s.open.Err() == nil; count++ {
		sent, surveyed, err := s.submit(c, count)
		if err != nil {
			return nil, err
		} else if sent == nil {
			select {
			case <-surveyed:
				pause(limited, min(time.Duration(count-1)*10*time.Millisecond, betweenSurveys))
			case <-limited.Done():
			}
			continue
		}
		result := s.await(limited, c, sent)
		why := result.Problem
		if why != nil && why.Kind == "wrong_value" {
			return nil, why.rejection()
		} else if why.isOutcome() {
			return result, nil
		}
		if mayRetry, err := s.prepareRetry(c, why); err != nil {
			return nil, err
		} else if !mayRetry {
			break
		}
		wait := time.Duration(why.RetryAfter)*time.Millisecond + backOff(count)
		if why.Status != 0 && time.Until(c.deadline)-wait < min(lastAttemptTime, c.timeout/8) {
			wait = c.timeout
		}
		pause(limited, wait)
	}
	return nil, s.explain(ctx, c)
}

func (s *session) explain(ctx context.Context, c *call) error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	why := s.sites.whyNoSite()
	if c.reasons != nil {
		var reasons []string
		for _, seed := range slices.Sorted(maps.Keys(c.reasons)) {
			reasons = append(reasons, seed+": "+c.reasons[seed])
		}
		why = strings.Join(reasons, "; ")
	}
	switch {
	case c.isInDoubt && ctx.Err() != nil:
		return failure(ErrInDoubt, "%w: %s", ctx.Err(), why)
	case c.isInDoubt:
		return failure(ErrInDoubt, "%s", why)
	case ctx.Err() == context.Canceled || (ctx.Err() != nil && c.reasons == nil && s.sites.site != nil):
		return ctx.Err()
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %s", ctx.Err(), why)
	case s.open.Err() != nil:
		return ErrClosed
	}
	return failure(ErrUnavailable, "no store served the request within %v: %s", c.timeout, why)
}

// submit returns the call's exchange, or else the end of a survey that may find a site.
func (s *session) submit(c *call, count int) (*exchange, <-chan struct{}, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	// A write in doubt keeps its site and its token: elsewhere, or as another user, it would be applied again.
	if !c.isInDoubt {
		if s.sites.refusal != nil && count > 1 {
			return nil, nil, s.sites.refusal
		} else if s.sites.refusal != nil || s.sites.site == nil {
			return nil, s.sites.survey(), nil
		} else if c.onlySite != nil && isClosed(c.onlySite.left) {
			return nil, nil, failure(ErrConflict, "another site has become the primary")
		}
		c.site, c.token = s.sites.site, s.sites.site.current.seed.identity.token(time.Second)
		c.firstSent = cmp.Or(c.firstSent, time.Now().UnixMilli()+s.clockOffset)
	}
	own := subject{c.route, c.token, c.site}
	sent := s.gathering[own]
	if sent == nil || !sent.hasRoomFor(c) {
		sent = &exchange{session: s, first: *c, gathered: make(chan struct{}, 1), ended: make(chan struct{})}
		count := s.requests.count
		if c.isUrgent {
			count = min(count, 1)
		}
		if c.isShared() {
			s.gathering[own] = sent
		}
		go s.send(sent, own, time.Duration(count)*lingerTime)
	}
	sent.join(c)
	return sent, nil, nil
}

func (s *session) await(ctx context.Context, c *call, sent *exchange) *message {
	var left chan struct{}
	if c.isLasting() || !c.isWrite {
		left = c.site.left
	}
	select {
	case outcome := <-c.outcome:
		return outcome
	case <-ctx.Done():
	case <-left:
	}
	s.mutex.Lock()
	sent.leave(c)
	s.mutex.Unlock()
	return <-c.outcome
}

// prepareRetry returns false if the write stays in doubt, and the error of a store's final rejection.
func (s *session) prepareRetry(c *call, why *problem) (bool, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if why.Retry == "elsewhere" && c.store != nil && s.open.Err() == nil {
		c.site.movePast(c.store)
		s.sites.survey()
	}
	switch isNotPrimary := why.Site == "not_primary"; {
	case c.isInDoubt:
		return why.Retry != "never" && !isNotPrimary && c.idempotencyKey != "", nil
	case why.Kind == "first_sent":
		s.clockOffset, c.firstSent, c.idempotencyKey = why.ClusterTime-time.Now().UnixMilli(), 0, randomHex(16)
	case why.Retry == "never" || (isNotPrimary && s.sites.anySite):
		if err := why.rejection(); !errors.Is(err, ErrDenied) || c.site.current.seed.identity.token(0) == c.token {
			return false, err
		}
	}
	return true, nil
}

func (s *session) send(sent *exchange, own subject, linger time.Duration) {
	if sent.first.isLasting() {
		sent.run()
		return
	}
	if sent.first.isShared() && linger > 0 {
		select {
		case <-sent.gathered:
		case <-time.After(linger):
		}
	}
	if sent.first.isShared() {
		// The callers that one response has woken should share the next request.
		runtime.Gosched()
	}
	s.mutex.Lock()
	turn := s.requests.enter(sent.first.deadline, sent.first.isUrgent)
	s.mutex.Unlock()
	select {
	case <-turn.entered:
	case <-sent.ended:
	}
	s.mutex.Lock()
	if s.gathering[own] == sent {
		delete(s.gathering, own)
	}
	s.mutex.Unlock()
	began := time.Now()
	sent.run()

	s.mutex.Lock()
	defer s.mutex.Unlock()
	// Rejections cost a store time too. So its pushback halves the requests, once for all that were in flight.
	if requests := &s.requests; !sent.wasLimited {
		requests.limit = min(requests.limit+1/requests.limit, requestsMax)
	} else if began.After(s.halvedAt) {
		requests.limit, s.halvedAt = max(min(requests.limit, requests.count)/2, requestsMin), time.Now()
	}
	s.requests.leave(turn)
	for _, waiting := range s.gathering {
		notify(waiting.gathered)
	}
}
