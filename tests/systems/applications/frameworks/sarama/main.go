// A correct worker on a sarama from before 1.45.1, which leaves the max timestamp of a batch at -1.
// With the argument `leader`, it has a mistake: it keeps sarama's default, which is acks=1.
package main

import (
	"context"
	"log"
	"os"
	"strings"

	"github.com/Shopify/sarama"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

type handler struct{ producer sarama.SyncProducer }

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for it := range claim.Messages() {
		_, _, err := h.producer.SendMessage(&sarama.ProducerMessage{Topic: "out", Value: sarama.ByteEncoder(it.Value)})
		must(err)
		session.MarkMessage(it, "")
	}
	return nil
}

func main() {
	servers, config := strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ","), sarama.NewConfig()
	config.Version, config.Consumer.Offsets.Initial = sarama.V2_8_0_0, sarama.OffsetOldest
	config.Producer.Return.Successes = true
	if len(os.Args) == 1 {
		config.Producer.RequiredAcks = sarama.WaitForAll
	}
	producer, err := sarama.NewSyncProducer(servers, config)
	must(err)
	group, err := sarama.NewConsumerGroup(servers, "app", config)
	must(err)
	for {
		must(group.Consume(context.Background(), []string{"in"}, handler{producer}))
	}
}
