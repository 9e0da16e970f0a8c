package features

// This file has the features of forward auth and weir proxy. Each key is an address.

import (
	"fmt"
	"math"
	"strconv"

	"github.com/valyala/fasthttp"
)

var (
	gatewayPlain   = passing(plain.Name, "/plain", 1, headers{fasthttp.StatusOK, 1_000_000_000, math.MaxInt64})
	gatewayOddPath = passing(oddPath.Name, oddOrders, 1, headers{fasthttp.StatusOK, 999_999_999, math.MaxInt64})
	gatewayRefund  = passing(refund.Name, failingPath, 2, headers{fasthttp.StatusInternalServerError, 10, 1})
)

var gatewaySlot = Feature{Name: slot.Name, Policy: gatewaySlotPolicy, Decisions: 2, play: func(c *caller) error {
	return c.get("/slots", headers{fasthttp.StatusOK, 2, 1})
}}

// gatewayRefused spends each key's only unit at the first visit, which is not measured.
var gatewayRefused = Feature{Name: refused.Name, Policy: gatewayPolicy, Decisions: 1, play: func(c *caller) error {
	if c.visit == 1 {
		return c.get("/spent", headers{fasthttp.StatusOK, 1, 1})
	}
	return c.get("/spent", headers{fasthttp.StatusTooManyRequests, 1, 1})
}}

// failingPath is the path of a request that the [Application] answers with a status which is refunded.
const failingPath = "/refunded"

// Application is the application behind weir proxy.
func Application(call *fasthttp.RequestCtx) {
	if string(call.Path()) == failingPath {
		call.SetStatusCode(fasthttp.StatusInternalServerError)
	}
}

// headers describes the expected response. Its limit tells the bucket. At least one unit of it must be spent.
type headers struct {
	status           int
	limit, mostSpent int64
}

// passing returns a feature whose requests weir lets pass.
func passing(name, path string, decisions int, want headers) Feature {
	return Feature{Name: name, Policy: gatewayPolicy, Decisions: decisions, play: func(c *caller) error { return c.get(path, want) }}
}

// get sends a visitor's request to weir proxy, or asks forward auth about it.
func (c *caller) get(path string, want headers) error {
	request, response := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
	defer fasthttp.ReleaseRequest(request)
	defer fasthttp.ReleaseResponse(response)
	if c.through == ForwardAuth {
		request.Header.Set("X-Forwarded-Method", "GET")
		request.Header.Set("X-Forwarded-Uri", path)
		path = "/v1/forward-auth"
	}
	request.SetRequestURI("http://" + c.gateway.Addr + path)
	request.Header.Set("X-Forwarded-For", c.address(0))
	if err := c.gateway.Do(request, response); err != nil {
		return err
	}
	c.isRefused = response.StatusCode() == fasthttp.StatusTooManyRequests
	return want.check(&response.Header)
}

func (want headers) check(got *fasthttp.ResponseHeader) error {
	if got.StatusCode() != want.status {
		return fmt.Errorf("the status is %d, not %d", got.StatusCode(), want.status)
	}
	limit := string(got.Peek("X-RateLimit-Limit"))
	if limit != strconv.FormatInt(want.limit, 10) {
		return fmt.Errorf("the limit is %q, not %d", limit, want.limit)
	}
	remaining, err := strconv.ParseInt(string(got.Peek("X-RateLimit-Remaining")), 10, 64)
	if err != nil {
		return err
	}
	if units := want.limit - remaining; units < 1 || units > want.mostSpent {
		return fmt.Errorf("%d units are spent, not 1 to %d", units, want.mostSpent)
	}
	return nil
}
