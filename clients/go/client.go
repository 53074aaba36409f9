// Package kvstore is the client of KvStore, a distributed key-value store.
package kvstore

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"time"
)

// A Client is one cluster's. It is safe for concurrent use, and one is enough for a program.
type Client struct {
	session *session
	close   context.CancelFunc
	crowd   crowd
}

// New returns a client, which connects with its first call.
func New(config Config) (*Client, error) {
	if lacksUnit(config.Timeout) {
		return nil, failure(ErrInvalid, "the timeout is at least 1 ms, not %v", config.Timeout)
	}
	s := &session{
		timeout:   cmp.Or(config.Timeout, 10*time.Second),
		log:       cmp.Or(config.Logger, slog.Default()),
		requests:  gate{limit: requestsMax},
		gathering: map[subject]*exchange{},
		updates:   map[string]*gate{},
	}
	for _, one := range append([]Site{{config.Seeds, config.Credentials}}, config.OtherSites...) {
		if err := s.sites.add(one); err != nil {
			return nil, err
		}
	}
	c := &Client{session: s, crowd: crowd{running: map[*Job]bool{}}}
	s.open, c.close = context.WithCancel(context.Background())
	s.sites.mutex, s.sites.open, s.sites.anySite = &s.mutex, s.open, config.AnySite
	go s.sites.watchRivals()
	return c, nil
}

// Close ends the client's watches and workers. Its locks are lost, and its calls in progress fail.
func (c *Client) Close() {
	c.close()
	c.session.mutex.Lock()
	defer c.session.mutex.Unlock()
	for _, one := range c.session.sites.all() {
		one.transport.CloseIdleConnections()
	}
}

// Get returns [ErrNotFound] if the key is absent.
func (c *Client) Get(ctx context.Context, key string, options ...ReadOption) (*Entry, error) {
	result, err := c.session.run(ctx, newCall(batchRoute, newRead(key, options)))
	if err != nil || result.Row == nil {
		return nil, cmp.Or(err, ErrNotFound)
	}
	found := result.Row.entry(key)
	found.Value = result.raw
	return found, nil
}

// GetJSON decodes the key's value into the document.
func (c *Client) GetJSON(ctx context.Context, key string, document any, options ...ReadOption) error {
	found, err := c.Get(ctx, key, options...)
	return decodeJSON(found, err, document)
}

// Exists does not transfer the value.
func (c *Client) Exists(ctx context.Context, key string, options ...ReadOption) (bool, error) {
	get := newRead(key, options)
	get.ExistsOnly = true
	result, err := c.session.run(ctx, newCall(batchRoute, get))
	return err == nil && result.Row != nil, err
}

// MultiGet returns the rows in the order of the keys, and nil for an absent one. Use a transaction to read them at one
// point in time.
func (c *Client) MultiGet(ctx context.Context, keys []string, options ...ReadOption) ([]*Entry, error) {
	return c.multiGet(ctx, keys, object{"max_staleness_ms": newRead("", options).MaxStaleness})
}

func (c *Client) multiGet(ctx context.Context, keys []string, fields object) (rows []*Entry, err error) {
	for len(rows) < len(keys) {
		body := keysObject(firstKeys(keys[len(rows):]))
		maps.Copy(body, fields)
		result, err := c.session.run(ctx, newCall("/v1/multi-get?", body))
		if err != nil {
			return nil, err
		}
		rows = append(rows, entriesOf(result.Rows)...)
	}
	return rows, nil
}

// Put returns the key's new revision.
func (c *Client) Put(ctx context.Context, key string, value []byte, options ...WriteOption) (uint64, error) {
	result, err := c.write(ctx, newOperation("put", key, options).withValue(value))
	return result.Revision, err
}

// PutJSON puts the document as JSON.
func (c *Client) PutJSON(ctx context.Context, key string, document any, options ...WriteOption) (uint64, error) {
	value, err := json.Marshal(document)
	if err != nil {
		return 0, failure(ErrInvalid, "%w", err)
	}
	return c.Put(ctx, key, value, options...)
}

// GetAndPut returns the previous value, which is nil only if the key was absent.
func (c *Client) GetAndPut(ctx context.Context, key string, value []byte, options ...WriteOption) ([]byte, error) {
	result, err := c.write(ctx, newOperation("get_and_put", key, options).withValue(value))
	if err != nil || string(result.Previous) == "null" {
		return nil, err
	}
	var previous row
	if json.Unmarshal(result.Previous, &previous) != nil || previous.Value == nil {
		return nil, failure(ErrInDoubt, "the key was set, but its previous value is lost")
	}
	return previous.entry(key).Value, nil
}

