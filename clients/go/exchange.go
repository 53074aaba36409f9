package kvstore

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"
)

const (
	silenceMax = 2500 * time.Millisecond
	// A copy asks for heartbeats. So if it is silent too, a load balancer has given it to the same frozen store.
	copySilence = 500 * time.Millisecond
	lookTime    = 50 * time.Millisecond

	attemptsMax    = 8
	callsMax       = 64
	sharedBytesMax = 128 << 10
)

// An exchange is one request, with the copies that its silence causes. It may carry the calls of many callers.
// Its methods need the session's mutex held, unless they say otherwise.
type exchange struct {
	session *session
	// first is a copy of its first call, which may leave and be retried.
	first call
	// gathered says that it waits for no further calls.
	gathered chan struct{}
	// ended is closed when all calls have an outcome.
	ended      chan struct{}
	open       []*call
	attempts   []*attempt
	byteCount  int
	lastStore  *store
	copyAt     time.Time
	wasLimited bool
}

type attempt struct {
	store      *store
	connection *connection
	// pending has the calls in their order, and nil for those that it has a response to.
	pending      []*call
	firstSilence time.Duration
}

func (e *exchange) hasRoomFor(c *call) bool {
	return len(e.open) > 0 && len(e.open) < callsMax && e.byteCount+c.byteCount() <= sharedBytesMax
}

func (e *exchange) join(c *call) {
	e.open, e.byteCount = append(e.open, c), e.byteCount+c.byteCount()
	if !e.hasRoomFor(c) {
		notify(e.gathered)
	}
}

// leave ends a call that has no outcome yet.
func (e *exchange) leave(c *call) {
	if !slices.Contains(e.open, c) {
		return
	}
	name, why := "this client", "it waited behind others: the cluster or the network is overloaded"
	if sent := e.carrierOf(c); sent != nil {
		name, why, c.isInDoubt = sent.store.seed.text, "no response in time", c.isInDoubt || c.isWrite
	}
	c.note(name, cmp.Or(c.reasons[name], why))
	e.end(c, &message{Problem: localProblem("unavailable", why)}, nil)
}

// run locks, and returns when all calls have an outcome. Silence never ends an attempt: a copy follows.
func (e *exchange) run() {
	for {
		e.session.mutex.Lock()
		isCopied := !e.first.isWrite || e.first.idempotencyKey != ""
		if len(e.open) > 0 && e.lastStore == nil {
			e.start(e.first.site.current)
		} else if len(e.open) > 0 && isCopied && time.Now().After(e.copyAt) &&
			!slices.ContainsFunc(e.attempts, e.isMoving) {
			// Idle connections may lead to the same frozen store, or a firewall may have forgotten them.
			e.lastStore.transport.CloseIdleConnections()
			if len(e.attempts) == attemptsMax {
				e.abandon(e.attempts[1], errors.New("no response in time"), true)
			}
			e.start(e.first.site.after(e.lastStore))
		}
		e.session.mutex.Unlock()
		select {
		case <-e.ended:
			return
		case <-time.After(lookTime):
		}
	}
}

func (e *exchange) silence() time.Duration {
	return min(silenceMax, e.first.timeout/2)
}

func (e *exchange) isMoving(one *attempt) bool {
	return one.connection.silence() < one.firstSilence ||
		(one.connection.hasReceived.Load() && one.connection.silence() < e.silence())
}

func (e *exchange) carrierOf(c *call) *attempt {
	for _, one := range e.attempts {
		if slices.Contains(one.pending, c) {
			return one
		}
	}
	return nil
}

func (e *exchange) start(to *store) {
	first, body, isCopy := &e.first, e.first.body, len(e.attempts) > 0
	headers := http.Header{"Kv-Cluster": {first.site.id}}
	if e.session.sites.anySite {
		headers.Set("Kv-Any-Site", "true")
	}
	if isCopy || first.isLasting() || first.hasHeartbeats {
		headers.Set("Kv-Heartbeat-Ms", "1000")
	}
	if first.isShared() {
		body = e.sharedBody()
	} else if first.idempotencyKey != "" {
		headers.Set("Idempotency-Key", first.idempotencyKey)
		headers.Set("Kv-First-Sent", strconv.FormatInt(first.firstSent, 10))
	}
	request := newConnection(e.session.open, to, first.method, first.route+e.query(), first.token, headers, body)
	one := &attempt{to, request, slices.Clone(e.open), e.silence()}
	if isCopy && len(body) < sharedBytesMax {
		one.firstSilence = min(e.silence(), copySilence)
	}
	e.attempts, e.lastStore, e.copyAt = append(e.attempts, one), to, time.Now().Add(one.firstSilence)
	go e.read(one)
}

