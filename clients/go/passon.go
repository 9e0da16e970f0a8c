package weir

import (
	"context"
	"net/http"
	"reflect"
	"strings"
)

// passOn calls the handler with the permit in the request's context. That takes a copy of the request. So passOn repeats
// the handler's changes in the original: outer middleware reads them, and the server removes a multipart form's files.
func passOn(next http.Handler, w http.ResponseWriter, r *http.Request, p *Permit) {
	setPattern(next, r)
	ctx := context.WithValue(r.Context(), permitKey, p)
	inner := r.WithContext(ctx)
	before := *inner
	defer copyChanges(r, &before, inner)
	next.ServeHTTP(w, inner)
}

// setPattern sets the pattern that a ServeMux will set only in the copy. Outer middleware may read it when the status is written.
func setPattern(next http.Handler, r *http.Request) {
	if mux, ok := next.(*http.ServeMux); ok {
		next, r.Pattern = mux.Handler(r)
		setPattern(next, r)
	}
}

// copyChanges writes only the fields that have changed. Other goroutines may read the rest, and a framework may have
// given its handler the original.
func copyChanges(to, before, after *http.Request) {
	if after.Context() != before.Context() { // The handler has overwritten the whole request.
		*to = *after
		return
	}
	copyField(&to.Method, before.Method, after.Method)
	copyField(&to.URL, before.URL, after.URL)
	copyField(&to.Host, before.Host, after.Host)
	copyField(&to.RemoteAddr, before.RemoteAddr, after.RemoteAddr)
	copyField(&to.RequestURI, before.RequestURI, after.RequestURI)
	copyField(&to.ContentLength, before.ContentLength, after.ContentLength)
	copyField(&to.Pattern, before.Pattern, after.Pattern)
	copyField(&to.MultipartForm, before.MultipartForm, after.MultipartForm)
	copyMap(&to.Header, before.Header, after.Header)
	copyMap(&to.Form, before.Form, after.Form)
	copyMap(&to.PostForm, before.PostForm, after.PostForm)
	if after.Body == http.NoBody || reflect.ValueOf(after.Body).Comparable() {
		copyField(&to.Body, before.Body, after.Body)
	}
	forPathValues(after, func(name string) {
		if value := after.PathValue(name); value != before.PathValue(name) {
			to.SetPathValue(name, value)
		}
	})
}

func copyField[T comparable](to *T, before, after T) {
	if after != before {
		*to = after
	}
}

func copyMap[M ~map[string][]string](to *M, before, after M) {
	if reflect.ValueOf(after).Pointer() != reflect.ValueOf(before).Pointer() {
		*to = after
	}
}

// otherValues is the field with the values of SetPathValue. net/http has no method that lists them.
var otherValues, _ = reflect.TypeFor[http.Request]().FieldByName("otherValues")

// forPathValues calls f with the name of each path value.
func forPathValues(r *http.Request, f func(name string)) {
	for segment := range strings.SplitSeq(r.Pattern, "/") {
		if strings.HasPrefix(segment, "{") {
			f(strings.Trim(segment, "{.}"))
		}
	}
	if otherValues.Type == reflect.TypeFor[map[string]string]() {
		for _, name := range reflect.ValueOf(r).Elem().FieldByIndex(otherValues.Index).MapKeys() {
			f(name.String())
		}
	}
}
