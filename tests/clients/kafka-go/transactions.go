// A transactional producer that is driven by lines: see tests/e2e/exactly_once.py. kafka-go has
// only the requests for it, and sends each on any idle connection of its pool.
package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
)

type driven struct {
	client              *kafka.Client
	id                  string
	producer, epoch, at int
}

var always = context.Background()

func newDriven(server, id string) *driven {
	d := &driven{client: &kafka.Client{Addr: kafka.TCP(server)}, id: id}
	await("a producer id", func() bool {
		got, err := d.client.InitProducerID(always,
			&kafka.InitProducerIDRequest{TransactionalID: id, TransactionTimeoutMs: 60000})
		if err != nil || got.Error != nil {
			return false
		}
		d.producer, d.epoch = got.Producer.ProducerID, got.Producer.ProducerEpoch
		return true
	})
	for range 3 { // the rest of the application, which shares the pool
		go func() {
			for range time.Tick(time.Millisecond) {
				d.client.ListGroups(always, &kafka.ListGroupsRequest{})
			}
		}()
	}
	return d
}

func (d *driven) begin() error { return nil }

// The former transaction's markers may not be written yet.
func untilReady(request func() error) (err error) {
	await("the coordinator", func() bool {
		err = request()
		return !errors.Is(err, kafka.ConcurrentTransactions)
	})
	return err
}

func (d *driven) batch(value string) []byte {
	var out bytes.Buffer
	records := kafka.NewRecordReader(kafka.Record{Value: kafka.NewBytes([]byte(value))})
	set := protocol.RecordSet{Version: 2, Attributes: protocol.Transactional, Records: records}
	_, err := set.WriteTo(&out)
	must(err, "batch")
	batch := out.Bytes()[4:] // behind the length
	binary.BigEndian.PutUint64(batch[43:], uint64(d.producer))
	binary.BigEndian.PutUint16(batch[51:], uint16(d.epoch))
	binary.BigEndian.PutUint32(batch[53:], uint32(d.at))
	sum := crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli))
	binary.BigEndian.PutUint32(batch[17:], sum)
	d.at++
	return out.Bytes()
}

func (d *driven) send(topic, value string) error {
	if err := untilReady(func() error {
		got, err := d.client.AddPartitionsToTxn(always, &kafka.AddPartitionsToTxnRequest{
			TransactionalID: d.id, ProducerID: d.producer, ProducerEpoch: d.epoch,
			Topics: map[string][]kafka.AddPartitionToTxn{topic: {{}}}})
		if err != nil {
			return err
		}
		return got.Topics[topic][0].Error
	}); err != nil {
		return err
	}
	got, err := d.client.RawProduce(always, &kafka.RawProduceRequest{
		Topic: topic, RequiredAcks: kafka.RequireAll, TransactionalID: d.id,
		RawRecords: protocol.RawRecordSet{Reader: bytes.NewReader(d.batch(value))}})
	if err != nil {
		return err
	}
	return got.Error
}

func (d *driven) offsets(group, topic string, offset int64) error {
	added, err := d.client.AddOffsetsToTxn(always, &kafka.AddOffsetsToTxnRequest{
		TransactionalID: d.id, ProducerID: d.producer, ProducerEpoch: d.epoch, GroupID: group})
	if err != nil {
		return err
	}
	got, err := d.client.TxnOffsetCommit(always, &kafka.TxnOffsetCommitRequest{
		TransactionalID: d.id, ProducerID: d.producer, ProducerEpoch: d.epoch, GroupID: group,
		GenerationID: -1, Topics: map[string][]kafka.TxnOffsetCommit{topic: {{Offset: offset}}}})
	if err != nil {
		return err
	}
	return errors.Join(added.Error, got.Topics[topic][0].Error)
}

func (d *driven) end(commit bool) error {
	got, err := d.client.EndTxn(always, &kafka.EndTxnRequest{
		TransactionalID: d.id, ProducerID: d.producer, ProducerEpoch: d.epoch, Committed: commit})
	if err != nil {
		return err
	}
	return got.Error
}
