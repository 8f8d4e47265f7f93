# Volumes that the node cannot or must not use.
mkdir of-root
run unwritable -v ./of-root:/var/lib/kafka/data
exits unwritable 1 'user 65532 cannot write.*chown -R 65532:65532'
run parent -v ./of-root:/bitnami
exits parent 1 'user 65532 cannot write.*chown -R 65532:65532'
chown -R 65532:65532 of-root
run read-only -v ./of-root:/var/lib/kafka/data:ro
exits read-only 1 'mount a writable volume'
run cured -v ./of-root:/var/lib/kafka/data
started cured
stop cured

mkdir -p kafka/data/orders-0
printf '%s\n' version=1 node.id=1 cluster.id=AAAAAAAAAAAAAAAAAAAAAQ >kafka/data/meta.properties
echo records >kafka/data/orders-0/00000000000000000000.log
fingerprint() { find kafka -printf '%p %s %C@\n'; }
for owner in 1000 65532; do
  chown -R $owner kafka
  before=$(fingerprint)
  for volume in ./kafka:/{bitnami,var/lib}/kafka ./kafka/data:/{var/lib/kafka/data,tmp/kraft-combined-logs,data}; do
    name=$owner${volume//[^a-z]/}
    run "$name" -v "$volume"
    exits "$name" 1 'data directory of Apache Kafka.*nothing was changed'
  done
  is "$(fingerprint)" "$before"
done

chown -R 1000 kafka
chmod 700 kafka/data
run unreadable -v ./kafka/data:/var/lib/kafka/data
exits unreadable 2 'cannot tell which volume.*chown'
