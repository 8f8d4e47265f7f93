package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

const aclUsage = `chronik-server acl COMMAND [OPTIONS]

Manages ACLs through the Kafka API of any node. The nodes need authorizer.class.name, or cluster secure.

  add              add an ACL for each operation and resource, or those of --file
  list             list the ACLs that match the options
  delete           delete the ACLs that match the options
  why PRINCIPAL    show recent denials, what decided them, and the commands that would allow them
  learn PRINCIPAL  let the principal do anything but change ACLs, users or the cluster for a while, then print
                   the least ACLs that allow what it did; 'User:*' observes everyone

Options of add, list and delete
  --principal User:NAME       whom the ACL is for; 'User:*' is everyone
  --operation OP[,…]          read, write, create, delete, alter, describe, describe-configs, alter-configs,
                              cluster-action, idempotent-write, create-tokens, describe-tokens or all
  --topic NAME, --group NAME, --transactional-id NAME, --delegation-token ID, --user User:NAME, --cluster
                              the resources; '*' is all of a type
  --prefixed                  the names are prefixes
  --host IP                   only from this address (default for add: any)
  --deny, --allow             the permission (default for add: allow)
  --file FILE                 add: ACLs as list and learn print them with -o json; /dev/stdin for a pipe
  --match                     list, delete: also wildcard and prefixed ACLs that cover the names
  --all                       delete: every ACL
  --dry-run                   delete: only list what would be deleted

Options of learn
  --duration TIME             how long to observe; Ctrl-C ends it earlier (default: 5m, at most 24h)
  --prefix PREFIX[,…]         give names that begin like this one prefixed ACL

Options
  --bootstrap-server HOST:PORT[,…]  Kafka addresses of one or more running nodes (default: localhost:9092)
  -o, --output table|json           output format (default: table)

Exit codes: 1 if the operation was rejected or failed, 2 for a usage error.
`

// resourceOptions has the option that names a resource of each type, except for the cluster.
var resourceOptions = []struct {
	name     string
	resource acl.ResourceType
}{
	{"topic", acl.Topic}, {"group", acl.Group}, {"transactional-id", acl.TransactionalID},
	{"delegation-token", acl.DelegationToken}, {"user", acl.User},
}

// accessCommand is one command of acl or quota.
type accessCommand struct {
	name, summary, args string
	action              func(*operator, *cli.Context) error
	texts, switches     []string
}

// accessCommands returns a command with its subcommands. One whose args end in "…" takes one or more.
func accessCommands(name, summary, help string, commands ...accessCommand) *cli.Command {
	var subcommands []*cli.Command
	for _, x := range commands {
		flags := []cli.Flag{bootstrapFlag(),
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: "table", Usage: "table or json"}}
		for _, option := range x.texts {
			flags = append(flags, &cli.GenericFlag{Name: option, Value: &onceValue{}})
		}
		for _, option := range x.switches {
			flags = append(flags, &cli.BoolFlag{Name: option})
		}
		subcommands = append(subcommands, &cli.Command{
			Name: x.name, Usage: x.summary, ArgsUsage: x.args, Flags: flags,
			OnUsageError: term.WrongUsage, HideHelpCommand: true,
			Action: func(c *cli.Context) error {
				if format := c.String("output"); format != "table" && format != "json" {
					return term.Usage("--output: invalid value %q; use table or json", format)
				}
				want, have := len(strings.Fields(x.args)), c.Args().Len()
				if have < want || have > want && !strings.HasSuffix(x.args, "…") {
					return term.Usage("usage: chronik-server %s %s [OPTIONS]", name, strings.TrimSpace(x.name+" "+x.args))
				}
				// operate would take an interruption for that of a reassignment.
				var result error
				err := operate(c, func(o *operator, c *cli.Context) error {
					result = x.action(o, c)
					return nil
				})
				return errors.Join(err, result)
			},
		})
	}
	return commandGroup(name, summary, help, subcommands...)
}

// onceValue is the value of an option that must not be repeated: dropping one of two names without a word would
// leave a Deny out.
type onceValue struct {
	text string
	set  bool
}

func (v *onceValue) String() string { return v.text }

func (v *onceValue) Set(text string) error {
	if v.set {
		return errors.New("the option may be given only once")
	}
	v.text, v.set = text, true
	return nil
}

