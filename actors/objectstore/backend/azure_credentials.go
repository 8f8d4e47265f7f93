package backend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/cloud"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/tidwall/gjson"

	"chronik/actors/objectstore"
	"chronik/protocol/textfile"
)

// sasWarning is how long before its expiry a SAS token is reported.
const sasWarning = 7 * 24 * time.Hour

// azureCredentials is the one source of credentials that the environment selects. It never falls back to another, nor
// to anonymous requests.
type azureCredentials struct {
	redactor
	origin    string
	sasExpiry time.Time // zero if there is none

	identity     azcore.TokenCredential
	clientSecret string
	tokenExpiry  atomic.Pointer[time.Time]
	stale        atomic.Pointer[credentialsError] // why the last request for a token failed
}

// connect returns the client of a container. The transport is for the token service.
func (c *azureCredentials) connect(a azureAccount, name string, o Options, transport *http.Transport,
	options *container.ClientOptions) (*container.Client, error) {
	address := a.endpoint.String() + "/" + name
	c.origin = a.origin
	switch {
	case a.key != "":
		c.remember(a.key)
		key, err := container.NewSharedKeyCredential(a.name, a.key)
		if err != nil {
			return nil, fmt.Errorf("invalid account key in %s; copy it whole, in base64", a.origin)
		}
		return container.NewClientWithSharedKeyCredential(address, key, options)
	case a.sas != "":
		query, err := url.ParseQuery(a.sas)
		firstName, _, _ := strings.Cut(a.sas, "=") // in a whole URL, it includes the address
		if err != nil || strings.ContainsAny(firstName, "/?") || query.Get("sig") == "" || !query.Has("sv") {
			return nil, fmt.Errorf("invalid SAS token in %s; use only the query of its URL, with sv= and sig=", a.origin)
		}
		signature := strings.ReplaceAll(query.Get("sig"), " ", "+") // a token that was decoded has plain plus signs
		query.Set("sig", signature)
		c.remember(signature)
		c.sasExpiry = parseSASTime(query.Get("se"))
		return container.NewClientWithNoCredential(address+"?"+query.Encode(), options)
	}
	if err := c.useIdentity(o, transport); err != nil {
		return nil, err
	}
	if a.endpoint.Scheme != "https" {
		return nil, fmt.Errorf("tokens from %s are not sent in plain text; use an https endpoint", c.origin)
	}
	return container.NewClient(address, c, options)
}

func parseSASTime(text string) time.Time {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return t
		}
	}
	return time.Time{}
}

func (c *azureCredentials) useIdentity(o Options, transport *http.Transport) (err error) {
	env := func(name string) string { return unquote(o.Getenv(name)) }
	tenant, client := env("AZURE_TENANT_ID"), env("AZURE_CLIENT_ID")
	file, secret := env("AZURE_FEDERATED_TOKEN_FILE"), env("AZURE_CLIENT_SECRET")
	options := azureOptions(transport)
	options.Cloud.ActiveDirectoryAuthorityHost = cmp.Or(env("AZURE_AUTHORITY_HOST"), cloud.AzurePublic.ActiveDirectoryAuthorityHost)
	// The SDK reads these variables itself, and would ask the metadata service for the region.
	detectsRegion := env("AZURE_REGIONAL_AUTHORITY_NAME") == "TryAutoDetect" || env("MSAL_FORCE_REGION") == "TryAutoDetect"
	// Instance discovery would contact a host that the operator has not named.
	switch {
	case detectsRegion && !o.InstanceRole:
		return errors.New("TryAutoDetect needs the metadata service; name the region in AZURE_REGIONAL_AUTHORITY_NAME or MSAL_FORCE_REGION")
	case (file != "" || secret != "") && (tenant == "" || client == ""):
		return errors.New("AZURE_FEDERATED_TOKEN_FILE and AZURE_CLIENT_SECRET need an identity; set AZURE_TENANT_ID and AZURE_CLIENT_ID")
	case file != "":
		c.origin = "AZURE_FEDERATED_TOKEN_FILE and AZURE_CLIENT_ID"
		c.identity, err = azidentity.NewClientAssertionCredential(tenant, client, func(context.Context) (string, error) {
			text, err := os.ReadFile(file)
			assertion := strings.TrimSpace(string(textfile.Decode(text)))
			c.remember(assertion)
			return assertion, err
		}, &azidentity.ClientAssertionCredentialOptions{ClientOptions: options, DisableInstanceDiscovery: true})
	case secret != "":
		c.origin = "AZURE_CLIENT_SECRET and AZURE_CLIENT_ID"
		c.clientSecret = secret
		c.identity, err = azidentity.NewClientSecretCredential(tenant, client, secret,
			&azidentity.ClientSecretCredentialOptions{ClientOptions: options, DisableInstanceDiscovery: true})
	case o.InstanceRole:
		// This is the only type of the SDK in use that contacts a metadata address.
		direct := transport.Clone()
		direct.Proxy = nil
		managed := &azidentity.ManagedIdentityCredentialOptions{ClientOptions: azureOptions(direct)}
		if client != "" {
			managed.ID = azidentity.ClientID(client)
		}
		c.origin = "the managed identity"
		c.identity, err = azidentity.NewManagedIdentityCredential(managed)
	default:
		return errors.New("no credentials for Azure; set AZURE_STORAGE_CONNECTION_STRING, AZURE_STORAGE_KEY or " +
			"AZURE_STORAGE_SAS_TOKEN, or see `chronik-server help object-store` for identities")
	}
	if err != nil {
		return fmt.Errorf("cannot use %s: %s; check AZURE_TENANT_ID and AZURE_AUTHORITY_HOST", c.origin, c.printable(err.Error()))
	}
	return nil
}

