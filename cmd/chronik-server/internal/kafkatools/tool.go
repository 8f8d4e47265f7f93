package kafkatools

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/version"
)

// Tool is one of Kafka's tools.
type Tool struct {
	name    string
	options []option
	action  func(*run) error
	// failure is the prefix with which errors are printed to standard output. If it is empty, they go to standard error.
	failure string
	// command is the supported subcommands, separated by |, and their arguments. others is Chronik's command for the rest.
	command, others string
}

var tools = []*Tool{
	{name: "kafka-topics", options: topicsOptions, action: topics, failure: "Error while executing topic command : "},
	{name: "kafka-console-producer", options: producerOptions, action: produce},
	{name: "kafka-console-consumer", options: consumerOptions, action: consume},
	{name: "kafka-consumer-groups", options: groupsOptions, action: groups, failure: groupsFailure},
	{name: "kafka-broker-api-versions", options: []option{serverOption, configOption}, action: apiVersions},
	{name: "kafka-configs", options: configsOptions, action: configs},
	{name: "kafka-acls", options: aclsOptions, action: acls, failure: "Error while executing ACL command: "},
	{name: "kafka-get-offsets", options: offsetsOptions, action: getOffsets},
	{name: "kafka-cluster", options: clusterOptions, action: cluster, command: "cluster-id|list-endpoints", others: "cluster remove-node"},
	{name: "kafka-metadata-quorum", options: quorumOptions, action: describeQuorum, command: "describe", others: "cluster voter"},
	{name: "cub", options: readyOptions, action: kafkaReady, command: "kafka-ready BROKERS SECONDS", others: "cluster health"},
	{name: "ub", options: readyOptions, action: kafkaReady, command: "kafka-ready BROKERS SECONDS", others: "cluster health"},
}

// Find returns the tool that a program's path names, or nil.
func Find(program string) *Tool {
	for _, t := range tools {
		if t.name == strings.TrimSuffix(filepath.Base(program), ".sh") {
			return t
		}
	}
	return nil
}

const (
	defaultTimeout  = time.Minute // that of Kafka's clients
	retryInterval   = 200 * time.Millisecond
	exitInterrupted = 130
)

// run is one run of a tool.
type run struct {
	*arguments
	ctx    context.Context
	in     io.Reader
	out    *bufio.Writer
	errOut io.Writer

	client  properties // from --command-config and --command-property
	timeout time.Duration
	kafka   *kgo.Client // set by connect
	admin   *admin.Client
}

// Run runs the tool until it is done or ctx ends, and returns its exit code.
func (t *Tool) Run(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer) int {
	r := &run{ctx: ctx, in: in, out: bufio.NewWriter(out), errOut: errOut}
	err := cmp.Or(r.execute(t, args), r.out.Flush())
	if r.kafka != nil {
		if r.admin.LostChange(err, time.Time{}) { // also without err: like Kafka's tools, these print some refusals and succeed
			r.warnf("%s: warning: %v\n", t.name, admin.ErrLostChange)
		}
		err = r.admin.ExplainAddresses(err)
		r.kafka.Close()
	}
	_, usage := errors.AsType[*term.UsageError](err)
	switch {
	case err == nil:
		return 0
	case ctx.Err() != nil && errors.Is(err, context.Canceled):
		return exitInterrupted
	case usage || t.failure == "":
		r.warnf("%s: %s\n", t.name, term.PrintableLines(err.Error()))
	default:
		_, _ = fmt.Fprintln(out, t.failure+term.PrintableLines(err.Error()))
	}
	return term.ExitRefused
}