// Delete succeeds also if the key is absent.
func (c *Client) Delete(ctx context.Context, key string, options ...WriteOption) error {
	_, err := c.write(ctx, newOperation("delete", key, options))
	return err
}

// DeleteRange deletes region by region, and is not retried once it is in doubt. It rejects an empty prefix or bound.
func (c *Client) DeleteRange(ctx context.Context, keys Range) error {
	if !keys.isDefinite {
		return failure(ErrInvalid, "a prefix or bound of a range delete is empty: use StartingAt, Before or All")
	}
	bounds := keys.form()
	maps.DeleteFunc(bounds, func(_ string, bound []string) bool { return bound[0] == "" })
	deletion := newUnrepeatedWrite("/v1/range?"+cmp.Or(bounds.Encode(), "all=true")+"&", url.Values{})
	deletion.method = http.MethodDelete
	_, err := c.session.run(ctx, deletion)
	return err
}

// MultiPut sets up to 10,000 keys, and takes only the option [TTL]. It is faster than a transaction, but not atomic:
// after [ErrInDoubt], any of the keys may be set.
func (c *Client) MultiPut(ctx context.Context, rows map[string][]byte, options ...WriteOption) error {
	keys, values := make([]string, 0, len(rows)), make([][]byte, 0, len(rows))
	for key, value := range rows {
		if value == nil {
			value = []byte{}
		}
		keys, values = append(keys, key), append(values, value)
	}
	given := newOperation("", "", options)
	if given.KeepsTTL || given.If != nil {
		return failure(ErrInvalid, "MultiPut takes only the option TTL")
	}
	body := keysObject(keys)
	maps.Copy(body, object{"values": values, "value_encoding": encoding, "ttl_ms": given.TTL})
	_, err := c.session.run(ctx, newUnrepeatedWrite("/v1/multi-put?", body))
	return err
}

// MultiDelete deletes up to 10,000 keys. It is not atomic: after [ErrInDoubt], any of them may be deleted.
func (c *Client) MultiDelete(ctx context.Context, keys []string) error {
	_, err := c.session.run(ctx, newUnrepeatedWrite("/v1/multi-delete?", keysObject(keys)))
	return err
}

// Touch restarts the key's TTL. The condition is [IfRevision] or [IfValue].
func (c *Client) Touch(ctx context.Context, key string, ttl time.Duration, condition WriteOption) error {
	_, err := c.write(ctx, newOperation("touch", key, []WriteOption{TTL(ttl), condition}))
	return err
}

// Add adds to the key's decimal number, and returns the sum. An absent key counts as 0.
func (c *Client) Add(ctx context.Context, key string, by int64, options ...WriteOption) (int64, error) {
	add := newOperation("add", key, options)
	add.By = &by
	return c.writeForNumber(ctx, add)
}

// Append returns the value's new length. The key keeps its TTL.
func (c *Client) Append(ctx context.Context, key string, more []byte, options ...WriteOption) (int64, error) {
	return c.writeForNumber(ctx, newOperation("append", key, options).withValue(more))
}

// NextSequence allocates numbers of the key's sequence, which starts at 0, and returns the first. A count of 0 only
// reads it.
func (c *Client) NextSequence(ctx context.Context, key string, count int64) (int64, error) {
	next := newOperation("sequence", key, nil)
	next.Count = &count
	return c.writeForNumber(ctx, next)
}

// ResetSequence sets the sequence's next number, and returns the previous one. Numbers may repeat.
func (c *Client) ResetSequence(ctx context.Context, key string, to int64) (int64, error) {
	reset := newOperation("reset_sequence", key, nil)
	reset.To = &to
	return c.writeForNumber(ctx, reset)
}

// write returns an empty message with an error.
func (c *Client) write(ctx context.Context, one *operation) (*message, error) {
	result, err := c.session.run(ctx, newBatchWrite(one))
	if err != nil || !result.Applied {
		return &message{}, cmp.Or(err, ErrConditionFailed)
	}
	return result, nil
}

func (c *Client) writeForNumber(ctx context.Context, one *operation) (int64, error) {
	result, err := c.write(ctx, one)
	if result.Number == nil {
		return 0, cmp.Or(err, failure(ErrInDoubt, "it took effect, but its result is lost"))
	}
	return *result.Number, nil
}
