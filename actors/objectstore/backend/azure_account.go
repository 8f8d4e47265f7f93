package backend

import (
	"cmp"
	"errors"
	"net/url"
	"regexp"
	"strings"

	"chronik/protocol/config"
	"chronik/protocol/textfile"
)

const azureSuffix = "core.windows.net"

var hostName = regexp.MustCompile(`^[\w.:-]+$`)

// azureAccount is a storage account, as the environment describes it.
type azureAccount struct {
	name     string
	endpoint *url.URL // of the blob service; it has no secret
	key, sas string   // the key is preferred; both may be ""
	suffix   string   // of the cloud's host names
	origin   string   // the variable that has the key or the SAS token
}

// unquote removes what files leave around a variable's value: a byte order mark, a newline, and the quotes that Azure's
// command line prints and Docker's --env-file keeps.
func unquote(value string) string { return strings.Trim(value, textfile.Mark+"\"' \t\r\n") }

// azureAccountOf reads the account from the Azure CLI's environment variables. Its errors never quote their values.
func azureAccountOf(getenv func(string) string) (a azureAccount, _ error) {
	env := func(name string) string { return unquote(getenv(name)) }
	fields, err := parseConnectionString(env("AZURE_STORAGE_CONNECTION_STRING"))
	if err != nil {
		return a, err
	}
	switch {
	case fields["accountkey"] != "" || fields["sharedaccesssignature"] != "":
		a = azureAccount{key: fields["accountkey"], sas: fields["sharedaccesssignature"], origin: "AZURE_STORAGE_CONNECTION_STRING"}
	case env("AZURE_STORAGE_KEY") != "":
		a = azureAccount{key: env("AZURE_STORAGE_KEY"), origin: "AZURE_STORAGE_KEY"}
	default:
		a = azureAccount{sas: env("AZURE_STORAGE_SAS_TOKEN"), origin: "AZURE_STORAGE_SAS_TOKEN"}
	}
	a.sas = strings.TrimPrefix(a.sas, "?")
	name, endpoint := fields["accountname"], fields["blobendpoint"]
	if name == "" && endpoint == "" {
		name, endpoint = env("AZURE_STORAGE_ACCOUNT"), env("AZURE_STORAGE_SERVICE_ENDPOINT")
	}
	a.name = cmp.Or(name, accountAt(endpoint))
	if !config.AzureAccountName.MatchString(a.name) {
		return a, errors.New("missing or invalid name of the storage account; set AZURE_STORAGE_ACCOUNT, or AccountName in " +
			"AZURE_STORAGE_CONNECTION_STRING, to 3 to 24 lowercase letters and digits")
	}
	if other := strings.TrimSuffix(accountAt(endpoint), "-secondary"); strings.Contains(endpoint, ".blob.core.") && other != a.name {
		return a, errors.New("the endpoint belongs to another storage account; give AZURE_STORAGE_ACCOUNT and " +
			"AZURE_STORAGE_SERVICE_ENDPOINT, or AccountName and BlobEndpoint, the same one")
	}
	a.suffix = cmp.Or(fields["endpointsuffix"], azureSuffix)
	if endpoint == "" {
		endpoint = cmp.Or(fields["defaultendpointsprotocol"], "https") + "://" + a.name + ".blob." + a.suffix
	}
	a.endpoint, err = parseBlobEndpoint(endpoint, a.name)
	return a, err
}

// parseConnectionString returns the fields by their names in lower case. The SDK's parser is internal, and refuses a
// string without a secret, which here selects the endpoint for an identity.
func parseConnectionString(text string) (map[string]string, error) {
	fields := map[string]string{}
	for field := range strings.SplitSeq(text, ";") {
		name, value, ok := strings.Cut(strings.TrimSpace(field), "=")
		if !ok && name != "" {
			return nil, errors.New("invalid AZURE_STORAGE_CONNECTION_STRING; use NAME=VALUE pairs between semicolons")
		}
		fields[strings.ToLower(name)] = unquote(value)
	}
	if fields["usedevelopmentstorage"] != "" {
		return nil, errors.New("UseDevelopmentStorage is not supported; put the emulator's AccountName, AccountKey and " +
			"BlobEndpoint into AZURE_STORAGE_CONNECTION_STRING")
	}
	return fields, nil
}

// accountAt returns the account that an endpoint names in its host or, like an emulator's, in its path.
func accountAt(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil {
		return ""
	}
	if strings.Contains(u.Host, ".blob.") {
		name, _, _ := strings.Cut(u.Host, ".")
		return name
	}
	return strings.Trim(u.Path, "/")
}

func parseBlobEndpoint(text, account string) (*url.URL, error) {
	invalid := errors.New("invalid endpoint in AZURE_STORAGE_CONNECTION_STRING or AZURE_STORAGE_SERVICE_ENDPOINT; " +
		"use http(s)://HOST[:PORT][/ACCOUNT] without user, container or query")
	u, err := url.Parse(strings.TrimSuffix(text, "/"))
	if err != nil {
		return nil, invalid
	}
	web := (u.Scheme == "http" || u.Scheme == "https") && hostName.MatchString(u.Hostname())
	plain := *u == url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}
	if !web || !plain || (u.Path != "" && u.Path != "/"+account) {
		return nil, invalid
	}
	return u, nil
}

// dataLakeHost returns the host in the paths of tables. Nodes agree on it even if some use a private link or a proxy.
func (a azureAccount) dataLakeHost() string {
	host := strings.Replace(a.endpoint.Hostname(), ".privatelink.", ".", 1)
	if strings.HasPrefix(host, a.name+".") && strings.Contains(host, ".blob.") {
		return strings.Replace(host, ".blob.", ".dfs.", 1)
	}
	return a.name + ".dfs." + a.suffix
}
