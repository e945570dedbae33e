// A consumer of sarama, kafka-go or franz-go, which is its first argument; members.py describes the rest.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	kafka "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

// While it is locked, a member of sarama does not finish giving up its partitions.
var pause sync.Mutex

func report(word string, partitions map[string][]int32) {
	for topic, numbers := range partitions {
		for _, number := range numbers {
			fmt.Printf("%s %s-%d\n", word, topic, number)
		}
	}
}

type handler struct{}

func (handler) Setup(session sarama.ConsumerGroupSession) error {
	report("takes", session.Claims())
	return nil
}

func (handler) Cleanup(session sarama.ConsumerGroupSession) error {
	pause.Lock()
	defer pause.Unlock()
	report("releases", session.Claims())
	return nil
}

func (handler) ConsumeClaim(session sarama.ConsumerGroupSession, _ sarama.ConsumerGroupClaim) error {
	<-session.Context().Done()
	return nil
}

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Println("fails", err)
		os.Exit(1)
	}
	return value
}

func withSarama(brokers []string, id, assignor string) func(context.Context, []string) {
	config := sarama.NewConfig()
	config.Version = sarama.V3_6_0_0
	config.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	if assignor == "sticky" {
		config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{sarama.NewBalanceStrategySticky()}
	}
	group := must(sarama.NewConsumerGroup(brokers, id, config))
	return func(ctx context.Context, topics []string) {
		for ctx.Err() == nil {
			if err := group.Consume(ctx, topics, handler{}); err != nil {
				fmt.Println("fails", err)
			}
		}
	}
}

func withKafkaGo(brokers []string, id, _ string) func(context.Context, []string) {
	return func(ctx context.Context, topics []string) {
		group := must(kafka.NewConsumerGroup(kafka.ConsumerGroupConfig{ID: id, Brokers: brokers, Topics: topics}))
		defer group.Close()
		for ctx.Err() == nil {
			generation, err := group.Next(ctx)
			if err != nil {
				continue
			}
			partitions := map[string][]int32{}
			for topic, assignments := range generation.Assignments {
				for _, assignment := range assignments {
					partitions[topic] = append(partitions[topic], int32(assignment.ID))
				}
			}
			report("takes", partitions)
			fmt.Println("joined")
			generation.Start(func(ctx context.Context) {
				<-ctx.Done()
				report("releases", partitions)
			})
		}
	}
}

func withFranzGo(brokers []string, id, assignor string) func(context.Context, []string) {
	balancer := kgo.CooperativeStickyBalancer()
	if assignor == "sticky" {
		balancer = kgo.StickyBalancer()
	}
	reporter := func(word string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) { report(word, partitions) }
	}
	return func(ctx context.Context, topics []string) {
		client := must(kgo.NewClient(
			kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(id), kgo.ConsumeTopics(topics...),
			kgo.Balancers(balancer), kgo.HeartbeatInterval(500*time.Millisecond),
			kgo.OnPartitionsAssigned(reporter("takes")), kgo.OnPartitionsRevoked(reporter("releases")),
		))
		defer client.Close()
		for ctx.Err() == nil {
			client.PollFetches(ctx)
		}
	}
}

func main() {
	client := withSarama
	switch os.Args[1] {
	case "kafka-go":
		client = withKafkaGo
	case "franz-go":
		client = withFranzGo
	}
	consume := client(strings.Split(os.Args[2], ","), os.Args[3], os.Args[4])
	stop := func() {}
	fmt.Println("ready")
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		switch words := strings.Fields(input.Text()); words[0] {
		case "subscribe":
			ctx, cancel := context.WithCancel(context.Background())
			stop = cancel
			go consume(ctx, words[1:])
		case "unsubscribe":
			stop()
		case "pause":
			pause.Lock()
		case "resume":
			pause.Unlock()
		}
		fmt.Println("done")
	}
}
