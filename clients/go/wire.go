// The messages of docs/reference/library-protocol.md.

package kvstore

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"slices"
	"time"
)

const (
	batchRoute = "/v1/batch?packed&"
	renewRoute = "/v1/renew?"
	watchRoute = "/v1/watch?"
	// streamRoute is that of the pages of a long scan.
	streamRoute = "/v1/scan-stream?"
	encoding    = "base64"
)

type object = map[string]any

// An operation is a call of a batch, or a step of a commit.
type operation struct {
	Op            string  `json:"op,omitempty"`
	Key           []byte  `json:"key,omitempty"`
	KeyEncoding   string  `json:"key_encoding,omitempty"`
	Value         *[]byte `json:"value,omitempty"`
	ValueEncoding string  `json:"value_encoding,omitempty"`
	RawLength     *int    `json:"raw,omitempty"`
	TTL           *int64  `json:"ttl_ms,omitempty"`
	KeepsTTL      bool    `json:"keep_ttl,omitempty"`
	If            object  `json:"if,omitempty"`
	By            *int64  `json:"by,omitempty"`
	Count         *int64  `json:"count,omitempty"`
	To            *int64  `json:"to,omitempty"`
	ExistsOnly    bool    `json:"exists_only,omitempty"`
	MaxStaleness  *int64  `json:"max_staleness_ms,omitempty"`
}

func newOperation(op, key string, options []WriteOption) *operation {
	one := &operation{Op: op, Key: []byte(key), KeyEncoding: encoding}
	for _, option := range options {
		if option != nil {
			option(one)
		}
	}
	return one
}

// withValue copies it, and takes nil as empty.
func (o *operation) withValue(value []byte) *operation {
	own := append([]byte{}, value...)
	o.Value, o.ValueEncoding = &own, encoding
	return o
}

// A problem says why an attempt has failed. Only a store's has a status.
type problem struct {
	Kind, Detail, Retry, Site string
	Status                    int
	RetryAfter                int64 `json:"retry_after_ms"`
	ClusterTime               int64 `json:"cluster_unix_ms"`
	Turn, Ticket              *string
	Failed                    []row
}

func localProblem(kind, detail string) *problem {
	return &problem{Kind: kind, Detail: detail, Retry: "elsewhere"}
}

// isOutcome tells whether it is the result of a call, and no failure of its attempt.
func (p *problem) isOutcome() bool {
	return p == nil || slices.Contains([]string{"conflict", "condition_failed", "locked", "wrong_value"}, p.Kind)
}

type row struct {
	Key           string
	KeyEncoding   string `json:"key_encoding"`
	Value         *string
	ValueEncoding string `json:"value_encoding"`
	End           string
	EndEncoding   string `json:"end_encoding"`
	Kind          ChangeKind
	Revision      uint64
	TTL           int64 `json:"ttl_ms"`
}

func decoded(text *string, encoding string) []byte {
	if text == nil {
		return nil
	}
	if encoding == "" {
		return []byte(*text)
	}
	data, _ := base64.StdEncoding.DecodeString(*text)
	return data
}

func (r *row) key() string {
	return string(decoded(&r.Key, r.KeyEncoding))
}

func (r *row) entry(key string) *Entry {
	return &Entry{key, decoded(r.Value, r.ValueEncoding), r.Revision, time.Duration(r.TTL) * time.Millisecond}
}

// A message is one line of a response. It has the fields of its route, or a problem.
type message struct {
	row
	Problem  *problem
	Index    *int
	Applied  bool
	Number   *int64 `json:",string"`
	Row      *row
	Previous json.RawMessage
	Rows     []*row
	Ranges   []struct{ Rows []*row }
	// RawLength is that of raw, which follows the line in a packed response.
	RawLength                         *uint32 `json:"raw"`
	raw                               []byte
	Count                             int
	Continuation, Proof, View, Cursor string
	Next                              string
	NextEncoding                      string `json:"next_encoding"`
	Turn                              *string
	Changes                           []row
	IsCurrent                         bool `json:"is_current"`
	IsFolded                          bool `json:"is_folded"`
	Token                             uint64
	Offers                            []offer
	ID, Outcome, Traceparent          string
	Attempt                           int
	NotReady                          *string `json:"not_ready"`
	Site                              *siteReport
}

type offer struct {
	Job   string
	Alone bool
}

type siteReport struct {
	IsPrimary     bool   `json:"is_primary"`
	WhyNotPrimary string `json:"why_not_primary"`
	Term          int64  `json:",string"`
	Partners      []string
}

// entriesOf has nil for an absent key.
func entriesOf(rows []*row) []*Entry {
	entries := make([]*Entry, len(rows))
	for index, one := range rows {
		if one != nil {
			entries[index] = one.entry(one.key())
		}
	}
	return entries
}

// firstKeys returns as many as one request takes.
func firstKeys(keys []string) []string {
	count := 0
	for size := 0; count < min(len(keys), 1000) && size < 1<<20; count++ {
		size += len(keys[count])
	}
	return keys[:count]
}

func keysObject(keys []string) object {
	encoded := make([][]byte, len(keys))
	for index, key := range keys {
		encoded[index] = []byte(key)
	}
	return object{"keys": encoded, "key_encoding": encoding}
}

// setFlags leaves out those that are false.
func setFlags(form url.Values, flags map[string]bool) {
	for name, isSet := range flags {
		if isSet {
			form.Set(name, "")
		}
	}
}

func randomHex(byteCount int) string {
	data := make([]byte, byteCount)
	if _, err := rand.Read(data); err != nil {
		panic(err)
	}
	return hex.EncodeToString(data)
}
