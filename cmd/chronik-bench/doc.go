// Command chronik-bench is a load generator for brokers that speak Kafka's protocol. It sends prebuilt
// record batches over plain sockets, with several requests in flight per connection, and so needs less CPU
// than any broker: the broker is the bottleneck, not the client, and brokers can be compared.
//
//	chronik-bench produce --bootstrap localhost:9092 --topic bench --batch 16384 --connections 16 \
//	  --in-flight 5 --duration 10s
//
// It prints one JSON object: batches/s, MB/s, latency percentiles in milliseconds and, with --pid, the CPU
// seconds per GB and the peak memory of the broker's processes. Other modes consume, measure end to end,
// drive consumer groups, and use a real client; `chronik-bench MODE --help` has examples.
//
// # Invariants
//
//  1. A latency counts from the time when the request was due (open loop) or was sent (closed loop). In
//     open loop every request that was due in the measured time counts, even if its response came later.
//  2. A run survives leaders that move or end. What a leader did not accept goes to the next one, and is
//     counted with its latency from the first attempt. Consumers also go on with the next leader.
//  3. When --verify passes, every acknowledged record was read at its offset.
//
// # Where to change what
//
//	flags.go                             flags and their errors
//	amount.go                            runs that end after a fixed amount of data
//	meter.go                             histograms, seconds, the progress line
//	topic.go                             finding leaders, creating and deleting topics
//	load.go, link.go, frame.go           the raw producer
//	verify.go                            reading back what was acknowledged
//	consume.go, fetchconn.go             the raw consumer
//	client.go, endtoend.go               records with franz-go
//	batches.go                           whole batches with franz-go, or over HTTP
//	group.go, commit.go                  consumer groups with franz-go
//	compare.go                           two brokers, alternating
//	html.go                              the report
package main
