// kafkajs on a secured cluster: a record written and read by each way to log in.
const fs = require('fs')
const { Kafka, logLevel } = require('kafkajs')

function optionsOf(way) {
  const ssl = way.authority ? { ca: [fs.readFileSync(way.authority)] } : null
  if (way.certificate) ssl.cert = ssl.key = fs.readFileSync(way.certificate)
  const options = { brokers: way.servers.split(','), clientId: way.name, ssl, logLevel: logLevel.ERROR }
  options.reauthenticationThreshold = way.pause_ms / 4 // the default exceeds the test's sessions
  options.connectionTimeout = 30000 // all ways do their handshakes at once
  if (way.mechanism) {
    options.sasl = {
      mechanism: way.mechanism.toLowerCase(),
      username: way.user,
      password: way.password,
      oauthBearerProvider: async () => ({ value: way.token })
    }
  }
  return options
}

async function go(way) {
  const kafka = new Kafka(optionsOf(way))
  const producer = kafka.producer()
  await producer.connect()
  const send = value => producer.send({ topic: way.topic, acks: -1, messages: [{ value }] })
  await send('first')
  await new Promise(resolve => setTimeout(resolve, way.pause_ms))
  await send(way.name)
  await producer.disconnect()
  const consumer = kafka.consumer({ groupId: way.name, maxWaitTimeInMs: 500 })
  await consumer.connect()
  await consumer.subscribe({ topics: [way.topic], fromBeginning: true })
  await new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error('the record was not read')), 60000)
    consumer.run({
      eachMessage: async ({ message }) => message.value.toString() === way.name && resolve()
    })
  })
  await consumer.disconnect() // commits
  console.log('written and read:', way.name)
}

module.exports = async function secured(path) {
  const ways = JSON.parse(fs.readFileSync(path))
  await Promise.all(ways.map(way => go(way).catch(error => console.log(`${way.name}: ${error}`))))
  process.exit(0) // a failed way leaves its connections open
}
