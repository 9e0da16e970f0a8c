package admin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"weir/cluster"
	"weir/httpfront/server"
	"weir/internal/english"
	"weir/internal/roster"
	"weir/limiter"
	"weir/policy"
)

const (
	maxUsagePage = 10_000
	usageTimeout = time.Minute

	// A node keeps a list for its further pages, so that these neither skip nor repeat a customer whose count moves.
	keptLists = 4
	listKept  = 2 * time.Minute // after its last page was read
)

// usageLists has the lists that have further pages, the latest last.
type usageLists struct {
	reading chan struct{} // limits the lists that are being read, because each takes memory for all customers

	mu    sync.Mutex
	lists []*usageList
}

type usageList struct {
	*limiter.UsageList
	id         int64
	query      string
	incomplete []string
	read       time.Time
}

func (u *usageLists) take(id int64, query string, now time.Time) (found *usageList) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.lists = slices.DeleteFunc(u.lists, func(l *usageList) bool {
		if l.id == id && l.query == query {
			found = l
		}
		return l == found || now.Sub(l.read) > listKept
	})
	return found
}

func (u *usageLists) keep(l *usageList, now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	l.read, u.lists = now, append(u.lists[max(0, len(u.lists)+1-keptLists):], l)
}

// listUsage serves GET /v1/usage.
func (a *Admin) listUsage(r *server.Request) server.Answer {
	if p := r.CheckQuery("bucket", "account", "param", "above", "previous", "limit", "after"); p != nil {
		return p.Answer()
	}
	q, p := queryUsage(r)
	if p != nil {
		return p.Answer()
	}
	limit, p := queryLimit(r, maxUsagePage)
	if p != nil {
		return p.Answer()
	}
	var id int64
	var after limiter.UsagePosition
	var share uint64
	cursor := r.Query("after")
	if _, err := fmt.Sscanf(cursor, "%x-%x-%x", &id, &share, &after.Key); err != nil && cursor != "" {
		return badRequest("after", "give the field next of the previous page").Answer()
	}
	after.Share = math.Float64frombits(share)
	list := a.usage.take(id, fmt.Sprint(q), a.Now())
	if list == nil {
		var err error
		if list, err = a.readUsage(r.Context, q); err != nil {
			return refuseUsage(err)
		}
	}
	page := struct {
		Usage      []limiter.Usage `json:"usage"`
		Next       string          `json:"next,omitzero"`
		Total      int             `json:"total"`
		Incomplete []string        `json:"incomplete"`
	}{Total: list.Len(), Incomplete: list.incomplete}
	i := 0
	if cursor != "" {
		i = list.After(after)
	}
	for ; i < list.Len() && len(page.Usage) < limit; i++ {
		var row limiter.Usage
		row, after = list.At(i)
		page.Usage = append(page.Usage, row)
	}
	if i < list.Len() {
		page.Next = fmt.Sprintf("%x-%x-%x", list.id, math.Float64bits(after.Share), after.Key)
		a.usage.keep(list, a.Now())
	}
	return answer(page, json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
}

func queryUsage(r *server.Request) (q limiter.UsageQuery, _ *server.Problem) {
	subject, p := querySubject(r)
	if p != nil {
		return q, p
	}
	if q.Bucket = r.Query("bucket"); subject.Value != "" {
		q.Subjects = []limiter.Subject{subject}
	}
	var err error
	if text := r.Query("previous"); text != "" {
		if q.Previous, err = strconv.ParseBool(text); err != nil {
			return q, badRequest("previous", "write true or false")
		}
	}
	if text := r.Query("above"); text != "" {
		q.Above, err = strconv.ParseFloat(strings.TrimSpace(strings.TrimSuffix(text, "%")), 64)
		if err != nil || !(q.Above >= 0 && q.Above <= 1e6) {
			return q, badRequest("above", "write a percentage, such as 80")
		}
	}
	return q, nil
}

func queryLimit(r *server.Request, most int) (int, *server.Problem) {
	text := r.Query("limit")
	if text == "" {
		return min(defaultPage, most), nil
	}
	limit, _ := strconv.Atoi(text)
	if limit < 1 || limit > most {
		return 0, badRequest("limit", fmt.Sprintf("write a number from 1 to %d", most))
	}
	return limit, nil
}

func (a *Admin) readUsage(ctx context.Context, q limiter.UsageQuery) (*usageList, error) {
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	select {
	case a.usage.reading <- struct{}{}:
		defer func() { <-a.usage.reading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	counts, err := a.Limiter.Usage(ctx, q)
	if err != nil {
		return nil, err
	}
	list := &usageList{UsageList: counts, id: 1 + rand.Int64N(1<<32), query: fmt.Sprint(q), incomplete: a.losses(ctx)}
	if counts.Unread > 0 {
		list.incomplete = append(list.incomplete, fmt.Sprintf("%s could not be read, because a node did not answer; see weir status", english.Plural(int64(counts.Unread), "count")))
	}
	if len(q.Subjects) == 0 && a.Limiter.NamesAreFull() {
		list.incomplete = append(list.incomplete, namesAreFull)
	}
	return list, nil
}

// losses says why counts may be too low.
func (a *Admin) losses(ctx context.Context) (reasons []string) {
	var loss cluster.Loss
	var attendance []roster.Attendance
	all := a.Cluster.StatusOfAll(ctx)
	for _, s := range all {
		attendance = append(attendance, s.Attendance)
		loss = loss.Add(s.Loss)
	}
	if loss.Partitions > 0 {
		reasons = append(reasons, "the cluster "+loss.Describe())
	}
	if absent := roster.Absent(attendance); absent > 0 {
		reasons = append(reasons, "the cluster has restarted without "+english.Plural(int64(absent), "node")+
			" that may have later counts; start all nodes with their snapshots, or run weir dismiss")
	}
	return append(reasons, describeDamage(all)...)
}

func refuseUsage(err error) server.Answer {
	_, invalid := errors.AsType[*policy.FieldError](err)
	if _, older := errors.AsType[*cluster.OlderMemberError](err); invalid || older {
		return server.BadRequest(err).Answer()
	}
	return (&server.Problem{Status: http.StatusServiceUnavailable, Detail: "the node is busy with other lists of usage; try again"}).Answer()
}

// findCustomers serves GET /v1/customers.
func (a *Admin) findCustomers(r *server.Request) server.Answer {
	const most = 100
	if p := r.CheckQuery("search", "limit"); p != nil {
		return p.Answer()
	}
	limit, p := queryLimit(r, most)
	if p != nil {
		return p.Answer()
	}
	if len(r.Query("search")) > 256 {
		return badRequest("search", "more than 256 bytes").Answer()
	}
	type customer struct {
		Account string            `json:"account,omitzero"`
		Params  map[string]string `json:"params,omitzero"`
	}
	var found struct {
		Customers []customer `json:"customers"`
		Accounts  bool       `json:"accounts"` // a bucket has the account in its key
		Params    []string   `json:"params"`   // that buckets have in their keys
	}
	a.Cluster.FlushNotes(r.Context)
	for _, s := range a.Limiter.Customers(r.Query("search"), limit) {
		c := customer{Account: s.Value}
		if s.Param != "" {
			c = customer{Params: map[string]string{s.Param: s.Value}}
		}
		found.Customers = append(found.Customers, c)
	}
	rules := a.Limiter.Policy()
	for _, b := range rules.Buckets {
		found.Params = append(found.Params, b.Subjects()...)
	}
	slices.Sort(found.Params)
	found.Accounts = rules.Global != nil || slices.Contains(found.Params, "")
	found.Params = slices.DeleteFunc(slices.Compact(found.Params), func(param string) bool { return param == "" })
	return answer(found, jsontext.AllowInvalidUTF8(true))
}
