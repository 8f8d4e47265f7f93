// Prints each record of a topic, with default settings. usage: node follow.js BOOTSTRAP TOPIC
const { Kafka, logLevel } = require('kafkajs')

const [servers, topic] = process.argv.slice(2)
const consumer = new Kafka({ brokers: servers.split(','), logLevel: logLevel.ERROR }).consumer({ groupId: topic })

async function main () {
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => console.log(String(message.value)) })
}

main().catch(e => { console.error(e); process.exit(1) })
