package api

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// kmsg's responses mirror their requests: the same lists under the same names, whose elements repeat the keys
// and add an error. So one function builds the refusal for every API.

// listSources maps the name of a list in a response to the possible names of the corresponding list in the request.
var listSources = map[string][]string{
	"Topics": {"Topics"}, "Partitions": {"Partitions"}, "Groups": {"Groups", "GroupIDs"}, "Resources": {"Resources"},
	"Markers": {"Markers"}, "Coordinators": {"CoordinatorKeys"}, "TransactionStates": {"TransactionalIDs"},
	"Results": {"Creations", "Filters"}, "Entries": {"Entries"}, "Entity": {"Entity"},
}

// keyFields identify an element of a list.
var keyFields = []string{"Topic", "TopicID", "Partition", "ProducerID", "Group", "GroupID", "Key", "TransactionalID",
	"ResourceType", "ResourceName", "Type", "Name"}

// failure is an error in a response.
type failure struct {
	code kerror.Code
	text *string
}

// withMessage returns an error with its standard message, and bare one without a message. Apache Kafka sends one or the
// other, depending on the API.
func withMessage(code kerror.Code) failure { return failure{code, nullable(code.Text())} }
func bare(code kerror.Code) failure        { return failure{code: code} }

// put sets the error fields that a struct has.
func (f failure) put(v reflect.Value) {
	if code := v.FieldByName("ErrorCode"); code.IsValid() {
		code.SetInt(int64(f.code))
	}
	if text := v.FieldByName("ErrorMessage"); text.IsValid() {
		text.Set(reflect.ValueOf(f.text))
	}
}

// mirror fills the lists of a response, or of one of its elements, from the request's.
func (f failure) mirror(to, from reflect.Value) {
	for i := range to.NumField() {
		list := to.Field(i)
		if list.Kind() != reflect.Slice {
			continue
		}
		source := reflect.ValueOf([]string(nil))
		for _, name := range listSources[to.Type().Field(i).Name] {
			if from.Kind() == reflect.Struct && from.FieldByName(name).IsValid() {
				source = from.FieldByName(name)
			}
		}
		list.Set(reflect.MakeSlice(list.Type(), source.Len(), source.Len()))
		for k := range source.Len() {
			f.element(list.Index(k), source.Index(k))
		}
	}
}

// element fills one element of a response list: the keys from the request's element, the error, and any nested lists.
func (f failure) element(to, from reflect.Value) {
	to.Addr().Interface().(interface{ Default() }).Default()
	for _, name := range keyFields {
		key, value := to.FieldByName(name), from
		if !key.IsValid() {
			continue
		}
		if from.Kind() == reflect.Struct { // otherwise the element is nothing but its key
			value = from.FieldByName(name)
		}
		if value.IsValid() && value.Type() == key.Type() {
			key.Set(value)
		}
	}
	f.put(to)
	f.mirror(to, from)
}

// each returns the response in which every part of a request has the error.
func (f failure) each(req kmsg.Request) kmsg.Response {
	resp := req.ResponseKind()
	f.mirror(reflect.ValueOf(resp).Elem(), reflect.ValueOf(req).Elem())
	return resp
}

// whole returns a response with only the top-level error set.
func (f failure) whole(req kmsg.Request) kmsg.Response {
	resp := req.ResponseKind()
	f.put(reflect.ValueOf(resp).Elem())
	return resp
}

// everywhere returns a response with the error set both at the top level and in every part.
func (f failure) everywhere(req kmsg.Request) kmsg.Response {
	resp := f.each(req)
	f.put(reflect.ValueOf(resp).Elem())
	return resp
}

// deny answers the call and returns false, for use as a guard's result.
func (c *Call) deny(resp kmsg.Response) bool {
	c.Reply(resp)
	return false
}

// strip removes the items that are not allowed from a list of the call's request, so that the handler never sees
// them, and adds them to the response with an error. It reports whether the handler has anything left to do.
func strip[T any](c *Call, items *[]T, f failure, allowed func(*T) bool) bool {
	var denied []T
	kept := slices.DeleteFunc(*items, func(item T) bool {
		if allowed(&item) {
			return false
		}
		denied = append(denied, item)
		return true
	})
	if len(denied) == 0 {
		return true
	}
	*items = denied
	refused := f.each(c.Request)
	*items = kept
	if len(kept) == 0 {
		return c.deny(refused)
	}
	amend(c, func(resp kmsg.Response) {
		to, from := reflect.ValueOf(resp).Elem(), reflect.ValueOf(refused).Elem()
		if code := to.FieldByName("ErrorCode"); code.IsValid() && code.Int() != 0 {
			return // the request has failed as a whole
		}
		for i := range to.NumField() {
			if list := to.Field(i); list.Kind() == reflect.Slice && from.Field(i).Len() > 0 {
				list.Set(reflect.AppendSlice(list, from.Field(i)))
			}
		}
	})
	return true
}
