package extension

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol"
	"chronik/protocol/kerror"
	"chronik/protocol/provision"
)

// The carriers of released calls. Add none, and add no call to them.
var (
	BackupRead  = &Carrier{kmsg.ListPartitionReassignments, 0x43424b, false, openBackup, writeBackup, readCoded}
	BackupAlter = &Carrier{kmsg.AlterPartitionAssignments, 0x43424b, false, openBackup, writeBackup, readCoded}
	Provision   = &Carrier{kmsg.AlterUserSCRAMCredentials, 0x43534543, false, openProvision, writeProvision,
		readInBand("the node refuses the request: it enforces ACLs already, or runs an older release")}
	ACLControl = &Carrier{kmsg.CreateACLs, 0x43484c, false, openControl, writeControl,
		readInBand(`this needs ALTER on CLUSTER "kafka-cluster", and authorizer.class.name on the node`)}
	Inspect  = &Carrier{kmsg.DescribeLogDirs, 0x6373, false, openFixed("inspect"), writeInspect, readCoded}
	Health   = &Carrier{kmsg.DescribeLogDirs, 0x43484b, true, openFixed("health"), writeCoded, readCoded}
	GroupWhy = &Carrier{kmsg.ConsumerGroupDescribe, 0x43484b, true, openFixed("group-why"), writeGroups, readGroups}
	Release  = &Carrier{kmsg.ApiVersions, 0x43484b, true, openFixed("release"), writeText, readText}
)

// IsChronik reports whether the response of the carrier Release is Chronik's. The first release does not name itself. It has
// streams groups but no SaslHandshake, which every Kafka lists since 0.10.
func IsChronik(resp *kmsg.ApiVersionsResponse) bool {
	lists := func(key kmsg.Key) bool {
		return slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == int16(key) })
	}
	_, named := protocol.Tag(&resp.UnknownTags, Release.Tag)
	return named || (lists(kmsg.StreamsGroupHeartbeat) && !lists(kmsg.SASLHandshake))
}

// prepare fills in the Kafka fields of a carrier. A null list of topics would ask for all of them.
func prepare(req kmsg.Request, body []byte) error {
	switch r := req.(type) {
	case *kmsg.ListPartitionReassignmentsRequest:
		r.Topics = []kmsg.ListPartitionReassignmentsRequestTopic{}
	case *kmsg.DescribeLogDirsRequest:
		r.Topics = []kmsg.DescribeLogDirsRequestTopic{}
	case *kmsg.ApiVersionsRequest:
		r.ClientSoftwareName, r.ClientSoftwareVersion = "chronik-cluster", "1"
	case *kmsg.ConsumerGroupDescribeRequest:
		return json.Unmarshal(body, &r.Groups)
	}
	return nil
}

// hasChanges reports whether a request changes ACLs or SCRAM credentials. It is then served as an ordinary Kafka
// request, whatever its tags.
func hasChanges(req kmsg.Request) bool {
	switch r := req.(type) {
	case *kmsg.CreateACLsRequest:
		return len(r.Creations) > 0
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		return len(r.Deletions)+len(r.Upsertions) > 0
	}
	return false
}

// responseTo returns an empty response with room for an error.
func responseTo(req kmsg.Request) kmsg.Response {
	describe, ok := req.(*kmsg.ConsumerGroupDescribeRequest)
	if !ok {
		return req.ResponseKind()
	}
	resp := req.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
	for _, id := range describe.Groups {
		g := kmsg.NewConsumerGroupDescribeResponseGroup()
		g.Group = id
		resp.Groups = append(resp.Groups, g)
	}
	return resp
}

// openFixed returns the open function of a carrier that has a single call.
func openFixed(name string) func([]byte) (string, []byte, *Error) {
	return func(value []byte) (string, []byte, *Error) { return name, value, nil }
}

// peek decodes the field of a body that identifies its call.
func peek[T any](body []byte) (head T, _ *Error) {
	if len(body) > MaxRequest {
		return head, tooLarge(len(body), MaxRequest)
	}
	if err := json.Unmarshal(body, &head); err != nil {
		return head, malformed(err)
	}
	return head, nil
}

func openBackup(body []byte) (string, []byte, *Error) {
	head, err := peek[struct{ Op string }](body)
	return "backup-" + head.Op, body, err
}

func openProvision(body []byte) (string, []byte, *Error) {
	head, err := peek[struct{ Step string }](body)
	return "secure-" + head.Step, body, err
}

