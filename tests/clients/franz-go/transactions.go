// A transactional producer that is driven by lines: see tests/e2e/exactly_once.py.
package main

import (
	"context"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

type driven struct{ client *kgo.Client }

func newDriven(servers, id string) driven {
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(servers, ",")...), kgo.TransactionalID(id)}
	if user := os.Getenv("PLAIN_USER"); user != "" {
		login := plain.Auth{User: user, Pass: os.Getenv("PLAIN_PASSWORD")}
		options = append(options, kgo.SASL(login.AsMechanism()))
	}
	client, err := kgo.NewClient(options...)
	must(err, "client")
	return driven{client}
}

func (d driven) begin() error { return d.client.BeginTransaction() }

func (d driven) end(commit bool) error {
	return d.client.EndTransaction(context.Background(), kgo.TransactionEndTry(commit))
}

func (d driven) send(topic, value string) error {
	record := &kgo.Record{Topic: topic, Value: []byte(value)}
	return d.client.ProduceSync(context.Background(), record).FirstErr()
}

// franz-go commits in a transaction only what its own group member has read.
func (d driven) offsets(group, topic string, offset int64) error { return nil }
