// franz-go on a secured cluster: a record written and read by each way to log in.
package main

import (
	"context"
	"os"
	"strings"
	"time"

	krb5 "github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func mechanism(w way) sasl.Mechanism {
	switch w.Mechanism {
	case "PLAIN":
		return plain.Auth{User: w.User, Pass: w.Password}.AsMechanism()
	case "SCRAM-SHA-256":
		return scram.Auth{User: w.User, Pass: w.Password, IsToken: w.Delegated}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return scram.Auth{User: w.User, Pass: w.Password}.AsSha512Mechanism()
	case "GSSAPI":
		keys, err := keytab.Load(w.Keytab)
		must(err, "keytab")
		settings, err := config.Load(os.Getenv("KRB5_CONFIG"))
		must(err, "krb5.conf")
		user := krb5.NewWithKeytab(w.User, w.Realm, keys, settings)
		return kerberos.Auth{Client: user, Service: "kafka", PersistAfterAuth: true}.AsMechanism()
	}
	return oauth.Auth{Token: w.Token}.AsMechanism()
}

func secured(w way) error {
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(w.Servers, ",")...), kgo.DialTLSConfig(w.tls()),
		kgo.ClientID(w.Name)}
	if w.Mechanism != "" {
		options = append(options, kgo.SASL(mechanism(w)))
	}
	writer, err := kgo.NewClient(options...)
	must(err, w.Name)
	defer writer.Close()
	if err := w.write(func(value string) error {
		return writer.ProduceSync(ctx, &kgo.Record{Topic: w.Topic, Value: []byte(value)}).FirstErr()
	}); err != nil {
		return err
	}
	reader, err := kgo.NewClient(append(options, kgo.ConsumerGroup(w.Name), kgo.ConsumeTopics(w.Topic))...)
	must(err, w.Name)
	defer reader.Close()
	for {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, record := range fetches.Records() {
			if string(record.Value) == w.Name {
				return reader.CommitRecords(ctx, record)
			}
		}
	}
}