func openControl(body []byte) (string, []byte, *Error) {
	head, err := peek[struct{ ObserveMs *int64 }](body)
	if head.ObserveMs != nil {
		return "acl-observe", body, err
	}
	return "acl-findings", body, err
}

// writeBackup is like writeCoded, but sets the tagged field on error too.
func writeBackup(tag uint32, resp kmsg.Response, body []byte, err *Error) {
	writeCoded(tag, resp, body, err)
	tagsOf(reflect.ValueOf(resp)).Set(tag, body)
}

// writeInspect is like writeCoded, but leaves the response empty for UnsupportedVersion, which means that the console is off.
func writeInspect(tag uint32, resp kmsg.Response, body []byte, err *Error) {
	if err == nil || err.Code != kerror.UnsupportedVersion {
		writeCoded(tag, resp, body, err)
	}
}

// The responses of Provision and ACLControl have no error code. The body has the message, and a denial has no body.

func writeProvision(tag uint32, resp kmsg.Response, body []byte, err *Error) {
	if err != nil && body == nil {
		body, _ = json.Marshal(provision.Status{Error: cmp.Or(err.Message, err.Code.String()),
			Retriable: err.Code == kerror.NotController || err.Code == kerror.RequestTimedOut})
	}
	writeInBand(tag, resp, body, err)
}

func writeControl(tag uint32, resp kmsg.Response, body []byte, err *Error) {
	if err != nil {
		body, _ = json.Marshal(map[string]string{"error": cmp.Or(err.Message, err.Code.String())})
	}
	writeInBand(tag, resp, body, err)
}

func writeInBand(tag uint32, resp kmsg.Response, body []byte, err *Error) {
	if err == nil || (err.Code != kerror.ClusterAuthorizationFailed && err.Code != kerror.SecurityDisabled) {
		tagsOf(reflect.ValueOf(resp)).Set(tag, body)
	}
}

func readInBand(denial string) func(uint32, kmsg.Response) ([]byte, *Error) {
	return func(tag uint32, resp kmsg.Response) ([]byte, *Error) {
		var head struct {
			Error     string
			Retriable bool
		}
		switch body, ok := protocol.Tag(tagsOf(reflect.ValueOf(resp)), tag); {
		case !ok:
			return nil, &Error{Code: kerror.ClusterAuthorizationFailed, Message: denial, inferred: true}
		case json.Unmarshal(body, &head) != nil || head.Error == "":
			return body, nil // Call.Response reports a body that does not decode
		case head.Retriable:
			return nil, &Error{Code: kerror.RequestTimedOut, Message: head.Error, inferred: true}
		}
		return nil, &Error{Code: kerror.InvalidRequest, Message: head.Error, inferred: true}
	}
}

// writeText and readText are for a string that travels without JSON's quotes.
func writeText(tag uint32, resp kmsg.Response, body []byte, err *Error) {
	var text string
	if err == nil && json.Unmarshal(body, &text) != nil {
		panic("BUG: the response is not a string")
	}
	writeCoded(tag, resp, []byte(text), err)
}

func readText(tag uint32, resp kmsg.Response) ([]byte, *Error) {
	text, err := readCoded(tag, resp)
	if _, ok := protocol.Tag(tagsOf(reflect.ValueOf(resp)), tag); ok {
		text, _ = json.Marshal(string(text))
	}
	return text, err
}

// writeGroups writes only errors: each group's coordinator sets the field of its own group.
func writeGroups(_ uint32, resp kmsg.Response, _ []byte, err *Error) {
	groups := resp.(*kmsg.ConsumerGroupDescribeResponse).Groups
	for i := 0; err != nil && i < len(groups); i++ {
		groups[i].ErrorCode = int16(err.Code)
	}
}

// readGroups returns the groups' fields as a list or, if no group has one, the first error.
func readGroups(tag uint32, resp kmsg.Response) (_ []byte, err *Error) {
	var found [][]byte
	for _, g := range resp.(*kmsg.ConsumerGroupDescribeResponse).Groups {
		if body, ok := protocol.Tag(&g.UnknownTags, tag); ok {
			found = append(found, body)
		}
		err = cmp.Or(err, ErrorFor(kerror.Code(g.ErrorCode), *cmp.Or(g.ErrorMessage, new(""))))
	}
	if len(found) == 0 {
		return nil, err
	}
	return fmt.Appendf(nil, "[%s]", bytes.Join(found, []byte(","))), nil
}
