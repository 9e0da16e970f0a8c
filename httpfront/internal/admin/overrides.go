package admin

import (
	"context"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/internal/fair"
	"weir/internal/records"
	"weir/internal/records/history"
	"weir/internal/records/override"
	"weir/limiter"
	"weir/limiter/customers"
	"weir/limiter/customers/preview"
	"weir/policy"
	"weir/policy/fastjson"
)

const (
	defaultPage  = 1000    // rows in a page
	maxPageBytes = 2 << 20 // a page of overrides ends early after so many bytes
)

// setOverrides serves POST /v1/overrides.
func (a *Admin) setOverrides(r *server.Request) server.Answer {
	if p := r.ValidateQuery("dry_run", "effect", "by"); p != nil {
		return p.Answer()
	}
	dryRun, p := queryBool(r, "dry_run")
	if p != nil {
		return p.Answer()
	}
	showsEffect, p := queryBool(r, "effect")
	if p != nil {
		return p.Answer()
	}
	origin, _ := r.Origin() // Only a reason can be invalid, and this endpoint's query has none.
	origin.Import = fastjson.IsArray(r.Body)
	if origin.Support && origin.Import {
		return notForSupport("send one override, not a list").Answer()
	}
	list, err := readOverrides(r.Body, a.Now())
	for i := 0; origin.Verified && i < len(list); i++ {
		list[i].By = origin.By
	}
	// An unnamed override that would remove a setting is refused. A preview shows that loss instead.
	isPreview := dryRun && showsEffect
	if err == nil && !origin.Import && !isPreview {
		err = a.Customers.ValidateUnnamed(&list[0])
	}
	ctx := history.WithOrigin(r.Context, origin)
	var foreseen *preview.Effect
	if err == nil && showsEffect {
		foreseen, err = a.effectOfSetting(ctx, list)
	}
	var set limiter.OverridesSet
	if err == nil && dryRun {
		set, err = a.Customers.CheckOverrides(ctx, list...)
	} else if err == nil {
		set, err = a.Customers.SetOverrides(ctx, origin.By, list...)
	}
	isList := fastjson.IsArray(r.Body)
	if err != nil {
		p := server.BadRequest(err)
		if wrong, ok := errors.AsType[*limiter.OverrideError](err); ok && isList {
			p.Field = strings.TrimSuffix(fmt.Sprintf("[%d].%s", wrong.Index, p.Field), ".")
		}
		return p.Answer()
	}
	result := adminapi.OverridesSet{
		Added: set.Added, Changed: set.Changed, Unchanged: set.Unchanged, Capacity: &set.Capacity,
		DryRun: dryRun, Written: adminapi.Written(set.Written), Effect: foreseen,
	}
	if !isList {
		result.Overrides = a.newDescriber(showsEffect).describe(a.Customers.Overrides(list[0].Subject))
	}
	return answer(result, json.Deterministic(true))
}

// readOverrides reads one override or a list.
func readOverrides(body []byte, now time.Time) ([]limiter.Override, error) {
	elements := []jsontext.Value{body}
	if fastjson.IsArray(body) {
		var list overrideList
		if err := fastjson.Decode(body, &list); list.tooLong {
			return nil, &server.Problem{Status: http.StatusRequestEntityTooLarge, Detail: fmt.Sprintf("more than %d overrides; send several lists", override.MaxList)}
		} else if err != nil {
			return nil, err
		}
		elements = list.elements
	}
	list := make([]limiter.Override, len(elements))
	var pacer fair.Pacer
	for i, element := range elements {
		pacer.Rest()
		j, err := fastjson.DecodeElement[override.JSON](element)
		if err == nil {
			list[i], err = customers.OverrideOf(&j, now)
		}
		if wrong, ok := errors.AsType[*policy.FieldError](err); ok {
			return nil, &limiter.OverrideError{Index: i, Err: wrong}
		} else if err != nil {
			return nil, err
		}
	}
	return list, nil
}

// overrideList decodes a JSON array, and stops with tooLong set once the array exceeds override.MaxList elements.
type overrideList struct {
	elements []jsontext.Value
	tooLong  bool
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (l *overrideList) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	_, err := dec.ReadToken()
	var pacer fair.Pacer
	for err == nil && dec.PeekKind() != ']' {
		pacer.Rest()
		if l.tooLong = len(l.elements) == override.MaxList; l.tooLong {
			return fastjson.ErrTooMany
		}
		var element jsontext.Value
		element, err = dec.ReadValue()
		l.elements = append(l.elements, element.Clone())
	}
	if err == nil {
		_, err = dec.ReadToken()
	}
	return err
}

