// A transactional producer that is driven by lines: see tests/e2e/exactly_once.py.
package main

import (
	"os"
	"strings"

	"github.com/IBM/sarama"
)

type driven struct{ producer sarama.SyncProducer }

func newDriven(servers, id string) driven {
	config := sarama.NewConfig()
	config.Version = version
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Idempotent = true
	config.Producer.Return.Successes = true
	config.Producer.Transaction.ID = id
	config.Net.MaxOpenRequests = 1
	config.Net.SASL.User = os.Getenv("PLAIN_USER")
	config.Net.SASL.Password = os.Getenv("PLAIN_PASSWORD")
	config.Net.SASL.Enable = config.Net.SASL.User != ""
	config.Net.SASL.Version = sarama.SASLHandshakeV1
	producer, err := sarama.NewSyncProducer(strings.Split(servers, ","), config)
	must(err, "producer")
	return driven{producer}
}

func (d driven) begin() error { return d.producer.BeginTxn() }

func (d driven) end(commit bool) error {
	if commit {
		return d.producer.CommitTxn()
	}
	return d.producer.AbortTxn()
}

func (d driven) send(topic, value string) error {
	message := &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)}
	_, _, err := d.producer.SendMessage(message)
	return err
}

// Sarama sends them with the commit.
func (d driven) offsets(group, topic string, offset int64) error {
	return d.producer.AddOffsetsToTxn(
		map[string][]*sarama.PartitionOffsetMetadata{topic: {{Offset: offset}}}, group)
}
