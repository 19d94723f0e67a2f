// The applications of library_soak.py: soak SERVERS NAME all|group.
"use strict";
const { Kafka, logLevel, Partitioners } = require("kafkajs");
const Runner = require("kafkajs/src/consumer/runner");

// The remedy of compatibility.md for fetchers that start after disconnect(), and spin for ever.
const { fetch } = Runner.prototype;
Runner.prototype.fetch = function (nodeId) {
  if (!this.running) {
    console.log("fatal consumer a fetcher has started after disconnect()");
    throw new Error("the consumer has stopped");
  }
  return fetch.call(this, nodeId);
};

const [servers, name, which] = process.argv.slice(3);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const kafka = () => new Kafka({ brokers: servers.split(","), logLevel: logLevel.NOTHING });
const record = (value) => ({ topic: name, messages: [{ key: value, value }] });

async function forEver(app, run) {
  for (let life = 0; ; life++) {
    await run(`${app}.${life}`).catch((error) => console.log("fatal", app, String(error)));
    await sleep(2000);
  }
}

async function withProducer(transactionalId, run) {
  const producer = kafka().producer({
    transactionalId,
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  try {
    await producer.connect();
    await run(producer);
  } finally {
    await producer.disconnect();
  }
}

async function plain(producer, life) {
  for (let n = 0; ; n++) {
    await producer.send(record(`${life}.${n}`));
    console.log("sent", `${life}.${n}`);
    await sleep(700);
  }
}

async function transactions(producer, life) {
  for (let n = 0; ; n++) {
    let commits = n % 3 !== 2;
    const prefix = `${commits ? "" : "aborted-"}${life}.${n}`;
    const transaction = await producer.transaction();
    try {
      await transaction.send(record(`${prefix}.0`));
      await sleep(700);
      await transaction.send(record(`${prefix}.1`));
      if (commits) {
        await transaction.commit();
        console.log("sent", `${prefix}.0`, `${prefix}.1`);
      }
    } catch (error) {
      commits = false;
    }
    if (!commits) {
      await transaction.abort();
    }
    await sleep(700);
  }
}

// `options` gets a function that ends the consumer with an error.
async function consume(groupId, seconds, options) {
  // The remedy of compatibility.md for the waits after a leader move.
  const consumer = kafka().consumer({ groupId, maxWaitTimeInMs: 500 });
  try {
    await consumer.connect();
    await consumer.subscribe({ topic: "feed" });
    await new Promise((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
      consumer.run(options(reject)).then(() => setTimeout(resolve, seconds * 1000), reject);
    });
  } finally {
    if (groupId === name) {
      console.log("closes");
    }
    await consumer.disconnect();
  }
}

function member(seconds, life) {
  return consume(name, seconds, () => ({
    eachMessage: async ({ message }) => console.log("read", life, String(message.value)),
  }));
}

// `copied` has each partition's next offset: the remedy for a batch that is delivered twice.
async function copy(producer, { topic, partition, messages: all }, copied) {
  const messages = all.filter(({ offset }) => Number(offset) >= (copied.get(partition) ?? 0));
  if (messages.length === 0) {
    return;
  }
  const offset = String(Number(messages[messages.length - 1].offset) + 1);
  const transaction = await producer.transaction();
  await transaction.send({
    topic: `${name}-copy`,
    messages: messages.map(({ value }) => ({ value })),
  });
  await transaction.sendOffsets({
    consumerGroupId: `${name}-copier`,
    topics: [{ topic, partitions: [{ partition, offset }] }],
  });
  await transaction.commit();
  copied.set(partition, Number(offset));
}

async function copier(producer) {
  const copied = new Map();
  let hasFailed = false;
  await (await producer.transaction()).abort(); // ends its predecessor's transaction
  await consume(`${name}-copier`, 41, (fail) => ({
    autoCommit: false,
    eachBatch: async ({ batch }) => {
      if (!hasFailed) {
        await copy(producer, batch, copied).catch((error) => {
          hasFailed = true;
          fail(error);
        });
      }
    },
  }));
}

forEver("member-a", (life) => member(23, life));
forEver("member-b", (life) => member(31, life));
if (which === "all") {
  forEver("plain", (life) => withProducer(undefined, (p) => plain(p, life)));
  forEver("txn-a", (life) => withProducer(`${name}-a`, (p) => transactions(p, life)));
  forEver("txn-b", (life) => withProducer(`${name}-b`, (p) => transactions(p, life)));
  forEver("copier", () => withProducer(`${name}-copier`, copier));
}
