package main

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Prints and accepts at least count values in a share group.
func franzGoShare(bootstrap, group, topic string, count int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.ShareGroup(group), kgo.ConsumeTopics(topic))
	if err != nil {
		fail(err)
	}
	defer client.Close()
	for count > 0 {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			fail(err)
		}
		fetches.EachRecord(func(record *kgo.Record) {
			fmt.Println(string(record.Value))
			record.Ack(kgo.AckAccept)
			count--
		})
	}
	if err := client.FlushAcks(context.Background()); err != nil {
		fail(err)
	}
}
