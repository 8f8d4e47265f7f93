# A file that is applied after each start, one whose deletion fails, and one that is invalid.
mkdir config
echo 'topics: [{name: greetings, partitions: 2, configs: {retention.ms: 1d}}]' >config/cluster.yaml
echo 'topics: [{name: greetings, partitons: 2}]' >config/wrong.yaml
echo 'topics: [{name: greetings}]' >config/refused.yaml
service=(-v ./config:/config:ro -v chronik:/data CHRONIK_ADVERTISED_ADDR=kafka)

run first "${service[@]}" CHRONIK_APPLY_FILE=/config/cluster.yaml
healthy first 'test -e /dev/shm/chronik-applied'
healthy first 'test -e /tmp/chronik-applied'
is "$(inside first 'chronik-server export | grep -c "partitions: 2"')" 1
fails grep WARN first.log
stop first

run second "${service[@]}" CHRONIK_APPLY_FILE=/config/cluster.yaml -- standalone
logs second '^Applied /config/cluster.yaml'
logs second '^nothing to change'
inside second 'chronik-server topic alter greetings --config retention.ms=30d'
stop second

# A restart keeps a retention that was raised by hand. The health check also works with a read-only root.
run raised --read-only "${service[@]}" CHRONIK_APPLY_FILE=/config/cluster.yaml
logs raised '^Applied /config/cluster.yaml, except'
healthy raised 'test -e /dev/shm/chronik-applied'
is "$(inside raised 'chronik-server export | grep -c "retention.ms: .*30d"')" 1
stop raised

# Without --prune, the first run fails to remove the retention. The retry holds that back, which is no success.
run refused "${service[@]}" CHRONIK_APPLY_FILE=/config/refused.yaml
logs refused '^Failed to apply'
logs refused '^= will not update topic greetings'
fails inside refused 'test -e /tmp/chronik-applied -o -e /dev/shm/chronik-applied'
stop refused

run third "${service[@]}" CHRONIK_APPLY_FILE=/config/wrong.yaml
logs third '^Failed to apply'
logs third 'wrong.yaml:1: unknown key "partitons"'
fails inside third 'test -e /tmp/chronik-applied -o -e /dev/shm/chronik-applied'
stop third
