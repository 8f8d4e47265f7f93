# For TestComposeNetworkFaults, after containers.sh and the start of compose-cluster.yaml.

# drop N MATCH... drops the matching packets of container N's peer connections, in both directions.
drop() {
	inside "$1" nft -f - <<END
flush ruleset
table ip faults {
	chain in { type filter hook input priority 0; tcp dport 5001 ${*:2} drop; tcp sport 5001 ${*:2} drop; }
	chain out { type filter hook output priority 0; tcp dport 5001 ${*:2} drop; tcp sport 5001 ${*:2} drop; }
}
END
}

# says CODE PATTERN COMMAND... checks a command's exit code and output, which it leaves in the file out.
says() {
	local code=0
	"${@:3}" >out 2>&1 || code=$?
	cat out
	[ $code = "$1" ] && grep -qE "$2" out
}

overview() { curl -fsS "127.0.0.1:$1/api/v1/overview"; }

# The host's listener does not work inside a container, and the error says why.
says 1 'node [23] is down, or its advertised address localhost:909[34]' inside 2 chronik-server topic produce chronik-2 --key-separator : --timeout 5s < <(seq -f %g:v 100)

overview 13092 # the consoles' clients now know all nodes
overview 13093
drop 1
eventually says 0 '"offline":0.*"online":false' overview 13093
eventually says 1 'node 1 is running, but cut off .* node 2, node 3' chronik-server cluster doctor
for seeds in localhost:9092{,,,} localhost:9092,localhost:9093{,,,}; do
	says 1 'node 1 is running, but cut off' chronik-server cluster doctor -b $seeds
	fails grep -E 'unclean|without a leader|is down' out
	says 0 '"leader": [23]' chronik-server topic describe chronik-1 -o json -b $seeds
	fails grep -E '"leader": -?1|stale' out
	says 0 '"offline":0' overview 13092
done
says 0 'node 1 is running, but cut off' curl -fsS 127.0.0.1:13092/api/v1/doctor
says 0 'reading from node [23]' chronik-server topic list
says 0 'reading from node [23]' overview 13092

# Health checks, inspection and changes stay at the given node.
says 1 'node 1 is cut off' chronik-server cluster health
fails grep -E 'recover|offline' out
says 0 '^1 +INFO' chronik-server cluster log-level info --node 1
chronik-server cluster support-bundle cut.zip --timeout 10s
says 0 '"1":' unzip -p cut.zip '*node-configs.json'
says 1 'node [23] at localhost:909[34] has contact' chronik-server topic delete chronik-2 --yes --timeout 3s
says 22 'error: 5' curl -fsS -X DELETE -H 'Content-Type: application/json' 127.0.0.1:13092/api/v1/topics/chronik-2
chronik-server topic describe chronik-2 -b localhost:9093
chronik-server topic create during-cut --replication-factor 2 -b localhost:9092,localhost:9093

drop 2
eventually says 0 'found no node that has contact' chronik-server topic list
eventually says 0 'found no node that has contact' overview 13092
eventually says 2 'node 3 is running, but cut off' chronik-server cluster doctor
fails grep -E 'unclean|chronik-server recover' out

for log in "$MANUAL_STATE"/*.log; do wc -l <"$log" >"$log.seen"; done
new_logs() { for log in "$MANUAL_STATE"/*.log; do tail -n "+$(($(<"$log.seen") + 1))" "$log"; done; }
timed_out_thrice() { [ "$(inside 1 nft list ruleset | awk '/comment "dials"/ { print $(NF-4) }')" -gt 8 ]; }
drop 1 meta length gt 1400
drop 2 meta length gt 1400
inside 1 nft add rule ip faults out tcp dport 5001 tcp flags == syn counter comment dials
eventually timed_out_thrice
says 0 'peer handshake timed out.*MTU' new_logs
fails grep -E 'cluster-secret|old release|invalid handshake' out