func aclCommand() *cli.Command {
	texts := []string{"principal", "operation", "host"}
	for _, r := range resourceOptions {
		texts = append(texts, r.name)
	}
	switches := func(more ...string) []string { return append(more, "cluster", "prefixed", "deny", "allow") }
	return accessCommands("acl", "manage ACLs", aclUsage,
		accessCommand{"add", "add ACLs", "", (*operator).addACLs, append([]string{"file"}, texts...), switches()},
		accessCommand{"list", "list ACLs", "", (*operator).listACLs, texts, switches("match")},
		accessCommand{"delete", "delete ACLs", "", (*operator).deleteACLs, texts, switches("match", "all", "dry-run")},
		accessCommand{"why", "show recent denials", "PRINCIPAL", (*operator).aclWhy, nil, nil},
		accessCommand{"learn", "find the ACLs that a client needs", "PRINCIPAL", (*operator).aclLearn,
			[]string{"duration", "prefix"}, nil})
}

// aclFilters returns one filter for each resource and operation of the options.
func aclFilters(c *cli.Context) ([]acl.Filter, error) {
	optional := func(name string) *string {
		if text := c.String(name); c.IsSet(name) {
			return &text
		}
		return nil
	}
	base := acl.Filter{Resource: acl.AnyResource, Pattern: acl.AnyPattern, Principal: optional("principal"),
		Host: optional("host"), Operation: acl.AnyOperation, Permission: acl.AnyPermission}
	switch {
	case c.Bool("deny") && c.Bool("allow"), c.Bool("match") && c.Bool("prefixed"):
		return nil, term.Usage("--deny excludes --allow, and --match excludes --prefixed")
	case c.Bool("deny"):
		base.Permission = acl.Deny
	case c.Bool("allow"):
		base.Permission = acl.Allow
	}
	if base.Principal != nil {
		if err := acl.ValidatePrincipal(*base.Principal); err != nil {
			return nil, term.Usage("--principal: %v", err)
		}
	}
	named := acl.Literal
	if c.Bool("prefixed") {
		base.Pattern, named = acl.Prefixed, acl.Prefixed
	} else if c.Bool("match") {
		named = acl.Match
	}
	var resources []acl.Filter
	add := func(t acl.ResourceType, p acl.PatternType, name string) {
		f := base
		f.Resource, f.Pattern, f.Name = t, p, &name
		resources = append(resources, f)
	}
	for _, r := range resourceOptions {
		if c.IsSet(r.name) {
			add(r.resource, named, c.String(r.name))
		}
	}
	if c.Bool("cluster") {
		add(acl.Cluster, acl.Literal, acl.ClusterName)
	}
	if len(resources) == 0 {
		resources = []acl.Filter{base}
	}
	if !c.IsSet("operation") {
		return resources, nil
	}
	var out []acl.Filter
	for word := range strings.SplitSeq(c.String("operation"), ",") {
		for _, f := range resources {
			if err := f.Operation.UnmarshalText([]byte(strings.TrimSpace(word))); err != nil {
				return nil, term.Usage("--operation: %v", err)
			}
			out = append(out, f)
		}
	}
	return out, nil
}

// narrows reports whether the options select anything less than all ACLs.
func narrows(filters []acl.Filter) bool {
	return filters[0] != acl.Filter{Resource: acl.AnyResource, Pattern: acl.AnyPattern, Operation: acl.AnyOperation,
		Permission: acl.AnyPermission}
}

