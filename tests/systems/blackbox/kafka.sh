#!/bin/sh
# A node of Apache Kafka for `logproof verify --start`; see docs/guides/brokers.md.
# kafka.sh JARS NODE PORT DIRECTORY PEER_PORT CONTROLLER_PORT HOSTS VOTERS [SETTING=VALUE ...]
set -ef
replicas=$(echo "$8" | tr , '\n' | wc -l | tr -d ' ')
cat > "$4/properties" <<END
node.id=$2
process.roles=broker,controller
log.dirs=$4/log
listeners=CLIENT://127.0.0.1:$3,PEER://127.0.0.1:$5,CONTROLLER://127.0.0.1:$6
advertised.listeners=CLIENT://127.0.0.1:$3,PEER://node-$2:$5,CONTROLLER://node-$2:$6
listener.security.protocol.map=CLIENT:PLAINTEXT,PEER:PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=PEER
controller.listener.names=CONTROLLER
controller.quorum.voters=$8
auto.create.topics.enable=false
offsets.topic.num.partitions=3
offsets.topic.replication.factor=$replicas
transaction.state.log.num.partitions=3
transaction.state.log.replication.factor=$replicas
transaction.state.log.min.isr=$((replicas / 2 + 1))
min.insync.replicas=$((replicas / 2 + 1))
log.initial.task.delay.ms=1000
log.retention.check.interval.ms=2000
log.cleaner.backoff.ms=2000
log.cleaner.dedupe.buffer.size=8388608
END
options="-Xmx400m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=warn"
jars=$1 directory=$4 hosts=$7
shift 8
printf '%s\n' "$@" >> "$directory/properties"
set -- -Djdk.net.hosts.file="$hosts" -cp "$jars/*"
[ -d "$directory/log" ] ||
    java $options "$@" kafka.tools.StorageTool format --cluster-id AAAAAAAAAAAAAAAAAAAAAQ --config "$directory/properties"
exec java $options "$@" kafka.Kafka "$directory/properties"