// query lets the store give up a little earlier, so that the caller learns the reason.
func (e *exchange) query() string {
	latest := slices.MaxFunc(e.open, func(one, other *call) int { return one.deadline.Compare(other.deadline) })
	left, wait := min(time.Until(latest.deadline), time.Minute).Milliseconds(), ""
	if e.first.route == watchRoute {
		return ""
	} else if e.first.isLasting() {
		left = min(left, e.silence().Milliseconds())
		wait = fmt.Sprintf("&wait_ms=%d", max(0, time.Until(e.first.waitUntil).Milliseconds()))
	}
	return fmt.Sprintf("timeout_ms=%d%s", max(1, left-min(left/10, 250)), wait)
}

func (e *exchange) sharedBody() []byte {
	body := append(make([]byte, 0, e.byteCount+100*len(e.open)), `{"calls":[`...)
	for _, c := range e.open {
		body = append(body, c.body[:len(c.body)-1]...)
		if c.idempotencyKey != "" {
			body = fmt.Appendf(body, `,"idempotency_key":"%s","first_sent":%d`, c.idempotencyKey, c.firstSent)
		}
		body = append(body, "},"...)
	}
	body = append(body[:len(body)-1], "]}\n"...)
	for _, c := range e.open {
		body = append(body, c.raw...)
	}
	return body
}

// read locks.
func (e *exchange) read(one *attempt) {
	for isDone, isStream := false, false; !isDone; {
		next, err := one.connection.next()
		e.session.mutex.Lock()
		if err == nil && next.Index != nil && uint(*next.Index) >= uint(len(one.pending)) {
			err = errors.New("the response is for another request")
		}
		if err != nil {
			e.abandon(one, err, one.connection.hasSent.Load())
		} else {
			isStream = e.take(one, next)
		}
		isDone = !slices.Contains(e.attempts, one)
		e.session.mutex.Unlock()
		if isDone && err == nil && !isStream {
			one.connection.finish()
		}
	}
}

// take returns whether the caller of a stream has taken the connection.
func (e *exchange) take(one *attempt, next *message) bool {
	concerned := one.pending
	if next.Index != nil {
		concerned = concerned[*next.Index : *next.Index+1]
	}
	calls := slices.Clone(concerned)
	clear(concerned)
	isResult := next.Problem.isOutcome() && slices.Contains(e.open, calls[0])
	if isResult && e.first.site.current == e.attempts[0].store {
		e.first.site.current = one.store
	}
	if cmp.Or(one.pending...) == nil {
		e.attempts = slices.DeleteFunc(e.attempts, func(other *attempt) bool { return other == one })
	}
	if isResult && e.first.isStream() {
		calls[0].stream = one.connection
	}
	if isResult {
		e.end(calls[0], next, one.store)
	} else if !next.Problem.isOutcome() {
		e.fail(calls, next.Problem, one.store)
	}
	return isResult && e.first.isStream()
}

func (e *exchange) abandon(one *attempt, cause error, hasSent bool) {
	e.attempts = slices.DeleteFunc(e.attempts, func(other *attempt) bool { return other == one })
	one.connection.close()
	broken := localProblem("unavailable", "the connection has ended: "+cause.Error())
	if hasSent {
		broken.Kind = "in_doubt"
	}
	e.fail(one.pending, broken, one.store)
}

// fail does not end a call while another attempt may succeed.
func (e *exchange) fail(calls []*call, why *problem, at *store) {
	if why.Retry == "" {
		why = localProblem("in_doubt", "the response is not a store's")
	}
	e.wasLimited = e.wasLimited || why.Kind == "limited"
	for _, c := range calls {
		if slices.Contains(e.open, c) {
			c.isInDoubt = c.isInDoubt || (c.isWrite && why.Kind == "in_doubt")
			c.note(at.seed.text, why.Detail)
			if (why.Retry == "never" && !c.isWrite) || e.carrierOf(c) == nil {
				e.end(c, &message{Problem: why}, at)
			}
		}
	}
}

func (e *exchange) end(c *call, outcome *message, at *store) {
	e.open = slices.DeleteFunc(e.open, func(other *call) bool { return other == c })
	c.store = at
	c.outcome <- outcome
	if len(e.open) == 0 {
		for _, one := range e.attempts {
			one.connection.close()
		}
		close(e.ended)
	}
}