// aclsToAdd refuses what the cluster would store but never apply, since such an ACL is a slip.
func aclsToAdd(c *cli.Context) (acls []acl.ACL, err error) {
	filters, err := aclFilters(c)
	switch {
	case err != nil:
		return nil, err
	case c.IsSet("file") && narrows(filters):
		return nil, term.Usage("--file excludes the options that describe an ACL")
	case c.IsSet("file"):
		return readACLs(c.String("file"))
	case filters[0].Principal == nil || filters[0].Name == nil || filters[0].Operation == acl.AnyOperation:
		return nil, term.Usage("add needs --principal, --operation and a resource, for example:\n" +
			"  chronik-server acl add --principal User:alice --operation read --topic orders --group billing")
	}
	for _, f := range filters {
		a := acl.ACL{Resource: f.Resource, Pattern: f.Pattern, Name: *f.Name, Principal: *f.Principal,
			Host: acl.Wildcard, Operation: f.Operation, Permission: acl.Allow}
		if c.Bool("deny") {
			a.Permission = acl.Deny
		}
		if f.Host != nil && *f.Host != acl.Wildcard {
			if _, err := netip.ParseAddr(*f.Host); err != nil {
				return nil, term.Usage("--host: %q is not an IP address; names and ranges never match a client", *f.Host)
			}
			a.Host = *f.Host
		}
		if a.Name != acl.Wildcard && strings.HasSuffix(a.Name, "*") && a.Resource == acl.Topic {
			return nil, term.Usage("--topic: * is a wildcard only on its own; use --prefixed for names that begin alike")
		}
		if err := a.Validate(); err != nil {
			return nil, term.Usage("%v", err)
		}
		// Delete on the cluster allows deleting every topic.
		if a.Operation == acl.All || slices.Contains(a.Resource.Operations(), a.Operation) ||
			a.Resource == acl.Cluster && a.Operation == acl.Delete {
			acls = append(acls, a)
		}
	}
	for _, f := range filters {
		if !slices.ContainsFunc(acls, func(a acl.ACL) bool { return a.Operation == f.Operation }) ||
			!slices.ContainsFunc(acls, func(a acl.ACL) bool { return a.Resource == f.Resource }) {
			return nil, term.Usage("%v does not apply to a %v; its operations are %v", f.Operation, f.Resource,
				f.Resource.Operations())
		}
	}
	return acls, nil
}

func readACLs(name string) (acls []acl.ACL, err error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("--file: %w", err)
	}
	defer func() { _ = f.Close() }()
	d := json.NewDecoder(io.LimitReader(f, 256<<20))
	d.DisallowUnknownFields()
	if err := d.Decode(&acls); err != nil {
		return nil, fmt.Errorf("--file %s: %w; it must be what acl list -o json prints", name, err)
	}
	for i, a := range acls {
		if err := a.Validate(); err != nil {
			return nil, fmt.Errorf("--file %s: ACL %d: %w", name, i+1, err)
		}
	}
	return acls, nil
}

// aclRefusal is refusalOf with the cure for the usual errors.
func aclRefusal(code int16, text *string, needs string) error {
	switch code {
	case kerr.SecurityDisabled.Code:
		return errors.New("ACLs are off; run `chronik-server cluster secure`, or start every node with " +
			"authorizer.class.name=" + config.StandardAuthorizer)
	case kerr.ClusterAuthorizationFailed.Code:
		return errors.New("not authorized; log in as a super user, or as one with " + needs + " on the cluster")
	}
	return refusalOf(code, text)
}

// request sends a request to any node, and returns its response.
func request[R kmsg.Response](o *operator, req kmsg.Request) (resp R, err error) {
	if !o.met {
		if err := o.meet(); err != nil {
			return resp, err
		}
		o.met = true
	}
	ctx, cancel := o.call()
	defer cancel()
	r, err := o.cl.Request(ctx, req)
	if err != nil {
		return resp, err
	}
	return r.(R), nil
}

func (o *operator) addACLs(c *cli.Context) error {
	acls, err := aclsToAdd(c)
	if err != nil {
		return err
	}
	// Denies go first, so that no Allow is in force without them if a later request fails.
	slices.SortStableFunc(acls, func(a, b acl.ACL) int { return int(a.Permission - b.Permission) })
	for chunk := range slices.Chunk(acls, 1000) {
		req := kmsg.NewPtrCreateACLsRequest()
		for _, a := range chunk {
			req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: kmsg.ACLResourceType(a.Resource), ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern),
				ResourceName: a.Name, Principal: a.Principal, Host: a.Host, Operation: kmsg.ACLOperation(a.Operation),
				PermissionType: kmsg.ACLPermissionType(a.Permission)})
		}
		resp, err := request[*kmsg.CreateACLsResponse](o, req)
		if err != nil {
			return fmt.Errorf("cannot add ACLs: %w", err)
		}
		for i, r := range resp.Results[:min(len(resp.Results), len(chunk))] {
			if err := aclRefusal(r.ErrorCode, r.ErrorMessage, "Alter"); err != nil {
				return fmt.Errorf("cannot add %v: %w", chunk[i], err)
			}
		}
	}
	return o.printACLs(c, acls)
}

