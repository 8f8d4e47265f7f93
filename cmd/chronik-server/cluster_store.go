package main

import (
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

// storeTimeout covers a node that backs off after a failure of the store.
const storeTimeout = 30 * time.Second

func (o *operator) takeOverStore(c *cli.Context) error {
	return o.changeStore(c, (*admin.Client).TakeOverStore,
		"fence all other copies of the cluster and expire the objects of %s by retention and deletions",
		"this cluster now owns %s; other copies of it can only read\n")
}

func (o *operator) detachStore(c *cli.Context) error {
	return o.changeStore(c, (*admin.Client).DetachStore,
		"give up %s, whose owner may then delete any tiered record, and stop uploads and restore points",
		"this cluster is detached from %s; it reads tiered records for as long as the owner keeps them\n")
}

// changeStore asks before it changes who owns the prefix. question and result are formats for its URL.
func (o *operator) changeStore(c *cli.Context, change func(*admin.Client, context.Context) error,
	question, result string) error {
	if c.Args().Present() {
		return term.Usage("%s takes no arguments", c.Command.Name)
	}
	if err := o.meetOnce(); err != nil {
		return err
	}
	client := admin.New(o.cl)
	ctx, cancel := o.call()
	store, err := client.Store(ctx)
	cancel()
	if err != nil {
		return err
	}
	if err := o.confirm(c, fmt.Sprintf(question, store.URL)); err != nil {
		return err
	}
	ctx, cancel = context.WithTimeout(o.ctx, storeTimeout)
	defer cancel()
	if err := change(client, ctx); err != nil {
		return err
	}
	_, err = fmt.Fprintf(o.out, result, term.Printable(store.URL))
	return err
}
