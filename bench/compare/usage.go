package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
)

// usage is an entry of GET /v1/usage.
type usage struct {
	Key         struct{ Org string }
	Used, Limit int64
}

// readUsage returns the whole list of the bucket monthly, which it reads in pages of a size.
func readUsage(ctx context.Context, admin adminPort, size int) (all []usage, _ error) {
	query := url.Values{"bucket": {"monthly"}, "limit": {fmt.Sprint(size)}}
	for {
		text, err := admin.get(ctx, "/v1/usage?"+query.Encode())
		if err != nil {
			return nil, err
		}
		var page struct {
			Usage      []usage
			Next       string
			Incomplete []string
		}
		if err := json.Unmarshal(text, &page); err != nil || len(page.Usage) == 0 || len(page.Incomplete) > 0 {
			return nil, fmt.Errorf("a page of usage is invalid, empty or incomplete: %v %.200s", page.Incomplete, text)
		}
		if all = append(all, page.Usage...); page.Next == "" {
			return all, nil
		}
		query.Set("after", page.Next)
	}
}

// sumUsage returns what all organisations have used of the bucket monthly.
func sumUsage(ctx context.Context, admin adminPort) (sum int64, _ error) {
	all, err := readUsage(ctx, admin, 10_000)
	for _, u := range all {
		sum += u.Used
	}
	return sum, err
}