func (o *operator) listACLs(c *cli.Context) error {
	filters, err := aclFilters(c)
	if err != nil {
		return err
	}
	acls, err := o.matchingACLs(filters)
	if err != nil {
		return err
	}
	return o.printACLs(c, acls)
}

func (o *operator) matchingACLs(filters []acl.Filter) ([]acl.ACL, error) {
	var acls []acl.ACL
	for _, f := range filters {
		resp, err := request[*kmsg.DescribeACLsResponse](o, &kmsg.DescribeACLsRequest{
			ResourceType: kmsg.ACLResourceType(f.Resource), ResourcePatternType: kmsg.ACLResourcePatternType(f.Pattern),
			ResourceName: f.Name, Principal: f.Principal, Host: f.Host, Operation: kmsg.ACLOperation(f.Operation),
			PermissionType: kmsg.ACLPermissionType(f.Permission)})
		if err == nil {
			err = aclRefusal(resp.ErrorCode, resp.ErrorMessage, "Describe")
		}
		if err != nil {
			return nil, fmt.Errorf("cannot list ACLs: %w", err)
		}
		for _, r := range resp.Resources {
			for _, x := range r.ACLs {
				acls = append(acls, acl.ACL{Resource: acl.ResourceType(r.ResourceType), Name: r.ResourceName,
					Pattern: acl.PatternType(r.ResourcePatternType), Principal: x.Principal, Host: x.Host,
					Operation: acl.Operation(x.Operation), Permission: acl.Permission(x.PermissionType)})
			}
		}
	}
	return (*acl.Set)(nil).With(acls...).All(), nil
}

func (o *operator) deleteACLs(c *cli.Context) error {
	filters, err := aclFilters(c)
	switch {
	case err != nil:
		return err
	case narrows(filters) == c.Bool("all"):
		return term.Usage("delete needs either options that select ACLs, or --all")
	case c.Bool("dry-run"):
		return o.listACLs(c)
	}
	change := "delete the matching ACLs"
	if found, err := o.matchingACLs(filters); err == nil { // else the deletion reports the cause
		change = "delete " + term.Plural(len(found), "ACL")
	}
	if err := o.confirmOnTerminal(c, change); err != nil {
		return err
	}
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, f := range filters {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: kmsg.ACLResourceType(f.Resource), ResourcePatternType: kmsg.ACLResourcePatternType(f.Pattern),
			ResourceName: f.Name, Principal: f.Principal, Host: f.Host, Operation: kmsg.ACLOperation(f.Operation),
			PermissionType: kmsg.ACLPermissionType(f.Permission)})
	}
	resp, err := request[*kmsg.DeleteACLsResponse](o, req)
	if err != nil {
		return fmt.Errorf("cannot delete ACLs: %w", err)
	}
	var acls []acl.ACL
	for _, r := range resp.Results {
		if err := aclRefusal(r.ErrorCode, r.ErrorMessage, "Alter"); err != nil {
			return fmt.Errorf("cannot delete ACLs: %w", err)
		}
		for _, x := range r.MatchingACLs {
			acls = append(acls, acl.ACL{Resource: acl.ResourceType(x.ResourceType), Name: x.ResourceName,
				Pattern: acl.PatternType(x.ResourcePatternType), Principal: x.Principal, Host: x.Host,
				Operation: acl.Operation(x.Operation), Permission: acl.Permission(x.PermissionType)})
		}
	}
	if len(acls) == 0 {
		return errors.New("no ACL matches, so none was deleted; see chronik-server acl list")
	}
	return o.printACLs(c, acls)
}

func (o *operator) printACLs(c *cli.Context, acls []acl.ACL) error {
	acls = append([]acl.ACL{}, (*acl.Set)(nil).With(acls...).All()...)
	if c.String("output") == "json" {
		return term.WritePrintableJSON(o.out, acls)
	}
	rows := [][]string{{"PRINCIPAL", "HOST", "PERMISSION", "OPERATION", "RESOURCE", "PATTERN", "NAME"}}
	for _, a := range acls {
		rows = append(rows, []string{a.Principal, a.Host, a.Permission.String(), a.Operation.String(),
			a.Resource.String(), a.Pattern.String(), a.Name})
	}
	return printRows(o.out, rows)
}
