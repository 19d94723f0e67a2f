// sarama on a secured cluster: a record written and read by each way to log in.
package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

// scramClient is what sarama leaves to its users.
type scramClient struct {
	hash         scram.HashGeneratorFcn
	conversation *scram.ClientConversation
}

func (c *scramClient) Begin(user, password, authzID string) error {
	client, err := c.hash.NewClient(user, password, authzID)
	if err == nil {
		c.conversation = client.NewConversation()
	}
	return err
}

func (c *scramClient) Step(challenge string) (string, error) { return c.conversation.Step(challenge) }
func (c *scramClient) Done() bool                            { return c.conversation.Done() }

type bearer string

func (b bearer) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(b)}, nil
}

func configOf(w way) *sarama.Config {
	config := sarama.NewConfig()
	if !slices.Contains(os.Args, "default-version") {
		config.Version = version
	}
	config.ClientID = w.Name
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Producer.Return.Successes = true
	config.Net.TLS.Enable = w.Authority != ""
	config.Net.TLS.Config = w.tls()
	config.Net.SASL.Enable = w.Mechanism != ""
	config.Net.SASL.Mechanism = sarama.SASLMechanism(w.Mechanism)
	config.Net.SASL.User = w.User
	config.Net.SASL.Password = w.Password
	config.Net.SASL.TokenProvider = bearer(w.Token)
	config.Net.SASL.GSSAPI = sarama.GSSAPIConfig{
		AuthType: sarama.KRB5_KEYTAB_AUTH, KeyTabPath: w.Keytab, Username: w.User, Realm: w.Realm,
		ServiceName: "kafka", KerberosConfigPath: os.Getenv("KRB5_CONFIG")}
	hash := scram.SHA256
	if w.Mechanism == "SCRAM-SHA-512" {
		hash = scram.SHA512
	}
	config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient {
		return &scramClient{hash: hash}
	}
	return config
}

// finder reads up to the record with its value, and commits.
type finder struct {
	value string
	found bool
}

func (f *finder) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (f *finder) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (f *finder) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	for message := range c.Messages() {
		if f.found = string(message.Value) == f.value; f.found {
			s.MarkMessage(message, "")
			s.Commit()
			break
		}
	}
	return nil
}

func secured(w way) error {
	client, err := sarama.NewClient(strings.Split(w.Servers, ","), configOf(w))
	if err != nil {
		return err
	}
	defer client.Close()
	producer, err := sarama.NewSyncProducerFromClient(client)
	must(err, w.Name)
	if err := w.write(func(value string) error {
		_, _, err := producer.SendMessage(
			&sarama.ProducerMessage{Topic: w.Topic, Value: sarama.StringEncoder(value)})
		return err
	}); err != nil {
		return err
	}
	group, err := sarama.NewConsumerGroupFromClient(w.Name, client)
	must(err, w.Name)
	defer group.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	reader := finder{value: w.Name}
	if err := group.Consume(ctx, []string{w.Topic}, &reader); err != nil || reader.found {
		return err
	}
	return errors.New("the record was not read")
}
