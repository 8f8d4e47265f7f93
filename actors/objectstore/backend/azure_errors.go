package backend

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"

	"chronik/actors/objectstore"
)

var errNotAzure = fmt.Errorf("%w Azure Blob Storage", errProtocol)

const checkAccount = "check the storage account's name and endpoint"

var azureRemedies = remedies{
	untrusted:   checkAccount + ", or put its CA in AZURE_CA_BUNDLE",
	wrongServer: checkAccount,
	unreachable: "check that this machine can reach the storage account",
}

// checkAzureResponse is the check of a strictTransport. A 404 needs none: it counts only with the service's error code.
func checkAzureResponse(request *http.Request, r *http.Response) error {
	switch {
	case r.StatusCode/100 != 2:
	case r.Header.Get("x-ms-request-id") == "":
		return fmt.Errorf("%w: it answered %d without x-ms-request-id", errNotAzure, r.StatusCode)
	case request.URL.Query().Get("comp") == "list":
		return expectElement(r, "EnumerationResults", errNotAzure)
	}
	return nil
}

// explain classifies an error of the SDK.
func (s *azureStore) explain(op objectstore.Operation, err error) failure {
	r, ok := errors.AsType[*azcore.ResponseError](err)
	if !ok {
		return azureRemedies.explain(err, s.account.endpoint.String(), &s.credentials.redactor)
	}
	// The error's own text has the whole body, in which the service repeats the request's signature.
	var body struct{ Message string }
	data, _ := runtime.Payload(r.RawResponse)
	_ = xml.Unmarshal(data, &body) // the response to HEAD has none
	message, _, _ := strings.Cut(body.Message, "\n")
	text := strings.TrimRight(r.ErrorCode+": "+message, ".: ")
	remedy, kind := s.explainResponse(op, r)
	cause := fmt.Sprintf("%s answered %d %s; %s", s.account.endpoint, r.StatusCode, s.credentials.printable(text), remedy)
	return failure{kind, cause, r.StatusCode}
}

func (s *azureStore) explainResponse(op objectstore.Operation, r *azcore.ResponseError) (remedy string, kind error) {
	switch bloberror.Code(r.ErrorCode) {
	case bloberror.BlobNotFound:
		if op != objectstore.OpPut && op != objectstore.OpList {
			return "", objectstore.ErrNotFound
		}
	case bloberror.ContainerNotFound, bloberror.ContainerBeingDeleted:
		return fmt.Sprintf("create the container %s, or correct its name", s.container), objectstore.ErrMisconfigured
	case bloberror.AuthenticationFailed, bloberror.InvalidAuthenticationInfo:
		return fmt.Sprintf("correct or renew the credentials from %s, and check this machine's clock", s.credentials.origin),
			objectstore.ErrDenied
	case bloberror.AuthorizationFailure, bloberror.AuthorizationSourceIPMismatch:
		return fmt.Sprintf("check the credentials from %s, and that the account's network rules admit this machine",
			s.credentials.origin), objectstore.ErrDenied
	case "KeyBasedAuthenticationNotPermitted":
		return "use a workload identity or managed identity, or allow shared key access for the account", objectstore.ErrDenied
	case bloberror.AccountIsDisabled:
		return "enable the storage account and its subscription", objectstore.ErrDenied
	case bloberror.BlobArchived, bloberror.BlobBeingRehydrated:
		return "rehydrate the blob, and keep the prefix out of the archive tier", objectstore.ErrArchived
	case bloberror.BlobImmutableDueToPolicy, "BlobImmutableDueToLegalHold", bloberror.SnapshotsPresent, bloberror.LeaseIDMissing:
		return "remove the blob's immutability policy, legal hold, snapshots or lease", objectstore.ErrMisconfigured
	case bloberror.MD5Mismatch, bloberror.InvalidBlockList: // the latter if the blob was deleted or replaced meanwhile
		return "try again", objectstore.ErrUnavailable
	}
	switch status := r.StatusCode; {
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return fmt.Sprintf("check that the credentials from %s may list, read, write and delete blobs in the container %s, "+
			"as the role Storage Blob Data Contributor may", s.credentials.origin, s.container), objectstore.ErrDenied
	case transient(status):
		return "check the storage account's load and health", objectstore.ErrUnavailable
	}
	return checkAccount, objectstore.ErrMisconfigured
}
