package command

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/schemaclient"
)

var urlLogin = regexp.MustCompile(`//[^/]*@`)

// OutsideRegistryOptions returns --NAME for a registry's URL, and the options for its credentials.
func OutsideRegistryOptions(name, usage string) []Option {
	return []Option{
		String(name, "URL[,…]", usage),
		String(name+"-config", "FILE", "its client properties, such as basic.auth.user.info"),
		String(name+"-ca", "FILE", "the CAs to trust for it"),
	}
}

// RegistryOptions returns the options that Run.Registry reads.
func RegistryOptions() []Option {
	return OutsideRegistryOptions("registry", "use this schema registry instead of the cluster's")
}

func isRegistryOption(name string) bool { return strings.HasPrefix(name, "registry") }

// SubjectNames is the NameSource of subjects.
func SubjectNames(c *admin.Client, ctx context.Context) ([]string, error) {
	return c.Schemas.Registry().Subjects(ctx, "", false)
}

// NamesRegistry reports whether the command line itself, and not a profile, names an outside registry.
func (r *Run) NamesRegistry() bool { return slices.ContainsFunc(r.typed, isRegistryOption) }

// UsesOutsideRegistry reports whether Registry has returned an outside one.
func (r *Run) UsesOutsideRegistry() bool { return r.registryURL != "" }

// OutsideRegistry returns a client for the external registry given by OutsideRegistryOptions, and its URL without credentials.
func (r *Run) OutsideRegistry(name string) (*schemaclient.Client, string, error) {
	address, err := credentials.ForRegistry(r.CLI.String(name+"-config"), r.CLI.String(name+"-ca"))
	if err != nil {
		return nil, "", term.Usage("the credentials for --%s: %v", name, err)
	}
	// A file on the command line overrides a profile's URL, so that its credentials go where they belong.
	if address.URL == "" || r.Typed(name) || !r.Typed(name+"-config") {
		address.URL = cmp.Or(r.CLI.String(name), address.URL)
	}
	if address.URL == "" {
		return nil, "", term.Usage("specify --%[1]s URL, or a --%[1]s-config that has schema.registry.url", name)
	}
	client, err := admin.OutsideRegistry(admin.RegistryAddress(address))
	if err != nil {
		return nil, "", term.Usage("--%s: %v", name, err)
	}
	return client.WithTimeout(r.Timeout), urlLogin.ReplaceAllString(address.URL, "//"), nil
}

// Registry returns the cluster's registry or that of RegistryOptions, which Confirm then names. --timeout bounds
// each request. An outside registry never gets the cluster's credentials.
func (r *Run) Registry() (client *schemaclient.Client, err error) {
	if slices.ContainsFunc(RegistryOptions(), func(o Option) bool { return r.CLI.IsSet(o.name()) }) {
		client, r.registryURL, err = r.OutsideRegistry("registry")
		return client, err
	}
	return r.Client.Schemas.Registry().WithTimeout(r.Timeout), r.CheckSeeds()
}
