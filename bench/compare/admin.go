package main

import (
	"context"
	"io"
	"net/http"

	"weir/bench/compare/internal/credentials"
)

// adminPort is the admin port of a node.
type adminPort struct {
	address string
	access  credentials.Set
}

// admin returns the admin port of node i.
func (t *target) admin(i int) adminPort { return adminPort{t.addresses[i].Admin, t.access} }

// get returns the body of the answer, whatever its status.
func (a adminPort) get(ctx context.Context, path string) ([]byte, error) {
	return a.call(ctx, http.MethodGet, path)
}

// post is like get. Its request has no body.
func (a adminPort) post(ctx context.Context, path string) ([]byte, error) {
	return a.call(ctx, http.MethodPost, path)
}

func (a adminPort) call(ctx context.Context, method, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, a.access.URL(a.address)+path, nil)
	if err != nil {
		return nil, err
	}
	if method == http.MethodPost {
		req.Header.Set("Content-Type", "application/json")
	}
	client := http.DefaultClient
	if a.access.TLS != nil {
		req.Header.Set("Authorization", "Bearer "+a.access.AdminToken)
		client = &http.Client{Transport: &http.Transport{TLSClientConfig: a.access.TLS, DisableKeepAlives: true}}
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(resp.Body)
}
