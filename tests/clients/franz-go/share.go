// franz-go as a share consumer: see ../share_consumers.py.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	renewFor   = 9 * time.Second
	renewPause = 300 * time.Millisecond
)

func decide(number int, count int32) kgo.AckStatus {
	switch {
	case number%10 == 3 || number%10 == 1 && count == 1:
		return kgo.AckRelease
	case number%10 == 2:
		return kgo.AckReject
	}
	return kgo.AckAccept
}

type shareConsumer struct {
	client *kgo.Client
	mode   string
	failed sync.Map // partitions whose acknowledgements failed since the last poll
}

func (c *shareConsumer) noteResults(_ *kgo.Client, results kgo.ShareAckResults) {
	for _, result := range results {
		if result.Err != nil {
			c.failed.Store(result.Partition, result.Err)
		}
	}
}

func (c *shareConsumer) work(records []*kgo.Record) {
	accepted := map[int]int32{} // number: partition
	c.failed.Clear()
	fmt.Println("poll", len(records))
	for _, record := range records {
		number, err := strconv.Atoi(string(record.Value))
		must(err, "value")
		fmt.Println("got", number, record.DeliveryCount())
		for end := time.Now().Add(renewFor); c.mode == "renew" && time.Now().Before(end); {
			record.Ack(kgo.AckRenew)
			must(c.client.FlushAcks(context.Background()), "renew")
			time.Sleep(renewPause)
		}
		if c.mode != "implicit" {
			status := decide(number, record.DeliveryCount())
			record.Ack(status)
			if status == kgo.AckAccept {
				accepted[number] = record.Partition
			}
		}
	}
	must(c.client.FlushAcks(context.Background()), "acknowledge")
	for number, partition := range accepted {
		if _, failed := c.failed.Load(partition); !failed {
			fmt.Println("confirmed", number)
		}
	}
}

func share(servers, topic, group, mode string) {
	c := &shareConsumer{mode: mode}
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(servers, ",")...), kgo.ConsumeTopics(topic),
		kgo.ShareGroup(group), kgo.ShareAckCallback(c.noteResults)}
	if mode == "limit" {
		options = append(options, kgo.ShareMaxRecords(7), kgo.ShareMaxRecordsStrict())
	}
	var err error
	c.client, err = kgo.NewClient(options...)
	must(err, "client")
	defer c.client.Close()
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	for ctx.Err() == nil {
		fetches := c.client.PollFetches(ctx)
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "poll:", err)
		}
		if fetches.NumRecords() > 0 {
			c.work(fetches.Records())
		}
	}
}
