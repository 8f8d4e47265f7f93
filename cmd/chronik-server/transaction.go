package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

const transactionUsage = `chronik-server transaction COMMAND [OPTIONS]

Inspects and aborts transactions through the Kafka API of any node.

  list                              list transactional ids with their states
  list --hanging                    list transactions that are open in a partition, but that no coordinator will end
  describe ID                       show a transaction and its partitions
  abort ID [--yes]                  abort the ongoing transaction in all its partitions, and fence its producer
  abort --topic NAME --partition P --start-offset N [--yes]
                                    abort a hanging transaction
` + adminOptions

func transactionCommand() *cli.Command {
	return commandGroup("transaction", "inspect and abort transactions", transactionUsage,
		adminCommand("list", "list transactions", "", (*adminRun).listTransactions,
			&cli.BoolFlag{Name: "hanging", Usage: "search the partitions for hanging transactions"}),
		adminCommand("describe", "show a transaction", "ID", (*adminRun).describeTransaction),
		adminCommand("abort", "abort a transaction", "[ID]", (*adminRun).abortTransaction, yesFlag(),
			&cli.StringFlag{Name: "topic", Usage: "topic of a hanging transaction"},
			&cli.Int64Flag{Name: "partition", Usage: "its partition"},
			&cli.Int64Flag{Name: "start-offset", Usage: "its first offset"}))
}

func transactionTable(s *term.Sheet, all ...admin.Transaction) {
	s.Row("TRANSACTIONAL ID", "STATE", "OPEN FOR", "TIMEOUT", "PRODUCER", "EPOCH", "COORDINATOR")
	for _, t := range all {
		open := ""
		if t.Started != nil {
			open = term.Roughly(max(time.Since(*t.Started), 0))
		}
		s.Row(t.ID, t.State, open, time.Duration(t.TimeoutMillis)*time.Millisecond, t.ProducerID, t.ProducerEpoch,
			t.Coordinator)
	}
}

func (r *adminRun) listTransactions() error {
	if r.c.Bool("hanging") {
		return r.listHanging()
	}
	all, err := query(r, r.client.Transactions)
	if !showable(err) {
		return err
	}
	return cmp.Or(err, r.show(all, func(s *term.Sheet) { transactionTable(s, all...) }))
}

func (r *adminRun) listHanging() error {
	all, err := query(r, func(ctx context.Context) ([]admin.HangingTransaction, error) {
		return r.client.HangingTransactions(ctx)
	})
	if err != nil {
		return err
	}
	return r.show(all, func(s *term.Sheet) {
		s.Row("TOPIC", "PARTITION", "START OFFSET", "PRODUCER", "EPOCH", "LAST WRITE")
		for _, h := range all {
			s.Row(h.Topic, h.Partition, h.StartOffset, h.ProducerID, h.ProducerEpoch,
				h.LastWrite.Local().Format(time.DateTime))
		}
	})
}

func (r *adminRun) fetchTransaction() (admin.Transaction, error) {
	return query(r, func(ctx context.Context) (admin.Transaction, error) {
		return r.client.DescribeTransaction(ctx, r.c.Args().First())
	})
}

func (r *adminRun) describeTransaction() error {
	t, err := r.fetchTransaction()
	if err != nil {
		return err
	}
	return r.show(t, func(s *term.Sheet) {
		transactionTable(s, t)
		s.Line("")
		s.Line("partitions: %s", cmp.Or(partitionsText(t.Partitions), "none"))
	})
}

func (r *adminRun) abortTransaction() error {
	given := 0
	for _, name := range []string{"topic", "partition", "start-offset"} {
		if r.c.IsSet(name) {
			given++
		}
	}
	switch {
	case given == 3 && !r.c.Args().Present():
		return r.abortHanging()
	case given > 0 || !r.c.Args().Present():
		return term.Usage("specify either a transactional id, or --topic, --partition and --start-offset")
	}
	t, err := r.fetchTransaction()
	if err = cmp.Or(err, t.CheckAbort()); err != nil {
		return err
	}
	what := fmt.Sprintf("transaction %q in %s", t.ID, term.Plural(len(t.Partitions), "partition"))
	_, err = r.apply("abort "+what+" and fence its producer",
		func(ctx context.Context) error { return r.client.AbortTransaction(ctx, t) })
	if err != nil {
		return err
	}
	return r.show(map[string]admin.Transaction{"aborted": t}, func(s *term.Sheet) { s.Line("aborted %s", what) })
}

func (r *adminRun) abortHanging() error {
	partition, err := r.number("partition", 0, math.MaxInt32)
	if err != nil {
		return err
	}
	h, err := query(r, func(ctx context.Context) (admin.HangingTransaction, error) {
		p := admin.TopicPartition{Topic: r.c.String("topic"), Partition: int32(partition)}
		return r.client.FindHanging(ctx, p, r.c.Int64("start-offset"))
	})
	if err != nil {
		return err
	}
	what := fmt.Sprintf("the hanging transaction of producer %d in %s", h.ProducerID, h.TopicPartition)
	_, err = r.apply("abort "+what, func(ctx context.Context) error { return r.client.AbortHanging(ctx, h) })
	if err != nil {
		return err
	}
	return r.show(map[string]admin.HangingTransaction{"aborted": h}, func(s *term.Sheet) { s.Line("aborted %s", what) })
}