// querySubject returns the customer in the query, as in account=1001 or param=org=acme. Without either parameter, the subject is
// zero.
func (a *Admin) querySubject(r *server.Request) (limiter.Subject, *server.Problem) {
	account, param := r.Query("account"), r.Query("param")
	name, value, _ := strings.Cut(param, "=")
	switch {
	case param == "":
		return limiter.Subject{Value: account}, nil
	case account != "":
		return limiter.Subject{}, badRequest("param", "give account or param, not both")
	case name == "" || value == "":
		return limiter.Subject{}, badRequest("param", "write a name and a value, as in org=acme")
	}
	subject := limiter.Subject{Param: name, Value: value}
	if err := a.Customers.ValidateSubject(subject); err != nil {
		return limiter.Subject{}, server.BadRequest(err)
	}
	return subject, nil
}

// listOverrides serves GET /v1/overrides. A page never splits the overrides of one subject.
//
// It shows the overrides that this node applies. Only the first page of the whole list briefly waits for other members: a write
// that has missed a member reports that in its own answer.
func (a *Admin) listOverrides(r *server.Request) server.Answer {
	if p := r.ValidateQuery("account", "param", "limit", "after"); p != nil {
		return p.Answer()
	}
	subject, p := a.querySubject(r)
	if p != nil {
		return p.Answer()
	}
	if subject.Value == "" && r.IsFromSupport() {
		return notForSupport("name an account or a param").Answer()
	}
	limit, after, p := queryPage(r)
	if p != nil {
		return p.Answer()
	}
	var page adminapi.OverridePage[jsontext.Value]
	if subject.Value == "" && r.Query("after") == "" {
		page.Warnings = a.gatherOverrides(r.Context)
	}
	size, describer := 0, a.newDescriber(true)
	add := func(list []limiter.Override) {
		for _, j := range describer.describe(list) {
			text, _ := json.Marshal(&j, json.Deterministic(true), jsontext.AllowInvalidUTF8(true)) // it cannot fail
			page.Overrides, size = append(page.Overrides, text), size+len(text)
		}
	}
	if subject.Value != "" {
		add(a.Customers.Overrides(subject))
		return answer(page)
	}
	var pacer fair.Pacer
	for s, list := range a.Customers.OverridesAfter(after) {
		pacer.Rest()
		if size > maxPageBytes || size > 0 && len(page.Overrides)+len(list) > limit {
			page.Next = base64.RawURLEncoding.EncodeToString([]byte(override.Key(after, "")))
			break
		}
		add(list)
		after = s
	}
	return answer(page)
}

// gatherOverrides briefly waits for changes that only other members have. It returns a warning if some members have not confirmed
// that this node has all of theirs.
func (a *Admin) gatherOverrides(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, a.Cluster.QueryTimeout())
	defer cancel()
	return records.DescribeUnconfirmed(a.Cluster.RecordSync().Gather(ctx).Unconfirmed)
}

// queryPage reads the query parameters limit and after.
func queryPage(r *server.Request) (limit int, after limiter.Subject, _ *server.Problem) {
	limit, p := queryLimit(r, override.MaxList)
	if p != nil {
		return 0, after, p
	}
	key, err := base64.RawURLEncoding.DecodeString(r.Query("after"))
	after, _, ok := override.ParseKey(string(key))
	if err != nil || len(key) > 0 && !ok {
		return 0, after, badRequest("after", "give the field next of the previous page")
	}
	return limit, after, nil
}

// removeOverride serves DELETE /v1/overrides. It also succeeds if there is no such override.
func (a *Admin) removeOverride(r *server.Request) server.Answer {
	if !a.Ready() {
		return server.NotReady().Answer()
	}
	if p := r.ValidateQuery("account", "param", "name", "effect", "by", "reason"); p != nil {
		return p.Answer()
	}
	subject, p := a.querySubject(r)
	switch {
	case p != nil:
		return p.Answer()
	case subject.Value == "" || len(r.Body) > 0:
		return badRequest("", "name the override in the query, as in ?param=org=acme&name=launch, and send no body").Answer()
	}
	origin, p := r.Origin()
	if p != nil {
		return p.Answer()
	}
	showsEffect, p := queryBool(r, "effect")
	if p != nil {
		return p.Answer()
	}
	var foreseen *preview.Effect
	if showsEffect {
		foreseen = a.effectOfRemoving(r.Context, subject, r.Query("name"))
	}
	was, w, err := a.Customers.RemoveOverride(history.WithOrigin(r.Context, origin), origin.By, subject, r.Query("name"))
	if err != nil {
		return server.BadRequest(err).Answer()
	}
	left := a.newDescriber(showsEffect).describe(a.Customers.Overrides(subject))
	removed := adminapi.OverrideRemoved{Was: was, Written: adminapi.Written(w), Overrides: left, Effect: foreseen}
	return answer(removed, json.Deterministic(true))
}
