package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

// ErrInterrupted reports Ctrl-C. It replaces the error of an interrupted action, unless that wraps it.
var ErrInterrupted = errors.New("interrupted")

// Run is one run of a client command.
type Run struct {
	Ctx         context.Context // ends with Ctrl-C
	CLI         *cli.Context    // options and arguments
	Client      *admin.Client
	Credentials credentials.Credentials
	Seeds       string // the addresses to connect to, with commas
	Timeout     time.Duration

	Format   string
	Out      io.Writer // only for output that is streamed or raw; see Show
	Progress *term.StatusLine

	command      *Command
	seedsFrom    string    // the flag or file that gave Seeds
	arguments    []string  // the flags that lead another command to this cluster
	seedsChecked bool      // CheckSeeds was successful
	clusterID    string    // set by CheckSeeds
	checkedAt    time.Time // when CheckSeeds, which changes nothing, ended
	writeErr     error     // the first error of Print

	typed       []string // the flags on the command line
	registryURL string   // set by Registry, for an outside one

	watched []*admin.Client // see WatchClient
}

// Dial returns a client, which connects with its first request, and the function that closes it.
func Dial(login credentials.Credentials, clientID string, addrs ...string) (*admin.Client, func(), error) {
	client, cl, err := admin.Open(append(login.KafkaOptions(admin.NodeTimeout), kgo.SeedBrokers(addrs...),
		kgo.ClientID(clientID), kgo.MetadataMinAge(100*time.Millisecond), kgo.RetryTimeout(admin.RequestTimeout),
		kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond }))...)
	if err != nil {
		return nil, nil, err
	}
	return client, cl.Close, nil
}

// newOutput returns a Run that can only print.
func (c *Command) newOutput(line *cli.Context) (*Run, error) {
	r := &Run{CLI: line, Format: line.String("output"), Out: line.App.Writer,
		Progress: term.NewStatusLine(line.App.ErrWriter), command: c}
	if !slices.Contains(formats, r.Format) {
		return nil, term.Usage("invalid --output %q; use table, json or yaml", r.Format)
	}
	return r, nil
}

// newRun reads the options that all client commands have.
func (c *Command) newRun(line *cli.Context) (*Run, error) {
	r, err := c.newOutput(line)
	if err != nil {
		return nil, err
	}
	r.Timeout = line.Duration("timeout")
	if r.Timeout <= 0 {
		return nil, term.Usage("--timeout must be positive, for example 30s")
	}
	if err := r.resolveConnection(); err != nil {
		return nil, term.Usage("%v", err)
	}
	return r, nil
}

func (c *Command) run(line *cli.Context, action func(*Run) error) error {
	r, err := c.newRun(line)
	if err != nil {
		return err
	}
	if !c.HTTP { // before signals are caught, so that Ctrl-C ends it
		r.Credentials = r.Credentials.WithAcceptedPassword(r.Addresses(), r.TimeoutOr(admin.NodeTimeout))
	}
	ctx, stop := signal.NotifyContext(line.Context, syscall.SIGTERM, os.Interrupt)
	defer stop()
	r.Ctx = ctx
	if !c.HTTP {
		client, disconnect, err := Dial(r.Credentials, ClientID, r.Addresses()...)
		if err != nil {
			return term.Usage("%s: %v", r.seedsFrom, err)
		}
		defer disconnect()
		r.Client = client
		r.WatchClient(client)
	}
	err = r.explain(action(r))
	if !c.HTTP {
		err = adviseUpgrade(err, func() (bool, error) { return Query(r, r.Client.Cluster.RunsChronik) })
	}
	r.Progress.Clear()
	_, closed := errors.AsType[*kgo.ErrFirstReadEOF](err)
	switch interrupted := err != nil && ctx.Err() != nil && !errors.Is(err, ErrInterrupted); {
	case interrupted:
		return c.interruption(err)
	case errors.Is(err, admin.ErrLostChange):
		return fmt.Errorf("%w; check the result before you repeat the command; check the cluster with %s", err, r.Suggest("cluster doctor"))
	case r.seedsChecked && errors.Is(err, context.DeadlineExceeded) && r.CLI.Bool("dry-run"):
		return fmt.Errorf("%w; check the cluster with %s", err, r.Suggest("cluster doctor"))
	case r.seedsChecked && errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w; any change may still take effect; check the cluster with %s", err, r.Suggest("cluster doctor"))
	case r.seedsChecked && closed: // franz-go suspects the credentials, which have worked
		return fmt.Errorf("%w; the node has probably stopped, and any change may have taken effect; check the cluster with %s",
			err, r.Suggest("cluster doctor"))
	}
	return cmp.Or(err, r.writeErr)
}

