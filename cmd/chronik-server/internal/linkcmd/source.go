package linkcmd

import (
	"context"
	"math"
	"slices"
	"strings"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

const registryFlag = "source-registry"

// clusterOptions returns --NAME for a cluster's addresses, and --NAME-config.
func clusterOptions(name, usage string) []command.Option {
	return []command.Option{
		command.Once(name, "HOST:PORT[,…]", usage),
		command.Once(name+"-config", "FILE", "Java or librdkafka client's properties for TLS and SASL there"),
	}
}

func settingOptions() []command.Option {
	registry := command.OutsideRegistryOptions(registryFlag, "")
	registry[0] = command.String(registryFlag, "URL", "also copy the schemas of this registry") // a link takes only one
	return slices.Concat(clusterOptions("source", "Kafka addresses of the cluster to copy from"),
		[]command.Option{topicsOption(), command.Once("exclude", "PATTERN", "leave out the topics whose whole name matches")},
		registry)
}

func rateOption() command.Option {
	return command.Int("rate-limit", "BYTES", "bytes per second that each node may fetch; 0 for no limit")
}

// remote is another cluster, and how to log in there.
type remote struct {
	cluster.LinkSource
	login credentials.Credentials
}

func namesCluster(r *command.Run, option string) bool {
	return r.CLI.IsSet(option) || r.CLI.IsSet(option+"-config")
}

// readCluster parses the options of clusterOptions. fallback supplies the addresses if the options give none.
func readCluster(r *command.Run, option string, fallback []string) (*remote, error) {
	for _, name := range []string{option, option + "-config"} {
		if r.CLI.IsSet(name) && r.CLI.String(name) == "" {
			return nil, term.Usage("--%s must not be empty", name)
		}
	}
	source, login, err := credentials.ForLink(r.CLI.String(option), r.CLI.String(option+"-config"))
	if err != nil {
		return nil, term.Usage("the settings for --%s: %v", option, err)
	}
	if len(source.Servers) == 0 {
		source.Servers = fallback
	}
	if len(source.Servers) == 0 {
		return nil, term.Usage("specify --%[1]s HOST:PORT, or a --%[1]s-config that has bootstrap.servers", option)
	}
	return &remote{source, login}, command.CheckAddresses("--"+option, "kafka:9092", source.Servers)
}

func (c *remote) dial(r *command.Run) (*admin.Client, func(), error) {
	client, disconnect, err := command.Dial(c.login, "chronik-link-command", c.Servers...)
	if err != nil {
		return nil, nil, err
	}
	r.WatchClient(client)
	if err := r.PreferQuorum(client, strings.Join(c.Servers, ",")); err != nil {
		disconnect()
		return nil, nil, err
	}
	return client, disconnect, nil
}

// warnOfExposure warns if the link's credentials are about to be sent without TLS, or rely on a token file that the nodes
// may not reread.
func (c *remote) warnOfExposure(r *command.Run) {
	if r.Credentials.TLS == nil && (c.SASL != nil || (c.TLS != nil && c.TLS.Key != "")) {
		r.Note("warning: the link's credentials are sent to %s without TLS", r.Seeds)
	}
	if c.SASL != nil && isPlainHTTP(c.SASL.TokenURL) {
		r.Note("warning: the link sends its client secret to the token URL without TLS")
	}
	if c.SASL != nil && c.SASL.User == "" {
		r.Note("warning: nodes reread the token only if their --link-token-files lists %s, from feature level 5 on; "+
			"otherwise run %s with a new --source-config before it expires",
			c.SASL.TokenFile, r.Remedy(remedy.UpdateLink.With(r.CLI.Args().First())))
	}
}

// readRegistry returns nil if no option names a registry.
func readRegistry(r *command.Run) (*cluster.LinkRegistry, error) {
	if !namesCluster(r, registryFlag) && !r.CLI.IsSet(registryFlag+"-ca") {
		return nil, nil
	}
	registry, err := credentials.ForLinkRegistry(r.CLI.String(registryFlag), r.CLI.String(registryFlag+"-config"),
		r.CLI.String(registryFlag+"-ca"))
	if err != nil {
		return nil, term.Usage("--%s: %v", registryFlag, err)
	}
	if registry.Password != "" && isPlainHTTP(registry.URL) {
		r.Note("warning: the link sends its credentials to the registry without TLS")
	}
	return registry, nil
}

func isPlainHTTP(url string) bool { return strings.HasPrefix(strings.ToLower(url), "http:") }

func readExclusion(r *command.Run) (string, error) {
	pattern := r.CLI.String("exclude")
	if _, err := cluster.TopicPattern(pattern); err != nil {
		return "", term.Usage("--exclude: %v", err)
	}
	if pattern == "" {
		return "", nil
	}
	// A node of an older release would ignore it, and mirror those topics.
	return pattern, r.Do(func(ctx context.Context) error {
		return r.Client.Cluster.RequireLevel(ctx, cluster.Level5, "--exclude")
	})
}

// readSettings reads what create, check and update have in common, except for the source.
func readSettings(r *command.Run) (req admincall.LinkCreateRequest, err error) {
	if req.Name, req.Topics, err = selection(r); err != nil {
		return req, err
	}
	if req.Exclude, err = readExclusion(r); err != nil {
		return req, err
	}
	if req.Registry, err = readRegistry(r); err != nil {
		return req, err
	}
	req.BytesPerSecond, err = r.Number("rate-limit", 0, math.MaxInt64)
	return req, err
}

// requestLink creates the link that the options describe, or only plans it.
func requestLink(r *command.Run, dryRun bool) (plan admincall.LinkPlan, source *remote, err error) {
	req, err := readSettings(r)
	if err != nil {
		return plan, nil, err
	}
	if source, err = readCluster(r, "source", nil); err != nil {
		return plan, nil, err
	}
	source.warnOfExposure(r)
	req.Source, req.DryRun = source.LinkSource, dryRun
	plan, err = call(r, admincall.LinkCreate, req)
	if err == nil && len(plan.Topics) == 0 {
		plan.Topics = []admincall.LinkPlanTopic{}
	}
	switch {
	case len(plan.Links) > 0:
		r.Note("this source already has a link: %s; its topics are left out here", strings.Join(plan.Links, ", "))
	case err == nil && len(plan.Topics) == 0:
		r.Note("warning: the source has no matching topic that the link's user may describe")
		if req.Topics != "" {
			r.Note(patternHelp)
		}
	}
	return plan, source, err
}
