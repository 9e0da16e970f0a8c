package process

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
)

// Addresses are the addresses of one node.
type Addresses struct {
	HTTP, Admin, Gossip, RPC string
	// Envoy is for a caller that adds the flag --envoy. [StartNode] does not use it.
	Envoy string
}

// FreeAddresses chooses free ports for n nodes. If another process takes one first, the node fails to
// start.
func FreeAddresses(n int) ([]Addresses, error) {
	var held []interface{ Close() error }
	defer func() {
		for _, h := range held {
			h.Close()
		}
	}()
	hold := func() (string, error) {
		for range 20 {
			stream, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return "", fmt.Errorf("choosing ports: %w", err)
			}
			held = append(held, stream)
			address := stream.Addr().String()
			packets, err := net.ListenPacket("udp", address) // gossip uses both
			if err == nil {
				held = append(held, packets)
				return address, nil
			}
		}
		return "", fmt.Errorf("choosing ports: none is free for both TCP and UDP")
	}
	chosen := make([]Addresses, n)
	for i := range chosen {
		a := &chosen[i]
		for _, field := range []*string{&a.HTTP, &a.Admin, &a.Gossip, &a.RPC, &a.Envoy} {
			var err error
			if *field, err = hold(); err != nil {
				return nil, err
			}
		}
	}
	return chosen, nil
}

// StartNode starts a node of weir.
func StartNode(binary, name string, at Addresses, args ...string) (*Process, error) {
	return Start(name, nodeIsReady, binary, serve(name, at, args)...)
}

const nodeIsReady = " ready http="

// serve returns the arguments of a node.
func serve(name string, at Addresses, args []string) []string {
	return append([]string{"serve", "--name", name, "--log-level", "warn", "--expect", "1", "--in-memory",
		"--http", at.HTTP, "--admin", at.Admin, "--gossip", at.Gossip, "--rpc", at.RPC}, args...)
}

// Post sends JSON to a node, and returns an error unless the answer has the status 200. Only the context limits its time.
func Post(ctx context.Context, url string, body []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s has answered %s: %.300s", url, response.Status, answer)
	}
	return err
}
