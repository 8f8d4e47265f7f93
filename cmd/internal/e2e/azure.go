package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/backend"
	"chronik/actors/objectstore/storetest"
)

// The account and container of an Azurite.
const AzureAccount, AzureKey, AzureContainer = "testaccount", "dGVzdC1hY2NvdW50LWtleQ==", "chronik"

const otherAccount = "otheraccount"

// Azurite is Microsoft's emulator of Azure Blob Storage on loopback, with one container in each of two accounts. It stops
// at the end of the test.
type Azurite struct {
	Account, Endpoint string
	// Other is the second account. It has the same key and container name.
	Other *Azurite
	// Client accesses the container independently of the broker's code.
	Client *container.Client
}

// StartAzurite starts testdata/azurite.
func StartAzurite(t testing.TB) *Azurite {
	t.Helper()
	Needs(t, "node")
	program := filepath.Join(Root(), "testdata", "azurite", "node_modules", ".bin", "azurite-blob")
	if _, err := os.Stat(program); err != nil {
		Unavailable(t, "Azurite is not installed: cd testdata/azurite && npm ci --ignore-scripts")
	}
	dir, port := t.TempDir(), fmt.Sprint(FreePorts(t, 1)[0])
	const accounts = AzureAccount + ":" + AzureKey + ";" + otherAccount + ":" + AzureKey
	// Skip the version check: the tests' own clients request a newer API than this Azurite, the last to run on Node.js 20, supports.
	Start(t, "azurite", dir, []string{"HOME=" + dir, "AZURITE_ACCOUNTS=" + accounts}, "node", program,
		"--blobHost", "127.0.0.1", "--blobPort", port, "--inMemoryPersistence", "--disableTelemetry", "--silent",
		"--skipApiVersionCheck").WaitLine(t, "successfully listens", time.Minute)
	a := createContainer(t, port, AzureAccount)
	a.Other = createContainer(t, port, otherAccount)
	return a
}

func createContainer(t testing.TB, port, account string) *Azurite {
	t.Helper()
	a := &Azurite{Account: account, Endpoint: "http://127.0.0.1:" + port + "/" + account}
	transport := &http.Client{Transport: &http.Transport{DialContext: storetest.DialLoopback, DisableKeepAlives: true}}
	var err error
	a.Client, err = container.NewClientFromConnectionString(a.ConnectionString(), AzureContainer,
		&container.ClientOptions{ClientOptions: azcore.ClientOptions{Transport: transport}})
	if err == nil {
		_, err = a.Client.Create(t.Context(), nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// ConnectionString has the endpoint and the account's key.
func (a *Azurite) ConnectionString() string {
	return fmt.Sprintf("DefaultEndpointsProtocol=http;AccountName=%s;AccountKey=%s;BlobEndpoint=%s;", a.Account, AzureKey, a.Endpoint)
}

// URL returns a value for --object-store.
func (a *Azurite) URL(prefix string) string { return "az://" + AzureContainer + "/" + prefix }

// Env returns the variables with which a node reaches the emulator.
func (a *Azurite) Env() []string {
	return []string{"AZURE_STORAGE_CONNECTION_STRING=" + a.ConnectionString()}
}

// Proxy starts a proxy in front of the emulator, and returns the account behind it.
func (a *Azurite) Proxy(t testing.TB) (*Azurite, *S3Proxy) {
	t.Helper()
	path := "/" + a.Account
	proxy := (&S3{Endpoint: strings.TrimSuffix(a.Endpoint, path)}).Proxy(t)
	return &Azurite{Account: a.Account, Endpoint: proxy.Endpoint + path}, proxy
}

// CopyToOther copies a prefix to the second account.
func (a *Azurite) CopyToOther(t testing.TB, prefix string) {
	t.Helper()
	const key = "AZURE_STORAGE_KEY=" + AzureKey
	ctx := t.Context()
	from := a.Open(t, a.URL(prefix), key)
	to := a.Other.Open(t, a.URL(prefix), key)
	err := objectstore.Walk(ctx, from, "", func(o objectstore.Object) error {
		data, err := from.Get(ctx, o.Key, o.Size)
		if err != nil {
			return err
		}
		return to.Put(ctx, o.Key, o.Size, bytes.NewReader(data))
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Open returns the store at a URL, as a node with the given credentials sees it.
func (a *Azurite) Open(t testing.TB, url, credentials string) objectstore.Store {
	t.Helper()
	env := storetest.Getenv("AZURE_STORAGE_SERVICE_ENDPOINT="+a.Endpoint, credentials)
	store, err := backend.Options{Getenv: env, Dial: storetest.DialLoopback}.Open(url)
	if err != nil {
		t.Fatal(err)
	}
	return store
}
