package kvstore

import (
	"context"
	"encoding/binary"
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
	recordBytes   = 28
)

type scanShape struct {
	limit                 int
	isReverse, isKeysOnly bool
	delimiter             string
	// view is the handle of the view that it reads, if any.
	view string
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
	return c.scanAll(ctx, keys, shapeOf(math.MaxInt, options))
}

func (c *Client) scanAll(ctx context.Context, keys Range, shape scanShape) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) {
		_, err := c.scan(ctx, keys, shape, "", false, func(one *Entry) bool {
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
	if shape.view != "" {
		form.Set("view", shape.view)
	}
	setFlags(form, map[string]bool{
		"packed": true, "reverse": shape.isReverse, "keys_only": shape.isKeysOnly, "look_ahead": looksAhead,
	})
	left, isStopped := shape.limit, false
	deliver := func(page *message) bool {
		rows := unpack(page)
		for index := 0; index < len(rows) && !isStopped; index++ {
			isStopped = !take(&rows[index])
		}
		if token, left = page.Continuation, left-page.Count; token == "" || isStopped {
			left = 0
		}
		return left != 0
	}
	for most := firstPageRows; left != 0; most = pageRows {
		// After its first page, a long scan is a stream. If that fails, a new request meets the failure if it lasts.
		route, rows := "/v1/scan?", min(left, most)
		if most == pageRows && left > most && !looksAhead && shape.view == "" {
			route, rows = streamRoute, left
		}
		form.Set("limit", strconv.Itoa(rows))
		form.Set("continuation", token)
		request := newCall(route, form)
		page, err := c.session.run(ctx, request)
		if err != nil {
			return "", err
		} else if request.stream == nil {
			deliver(page)
			continue
		}
		c.follow(ctx, request, page, func(page *message) bool {
			goesOn := deliver(page)
			if !goesOn && !isStopped {
				request.stream.finish()
			}
			return goesOn
		})
	}
	return token, nil
}

// Count counts the keys of a range in the stores. It is no snapshot.
func (c *Client) Count(ctx context.Context, keys Range) (total int64, err error) {
	form := keys.form()
	form.Set("partial", "")
	// A long count comes in parts, each with the client's timeout.
	for {
		request := newCall("/v1/count?", form)
		request.hasHeartbeats = true
		part, err := c.session.run(ctx, request)
		if err != nil {
			return 0, err
		}
		if total += int64(part.Count); part.Next == "" {
			return total, nil
		}
		form.Set("start", string(decoded(&part.Next, part.NextEncoding)))
	}
}

// unpack reads the rows of a packed page.
func unpack(page *message) []Entry {
	rows, raw, order := make([]Entry, page.Count), page.raw, binary.LittleEndian
	for index := range rows {
		record := raw[index*recordBytes:]
		start, middle, end := order.Uint32(record), order.Uint32(record[4:]), order.Uint32(record[8:])
		rows[index] = Entry{
			Key:      string(raw[start:middle]),
			Value:    raw[middle:end:end],
			Revision: order.Uint64(record[12:]),
			TTL:      time.Duration(order.Uint64(record[20:])) * time.Millisecond,
		}
	}
	return rows
}