// interruption returns the error that replaces err after Ctrl-C.
func (c *Command) interruption(err error) error {
	result := ErrInterrupted
	if errors.Is(err, admin.ErrLostChange) {
		result = fmt.Errorf("%w; %w", result, admin.ErrLostChange)
	}
	if c.AfterInterrupt != "" {
		result = fmt.Errorf("%w; %s", result, c.AfterInterrupt)
	}
	return result
}

// Addresses returns Seeds as a list.
func (r *Run) Addresses() (addrs []string) {
	if r.command.HTTP {
		return []string{r.Seeds}
	}
	for a := range strings.SplitSeq(r.Seeds, ",") {
		addrs = append(addrs, strings.TrimSpace(a))
	}
	return addrs
}

// CheckSeeds probes all bootstrap servers once, so that a mistyped address fails fast; the client itself would retry for
// longer. Servers that report no nodes are dropped: a node that was removed from the cluster still responds, but with
// stale metadata. So are servers that are cut off from the quorum, unless all are; see Command.IfCutOff.
func (r *Run) CheckSeeds() error {
	if r.seedsChecked || r.command.HTTP {
		return nil
	}
	timeout := r.TimeoutOr(admin.NodeTimeout)
	if r.command.WaitsFor != "" { // a short --timeout then means "start, but do not wait"
		timeout = min(max(timeout, admin.NodeTimeout), defaultTimeout)
	}
	ctx, cancel := context.WithTimeout(r.Ctx, timeout)
	defer cancel()
	ids, errs := r.Client.SeedClusters(ctx)
	var good []string
	for i, a := range r.Addresses() {
		if errs[i] != nil {
			continue
		}
		if len(good) > 0 && ids[i] != r.clusterID {
			return fmt.Errorf("%s: %s and %s belong to different clusters (%s, %s); name the nodes of one",
				r.seedsFrom, good[0], a, r.clusterID, ids[i])
		}
		good, r.clusterID = append(good, a), ids[i]
	}
	if len(good) == 0 && errors.Is(errs[0], kerr.SaslAuthenticationFailed) {
		return fmt.Errorf("cannot log in at %s (SASL_AUTHENTICATION_FAILED); %s", r.Seeds, r.Credentials.Remedy(errs[0]))
	}
	if len(good) == 0 {
		if cause := credentials.NotServing(ctx, r.Addresses()[0], errs[0]); cause != "" { // the client's error blames TLS
			return fmt.Errorf("%s: cannot reach a cluster at %s: %s", r.seedsFrom, r.Seeds, cause)
		}
		advice := "use the Kafka address of a running node"
		capped := r.command.WaitsFor != "" && timeout == defaultTimeout
		if errors.Is(errs[0], context.DeadlineExceeded) && !capped {
			advice += fmt.Sprintf(", or wait longer than %v with --timeout", timeout)
		}
		return fmt.Errorf("%s: cannot reach a cluster at %s (%w); %s", r.seedsFrom, r.Seeds, errs[0],
			cmp.Or(r.Credentials.Remedy(errs[0]), advice))
	}
	err := r.Client.UseSeeds(good...)
	if err != nil {
		return err
	}
	err = r.PreferQuorum(r.Client, r.Seeds)
	r.checkedAt = time.Now()
	r.seedsChecked = err == nil // a caller that ignores the error must get it again
	return err
}

// TimeoutOr returns --timeout if it was given, for a wait that has a default of its own.
func (r *Run) TimeoutOr(fallback time.Duration) time.Duration {
	if r.CLI.IsSet("timeout") {
		return r.Timeout
	}
	return fallback
}

// Do runs one exchange with the cluster within --timeout, unless that bounds something else (Command.WaitsFor). The
// first one also checks the bootstrap servers, so usage errors are reported without a cluster.
func (r *Run) Do(step func(context.Context) error) error {
	if err := r.CheckSeeds(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Ctx, r.stepTimeout())
	defer cancel()
	return step(ctx)
}

func (r *Run) stepTimeout() time.Duration {
	if r.command.WaitsFor != "" {
		return defaultTimeout
	}
	return r.Timeout
}

// Query is Do for a step with a result.
func Query[T any](r *Run, step func(context.Context) (T, error)) (result T, err error) {
	err = r.Do(func(ctx context.Context) (err error) {
		result, err = step(ctx)
		return err
	})
	return result, err
}

// Arguments returns the options that lead another command to this cluster with the same credentials.
func (r *Run) Arguments() []string { return r.arguments }

// ClientID is the client id of the commands.
const ClientID = "chronik-cluster"

// Suggest returns another command line for this cluster, to suggest it to the user.
func (r *Run) Suggest(format string, args ...any) string {
	line := program + " " + fmt.Sprintf(format, args...)
	for _, a := range r.arguments {
		line += " " + config.Quote(a)
	}
	return line
}