func (r *run) execute(t *Tool, args []string) error {
	options := append(slices.Clip(t.options), option{"help", none, "print this text"}, option{"version", none, "print the version"})
	r.arguments = parse(options, args)
	command := strings.Fields(t.command)
	switch {
	case len(command) > 0 && len(r.positionals) > 0 && !slices.Contains(strings.Split(command[0], "|"), r.positionals[0]):
		return term.Usage("this tool has only %s; see also `chronik-server %s --help`",
			strings.ReplaceAll(command[0], "|", " and "), t.others)
	case r.invalid != nil:
		return r.invalid
	case r.has("help"):
		r.printf("%s, as provided by Chronik. Options that are not listed are refused.\n\n%s",
			strings.TrimSpace(t.name+" "+t.command), help(options))
		return nil
	case r.has("version"):
		r.printf("%s\n", version.Text())
		return nil
	case len(r.positionals) < len(command):
		return term.Usage("use %s %s", t.name, t.command)
	case len(r.positionals) > len(command):
		r.warnf("%s: ignoring arguments that belong to no option\n", t.name)
	}
	r.client = r.properties("command-config", "command-property")
	for _, key := range []string{"transactional.id", "partitioner.class", "interceptor.classes"} {
		if r.client[key] != "" {
			r.reject("client property %s is not supported; remove it", key)
		}
	}
	r.timeout = r.millis("default.api.timeout.ms", r.client["default.api.timeout.ms"], defaultTimeout)
	return t.action(r)
}

// printf writes to standard output. Flush reports a failure.
func (r *run) printf(format string, args ...any) { _, _ = fmt.Fprintf(r.out, format, args...) }

func (r *run) warnf(format string, args ...any) {
	_ = r.out.Flush()
	_, _ = fmt.Fprintf(r.errOut, format, args...)
}

// connect creates the client and waits up to wait for a broker, as init containers expect. If the options had a usage
// error, it returns that instead.
func (r *run) connect(clientID string, wait time.Duration, opts ...kgo.Opt) error {
	servers := r.addresses("bootstrap-server", r.client["bootstrap.servers"])
	if r.invalid != nil {
		return r.invalid
	}
	login, err := credentials.FromProperties(r.client)
	if err != nil {
		return term.Usage("client properties: %v", err)
	}
	opts = append(opts, kgo.SeedBrokers(servers...), kgo.ClientID(cmp.Or(r.client["client.id"], clientID)),
		kgo.MetadataMinAge(retryInterval), kgo.RetryTimeout(r.timeout))
	if r.admin, r.kafka, err = admin.Open(append(login.KafkaOptions(admin.NodeTimeout), opts...)...); err != nil {
		return term.Usage("%v", err)
	}
	if err := r.awaitBroker(servers, wait); err != nil {
		return cmp.Or(r.ctx.Err(), fmt.Errorf("cannot connect to %s: %w; check the address, and the security "+
			"settings in --command-config", strings.Join(servers, ","), err))
	}
	err = r.step(func(ctx context.Context) error { return r.admin.Cluster.PreferQuorum(ctx, admin.IgnorePeers) })
	if err != nil {
		r.warnf("warning: %v\n", err)
	}
	return nil
}

// awaitBroker waits until one of servers answers, and drops those that do not, so that no later step waits for them.
func (r *run) awaitBroker(servers []string, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(r.ctx, max(wait, admin.NodeTimeout))
	defer cancel()
	deadline := time.Now().Add(wait)
	return admin.Retry(ctx, retryInterval, func() (bool, error) {
		_, errs := r.admin.SeedClusters(ctx)
		good := slices.DeleteFunc(slices.Clone(servers), func(s string) bool { return errs[slices.Index(servers, s)] != nil })
		if len(good) > 0 {
			return false, r.admin.UseSeeds(good...)
		}
		err := errors.Join(errs...)
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
		code, refused := errors.AsType[*kerr.Error](err)
		return !untrusted && (!refused || code.Retriable) && time.Until(deadline) > retryInterval, err
	})
}

// step runs one exchange with the cluster within the timeout.
func (r *run) step(do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(r.ctx, r.timeout)
	defer cancel()
	return do(ctx)
}

// connectAndRun connects, and runs one step.
func (r *run) connectAndRun(do func(context.Context) error) error {
	if err := r.connect(adminClientID, r.timeout); err != nil {
		return err
	}
	return r.step(do)
}

// each runs a step for each item, up to the first error.
func each[T any](r *run, items []T, do func(context.Context, T) error) error {
	for _, item := range items {
		if err := r.step(func(ctx context.Context) error { return do(ctx, item) }); err != nil {
			return err
		}
	}
	return nil
}