// GetToken implements azcore.TokenCredential. The SDK calls it shortly before a token expires, and keeps using that
// token if the call fails.
func (c *azureCredentials) GetToken(ctx context.Context, options policy.TokenRequestOptions) (azcore.AccessToken, error) {
	ctx, cancel := context.WithTimeout(ctx, credentialsTimeout)
	defer cancel()
	c.remember(c.clientSecret) // again, so that tokens do not evict it from the redactor
	token, err := c.identity.GetToken(ctx, options)
	if err != nil {
		refusal := c.explain(err)
		if !errors.Is(ctx.Err(), context.Canceled) { // a caller that gives up says nothing about the token service
			c.stale.Store(refusal)
		}
		return token, refusal
	}
	c.remember(token.Token)
	c.tokenExpiry.Store(&token.ExpiresOn)
	c.stale.Store(nil)
	return token, nil
}

// explain classifies an error of the token service as an outage or a refusal.
func (c *azureCredentials) explain(err error) *credentialsError {
	cause := "no token from " + c.origin + ": "
	failed, _ := errors.AsType[*azidentity.AuthenticationFailedError](err)
	if failed == nil || failed.RawResponse == nil {
		text, _, _ := strings.Cut(err.Error(), " To troubleshoot")
		return &credentialsError{objectstore.ErrUnavailable, cause + text,
			"check that the identity is set up, and that this machine can reach the token service"}
	}
	data, _ := runtime.Payload(failed.RawResponse) // without it, the status says enough
	description := gjson.GetBytes(data, "error_description").Str
	cause += strings.TrimSpace(fmt.Sprintf("the token service answered %d %s", failed.RawResponse.StatusCode, description))
	if status := failed.RawResponse.StatusCode; transient(status) || status == http.StatusGone { // the latter during updates of a host
		return &credentialsError{objectstore.ErrUnavailable, cause, "check the token service's load and health"}
	}
	return &credentialsError{objectstore.ErrDenied, cause, "check that the identity exists, and that it is assigned to this node or trusts it"}
}

// renewalError reports a SAS token that expires soon, or a failed token renewal. It returns nil once the credentials have
// expired, since requests then fail with their own error.
func (c *azureCredentials) renewalError() error {
	if left := time.Until(c.sasExpiry); left > 0 && left < sasWarning {
		return fmt.Errorf("the SAS token expires at %s; put a new one into %s, and restart the node",
			c.sasExpiry.UTC().Format(time.RFC3339), c.origin)
	}
	refusal, expiry := c.stale.Load(), c.tokenExpiry.Load()
	if refusal == nil || expiry == nil || time.Until(*expiry) <= 0 {
		return nil
	}
	return fmt.Errorf("the token expires at %s, and there is %s; %s", expiry.UTC().Format(time.RFC3339),
		c.printable(refusal.cause), refusal.remedy)
}
