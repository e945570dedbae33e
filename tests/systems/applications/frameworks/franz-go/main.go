// Argument: sync (waits for each write), async (a mistake: it does not), or transactions.
// A second argument, such as 10s, is the interval of its automatic commits.
package main

import (
	"context"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx := context.Background()
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ConsumerGroup("app"), kgo.ConsumeTopics("in"), kgo.DefaultProduceTopic("out"),
	}
	if len(os.Args) > 2 {
		interval, err := time.ParseDuration(os.Args[2])
		must(err)
		options = append(options, kgo.AutoCommitInterval(interval))
	}
	if os.Args[1] == "transactions" {
		session, err := kgo.NewGroupTransactSession(append(options,
			kgo.TransactionalID("app-"+os.Getenv("LOGPROOF_INSTANCE")), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
		must(err)
		for {
			fetched := session.PollFetches(ctx)
			fetched.EachError(func(_ string, _ int32, err error) { log.Print(err) })
			must(session.Begin())
			first := kgo.AbortingFirstErrPromise(session.Client())
			fetched.EachRecord(func(it *kgo.Record) {
				session.Produce(ctx, kgo.KeySliceRecord(it.Key, it.Value), first.Promise())
			})
			_, err := session.End(ctx, first.Err() == nil)
			must(err)
		}
	}
	client, err := kgo.NewClient(options...)
	must(err)
	for {
		fetched := client.PollFetches(ctx)
		fetched.EachError(func(_ string, _ int32, err error) { log.Print(err) })
		fetched.EachRecord(func(it *kgo.Record) {
			if copied := kgo.KeySliceRecord(it.Key, it.Value); os.Args[1] == "async" {
				client.Produce(ctx, copied, func(_ *kgo.Record, err error) { must(err) })
			} else {
				must(client.ProduceSync(ctx, copied).FirstErr())
			}
		})
	}
}
