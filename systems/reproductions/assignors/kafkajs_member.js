// A consumer of KafkaJS; members.py describes its arguments and output. It subscribes once.
const readline = require("node:readline");
const { Kafka, logLevel } = require("kafkajs");

const [servers, groupId] = process.argv.slice(2);
const kafka = new Kafka({ brokers: servers.split(","), logLevel: logLevel.NOTHING });
const consumer = kafka.consumer({ groupId, heartbeatInterval: 500, maxWaitTimeInMs: 500 });
let owned = [];

consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
  console.log("releases", ...owned);
  const assigned = Object.entries(payload.memberAssignment);
  owned = assigned.flatMap(([topic, numbers]) => numbers.map((number) => `${topic}-${number}`));
  console.log("takes", ...owned);
  console.log("joined");
});
consumer.on(consumer.events.CRASH, ({ payload }) => console.log("fails", payload.error.message));

readline.createInterface({ input: process.stdin }).once("line", async (line) => {
  await consumer.connect();
  await consumer.subscribe({ topics: line.split(" ").slice(1) });
  await consumer.run({ eachMessage: async () => {} });
  console.log("done");
});
console.log("ready");
