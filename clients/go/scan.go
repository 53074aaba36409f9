package kvstore

import (
	"context"
	"iter"
	"math"
	"net/url"
	"strconv"
	"time"
)

const (
	// A caller may want only the first rows.
	firstPageRows = 1000
	pageRows      = 9999
)

type scanShape struct {
	limit                 int
	isReverse, isKeysOnly bool
	delimiter             string
}

// A ScanOption changes a scan.
type ScanOption func(*scanShape)

// Limit ends the scan after so many rows.
func Limit(rows int) ScanOption {
	return func(shape *scanShape) { shape.limit = rows }
}

// Reverse begins with the last key.
func Reverse() ScanOption {
	return func(shape *scanShape) { shape.isReverse = true }
}

// KeysOnly leaves the values out.
func KeysOnly() ScanOption {
	return func(shape *scanShape) { shape.isKeysOnly = true }
}

// Delimiter lists one level below a [Prefix]. Each deeper level is one row, whose revision is 0.
func Delimiter(delimiter string) ScanOption {
	return func(shape *scanShape) { shape.delimiter = delimiter }
}

func shapeOf(limit int, options []ScanOption) scanShape {
	shape := scanShape{limit: limit}
	for _, option := range options {
		option(&shape)
	}
	return shape
}

// Scan reads a page at a time, so it is no snapshot. An error ends it.
func (c *Client) Scan(ctx context.Context, keys Range, options ...ScanOption) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) {
		_, err := c.scan(ctx, keys, shapeOf(math.MaxInt, options), "", false, func(one *Entry) bool {
			return yield(one, nil)
		})
		if err != nil {
			yield(nil, err)
		}
	}
}

// ScanPage returns up to [Limit] rows, by default 100, which follow the token of the previous page. The token is
// empty for the first page and after the last. Any process and client can continue with it.
func (c *Client) ScanPage(
	ctx context.Context, keys Range, token string, options ...ScanOption,
) (rows []*Entry, next string, err error) {
	shape := shapeOf(100, options)
	if shape.limit < 1 {
		return nil, "", failure(ErrInvalid, "a page has 1 row or more")
	}
	next, err = c.scan(ctx, keys, shape, token, true, func(one *Entry) bool {
		rows = append(rows, one)
		return true
	})
	return rows, next, err
}

func (c *Client) scan(
	ctx context.Context, keys Range, shape scanShape, token string, looksAhead bool, take func(*Entry) bool,
) (string, error) {
	form := keys.form()
	if shape.delimiter != "" && keys.end != Prefix(keys.start).end {
		return "", failure(ErrInvalid, "a scan with a delimiter takes a prefix")
	} else if shape.delimiter != "" {
		form = url.Values{"prefix": {keys.start}, "delimiter": {shape.delimiter}}
	}
	setFlags(form, map[string]bool{
		"packed": true, "reverse": shape.isReverse, "keys_only": shape.isKeysOnly, "look_ahead": looksAhead,
	})
	for left, most := shape.limit, firstPageRows; left != 0; most = pageRows {
		form.Set("limit", strconv.Itoa(min(left, most)))
		form.Set("continuation", token)
		page, err := c.session.run(ctx, newCall("/v1/scan?", form))
		if err != nil {
			return "", err
		}
		packed, start := page.Packed, 0
		for index, digits := range packed.Revisions {
			revision, _ := strconv.ParseUint(digits, 10, 64)
			middle, end := packed.Ends[2*index], packed.Ends[2*index+1]
			ttl := time.Duration(packed.TTLs[index]) * time.Millisecond
			if !take(&Entry{string(packed.Bytes[start:middle]), packed.Bytes[middle:end:end], revision, ttl}) {
				return "", nil
			}
			start = end
		}
		if token, left = page.Continuation, left-len(packed.Revisions); token == "" {
			break
		}
	}
	return token, nil
}
