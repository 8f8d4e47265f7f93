package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
)

// inCluster adds the cluster to the description of a change.
func (o *operator) inCluster(change string) (string, error) {
	err := o.meetOnce()
	if err == nil {
		err = o.checkAdvertised()
	}
	return fmt.Sprintf("%s in cluster %s at %s", change, o.clusterID, o.seeds), err
}

// checkAdvertised fails if requests would go to another cluster than that of the bootstrap servers. This happens when
// a node behind a forwarded port advertises localhost:9092.
func (o *operator) checkAdvertised() error {
	ctx, cancel := context.WithTimeout(o.ctx, nodePatience)
	defer cancel()
	check := func(to kmsg.Requestor) error {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{}
		m, err := req.RequestWith(ctx, to)
		if err != nil || len(m.Brokers) == 0 || m.ClusterID == nil || *m.ClusterID == o.clusterID {
			return nil // a node that does not answer changes nothing either
		}
		return fmt.Errorf("nothing was changed: cluster %s at %s advertises an address that leads to cluster %s; "+
			"correct its --advertised-addr or advertised.listeners", o.clusterID, o.seeds, *m.ClusterID)
	}
	if err := check(o.cl); err != nil { // this also discovers the nodes
		return err
	}
	nodes := o.cl.DiscoveredBrokers()
	errs := make([]error, len(nodes))
	var asked sync.WaitGroup
	for i, node := range nodes {
		asked.Go(func() { errs[i] = check(node) })
	}
	asked.Wait()
	return cmp.Or(errs...)
}

// declare says on standard error what is about to be destroyed, and in which cluster.
func (o *operator) declare(change string) error {
	change, err := o.inCluster(change)
	if err == nil {
		fmt.Fprintln(os.Stderr, "about to", term.Printable(change))
	}
	return err
}

// confirm returns nil if the user agrees, with --yes or on the terminal. change is an imperative: "delete topic x".
func (o *operator) confirm(c *cli.Context, change string) error {
	if c.Bool("yes") {
		return o.declare(change)
	}
	change, err := o.inCluster(change)
	if err != nil {
		return err
	}
	if !term.IsTerminal(os.Stdin) {
		return term.Usage("nothing was changed: there is no terminal to ask on; add --yes to %s", change)
	}
	return askUser(o.ctx, change)
}

// confirmOnTerminal is confirm for changes that delete no records or offsets. Scripts need no --yes for them.
func (o *operator) confirmOnTerminal(c *cli.Context, change string) error {
	switch {
	case c.Bool("dry-run"):
		return nil
	case term.IsTerminal(os.Stdin) && term.IsTerminal(os.Stderr):
		return o.confirm(c, change)
	}
	return o.declare(change)
}

// addConfirmations gives --yes to the commands that call confirmOnTerminal.
func addConfirmations(app *cli.App) {
	for _, x := range []struct{ parent, name string }{{"user", "delete"}, {"acl", "delete"}, {"cluster", "upgrade"}} {
		command := app.Command(x.parent).Command(x.name)
		command.Flags = append(command.Flags, yesFlag())
		command.CustomHelpTemplate += "On a terminal, " + x.name + " asks for confirmation unless --yes is given.\n"
	}
}

func askUser(ctx context.Context, question string) error {
	fmt.Fprintf(os.Stderr, "%s? [y/N] ", term.Printable(strings.ToUpper(question[:1])+question[1:]))
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(os.Stdin).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-ctx.Done():
		fmt.Fprintln(os.Stderr)
	case a := <-answer:
		if a == "y" || a == "yes" {
			return nil
		}
	}
	return errors.New("cancelled; nothing was changed")
}
