version: "3"

env:
  GOFLAGS: -trimpath # what was compiled in one checkout serves in all others

# Each task is also the plain command that it shows; the only scripts are those in .ci. A command with braces has a line of
# its own: within [] YAML takes them for its own.
tasks:
  default:
    desc: this list
    cmds: [task --list]

  build:
    desc: one static binary, bin/chronik-server
    cmds: [CGO_ENABLED=0 go build -trimpath -pgo cmd/chronik-server/cluster.pgo -o bin/chronik-server ./cmd/chronik-server]

  pgo:
    desc: renews cmd/chronik-server/cluster.pgo, the CPU profile that guides the compiler (three minutes)
    cmds:
      - rm -rf .cache/pgo
      - CHRONIK_BENCH_ROWS=keyed-rate,cluster,small-batches CHRONIK_BENCH_SIDES=chronik CHRONIK_BENCH_ROUNDS=1 CHRONIK_BENCH_SECONDS=12 CHRONIK_BENCH_PROFILES=$PWD/.cache/pgo
        CHRONIK_SUITE=benchmark go test -tags e2e -count=1 -run '^TestBench$' -v ./cmd/internal/e2e/bench
      - go tool pprof -proto -symbolize=none -output cmd/chronik-server/cluster.pgo .cache/pgo/*.pprof

  release:
    desc: archives for Linux and macOS, .deb packages and checksums, in bin/release (VERSION, OUT)
    cmds: [.ci/release]

  run:
    desc: a broker on 9092 with its data in ./data
    cmds: [go run ./cmd/chronik-server]

  test:
    desc: the tests that need only Go
    cmds: [go test ./...]

  race:
    desc: the quick and integration suites with the race detector, without the tests of real processes and the simulation, which has one goroutine
    cmds:
      - CGO_ENABLED=1 CHRONIK_SUITE=quick,integration go test -race -timeout 4h $(go list ./... | grep -vE '/cmd/internal/e2e|/actortest$|/table/simtest$')

  simulate:
    desc: 200 seeds of the whole cluster on simulated clock, disk and network (CHRONIK_SIM_SEEDS, CHRONIK_SIM_FIRST)
    cmds:
      - CHRONIK_SIM_SEEDS=${CHRONIK_SIM_SEEDS:-200} CHRONIK_SIM_CUTOVERS=200 CHRONIK_SUITE=all go test -count=1 -timeout 2h -run TestSimulation -v ./actors/actortest

  kill:
    desc: 30 times kill -9 under load, then everything acknowledged is looked for (CHRONIK_KILLS)
    cmds:
      - CHRONIK_KILLS=${CHRONIK_KILLS:-30} CHRONIK_SUITE=all go test -tags e2e -count=1 -timeout 2h -run KillNine -v -p 1 ./cmd/internal/e2e/clients ./cmd/internal/e2e/durability

  history:
    desc: the checker of histories, against a history per anomaly that must be flagged and one that must not
    cmds: [go test -count=1 -bench Check -benchtime 1x ./cmd/internal/history]

  clients:
    desc: the official Java tools, librdkafka, Python, Node.js and Go clients
    cmds:
      - mvn -q -f testdata/java/pom.xml dependency:copy-dependencies
      - . .ci/env && CHRONIK_SUITE=all go test -tags e2e -count=1 -timeout 30m -run 'TestKcat|TestJava|TestKafkaPython|TestAiokafka|TestConfluent|TestKafkaJS|TestFranz|TestSarama|TestTransactions|TestConsumerProtocol|TestOnlineUpgrade' -v -p 1 ./cmd/internal/e2e/clients ./cmd/internal/e2e/security

  links:
    desc: moves topics and applications from Apache Kafka 4.4, 3.6 and 2.8 through a cluster link (after .ci/install extended)
    cmds:
      - . .ci/env && CHRONIK_SUITE=integration,extended go test -tags e2e -count=1 -timeout 1h -v ./cmd/internal/e2e/links

  tables:
    desc: reads Iceberg tables with pyiceberg, DuckDB and Spark, and fills one while nodes are killed (after .ci/install extended)
    cmds:
      - . .ci/env && CHRONIK_SUITE=integration,extended go test -tags e2e -count=1 -timeout 1h -v ./cmd/internal/e2e/tables

  goldens:
    desc: compares responses with those of Apache Kafka 4.4.0, for every API and version; some fields are masked
    cmds: [CHRONIK_SUITE=all go test -tags e2e -count=1 -run TestGoldens -v ./cmd/internal/e2e/wire]

  goldens:capture:
    desc: records Apache Kafka's answers anew (CHRONIK_CAPTURE names one area of testdata/wire)
    cmds:
      - CHRONIK_CAPTURE=${CHRONIK_CAPTURE:-all} CHRONIK_SUITE=all go test -tags e2e -count=1 -run TestCaptureGoldens -v ./cmd/internal/e2e/wire

  lint:
    desc: gofmt, go vet, actionlint, golangci-lint and the project's own rules (after .ci/run install)
    cmds: [.ci/run lint, go test ./cmd/internal/lint]

  mutants:
    desc: plants the bugs of cmd/mutants and expects the tests to find each
    cmds: [go run ./cmd/mutants]

  gate:
    desc: plants the bugs that the simulation must find by itself, each within 500 seeds
    cmds: [go run ./cmd/mutants -gate]

  power:
    desc: cuts the power of nodes' disks under load (root; file systems in files), and of a server that syncs nothing (CHRONIK_POWER_CUTS)
    cmds:
      - CHRONIK_POWER_CUTS=${CHRONIK_POWER_CUTS:-10} CHRONIK_SUITE=all go test -tags e2e -count=1 -timeout 2h -run TestPower -v ./cmd/internal/e2e/durability

  nemesis:
    desc: faults of the network and of processes, in network namespaces (root), under load (CHRONIK_NEMESIS)
    cmds:
      - CHRONIK_NEMESIS=${CHRONIK_NEMESIS:-4} CHRONIK_SUITE=all go test -tags e2e -count=1 -timeout 3h -run TestNemesis -v ./cmd/internal/e2e/durability

  failpoints:
    desc: ends a leader and a follower at every moment around what is made durable, sent and applied (CHRONIK_FAILPOINTS)
    cmds:
      - CHRONIK_FAILPOINTS=${CHRONIK_FAILPOINTS:-1} CHRONIK_SUITE=all go test -tags e2e -count=1 -timeout 2h -run TestFailpoints -v ./cmd/internal/e2e/durability

  calibrate:
    desc: holds the checker of histories against Apache Kafka, which loses records with acks=1 and none with acks=all
    cmds: [CHRONIK_SUITE=all go test -tags e2e -count=1 -run TestCheckerOnKafka -v ./cmd/internal/e2e/durability]

  bench:
    desc: throughput, latency, CPU and bytes written, beside Apache Kafka and the bare disk; writes the tables in benchmarks.md and the README's chart; contributing.md lists its variables (over an hour)
    deps: [build]
    cmds:
      - . .ci/env && CHRONIK_BINARY=${CHRONIK_BINARY:-$PWD/bin/chronik-server} CHRONIK_BENCH_ROWS=${CHRONIK_BENCH_ROWS:-all} CHRONIK_SUITE=benchmark go test -tags e2e -count=1 -timeout 3h -run '^TestBench$' -v ./cmd/internal/e2e/bench

  bench:backup:
    desc: restore points of many partitions and restores of a cluster, against a local S3 server; writes the tables in benchmarks.md (three minutes)
    cmds:
      - . .ci/env && CHRONIK_SUITE=benchmark go test -tags e2e -count=1 -timeout 30m -run '^TestBench(Backup|Restore)$' -v ./cmd/internal/e2e/bench

  bench:links:
    desc: a cluster link from Apache Kafka - beside MirrorMaker 2, at a distance, its lag, limits and idle cost; writes the tables in benchmarks.md (nine minutes)
    cmds:
      - . .ci/env && CHRONIK_BENCH_ROWS=${CHRONIK_BENCH_ROWS:-link-copy,link-lag,link-limits,link-idle} CHRONIK_SUITE=benchmark go test -tags e2e -count=1 -timeout 30m -run '^TestBench$' -v ./cmd/internal/e2e/bench

  bench:console:
    desc: the console with 5,000 topics and groups - the time of each page, and its idle cost against --console off (three minutes)
    cmds:
      - CHRONIK_SUITE=benchmark go test -count=1 -timeout 20m -run TestLargeCluster -v ./cmd/chronik-server/console

  figures:
    desc: measures what a cluster promises under faults and at rest; writes the table in benchmarks.md, and fails when a goal is missed (half an hour)
    cmds:
      - mkdir -p .cache && rm -f .cache/figures.jsonl
      - CHRONIK_FIGURES_OUT=$PWD/.cache/figures.jsonl CHRONIK_KILLS=${CHRONIK_KILLS:-60} CHRONIK_FAILOVERS=${CHRONIK_FAILOVERS:-10} CHRONIK_RESUMES=${CHRONIK_RESUMES:-20} CHRONIK_IDLE_MINUTES=${CHRONIK_IDLE_MINUTES:-5} CHRONIK_CATCHUP_GB=${CHRONIK_CATCHUP_GB:-5} CHRONIK_CROWD=10000
        CHRONIK_SUITE=all go test -tags e2e -count=1 -timeout 2h -run 'TestKillNine|TestFailover|TestResume|TestNemesis|TestIdleReplicas|TestIdleCluster|TestCrowdedCluster|TestRestartOnOneCore|TestFullRestart|TestCoordinatorLoad|TestBulkCatchUp' -v -p 1 ./cmd/internal/e2e/clients ./cmd/internal/e2e/durability ./cmd/internal/e2e/replication
      - CHRONIK_FIGURES_OUT=$PWD/.cache/figures.jsonl CHRONIK_FIGURES=write CHRONIK_SUITE=all go test -tags e2e -count=1 -run TestFigures -v ./cmd/internal/e2e/bench

  ci:
    desc: what CI runs
    cmds: [.ci/run]

  verify:
    desc: what CI leaves out, some hours on two cores; runs every part and ends with their verdicts (after .ci/run install)
    cmds:
      - .ci/verify verify:vulns verify:cross verify:fuzz verify:unsampled verify:extended verify:seeds gate verify:e2e mutants race verify:race verify:bench

  verify:unsampled:
    desc: the steps of which CI runs a sample, in full and with CI's fixed seeds
    cmds: [CHRONIK_CI_FULL=1 .ci/run integration portable race simulation]

  verify:e2e:
    desc: real processes - the extended suite (with the chart in a Kubernetes API server, and the arm64 build in qemu), and the integration suite at full size with new seeds and its time limits judged
    cmds:
      - .ci/install extended
      - . .ci/env && CHRONIK_CI=1 CHRONIK_SUITE=quick,integration,extended go test -tags e2e -count=1 -timeout 3h -p 1 ./cmd/internal/e2e/...

  verify:extended:
    desc: the same suites in all other packages
    cmds: [.ci/extended]

  verify:seeds:
    desc: 200 seeds of the simulation that no run has tried yet
    cmds:
      - go run ./cmd/chronik-sim --first "$(date +%s)" --seeds 200

  verify:vulns:
    desc: known vulnerabilities in the code that the programs call (needs the Go vulnerability database)
    cmds: [go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...]

  verify:cross:
    desc: compiles for darwin/arm64 and linux/arm64
    cmds: [.ci/run cross]

  verify:fuzz:
    desc: each fuzzer for 30 seconds (CHRONIK_FUZZ)
    cmds: [.ci/run fuzz]

  verify:race:
    desc: real processes under the race detector
    cmds:
      - CGO_ENABLED=1 go build -race -o .cache/chronik-server-race ./cmd/chronik-server
      - . .ci/env && CHRONIK_CI=1 CHRONIK_BINARY=$PWD/.cache/chronik-server-race CHRONIK_SUITE=quick,integration go test -tags e2e -count=1 -timeout 30m -parallel 1
        -run 'TestKillNine|TestFranzGo|TestRolling|TestTopicConfigs|TestHostile|TestDeletedTopic|TestReassign$|TestWiped|TestJoin' -p 1 ./cmd/internal/e2e/...

  verify:bench:
    desc: one short round of every default row of the benchmark, which shows that it works and writes nothing
    cmds:
      - . .ci/env && CHRONIK_BENCH_ROWS=all CHRONIK_BENCH_ROUNDS=1 CHRONIK_BENCH_SECONDS=1 CHRONIK_BENCH_MB=200 CHRONIK_SUITE=benchmark
        go test -tags e2e -count=1 -timeout 20m -run '^TestBench$' -v ./cmd/internal/e2e/bench

  verify:long:
    desc: the long forms, one after the other, many hours; each is a task of its own
    cmds:
      - .ci/verify race verify:long:sim gate verify:long:kills verify:long:faults verify:long:sizes verify:long:clients verify:long:fuzz mutants bench

  verify:long:sim:
    desc: 20,000 seeds of the simulation, 200 whose nodes lose their disks, and 200 of which one node never comes back
    cmds:
      - go run ./cmd/chronik-sim --seeds 20000
      - CHRONIK_SIM_WIPES=200 CHRONIK_SIM_MINORITY=200 CHRONIK_SUITE=all go test -count=1 -timeout 4h -run 'TestSimulationWipes|TestSimulationMinority' -v ./actors/actortest

  verify:long:kills:
    desc: 2,000 times kill -9, on four clusters of 500 each, so that their histories fit into memory
    cmds:
      - CHRONIK_KILLS=500 CHRONIK_SUITE=all go test -tags e2e -count=4 -timeout 8h -run 'TestKillNine$' -v ./cmd/internal/e2e/durability

  verify:long:faults:
    desc: 400 power cuts, 100 runs of faults of networks and processes, each failpoint three times (root)
    cmds: [CHRONIK_POWER_CUTS=400 CHRONIK_NEMESIS=100 CHRONIK_FAILPOINTS=3 CHRONIK_SUITE=all go test -tags e2e -count=1 -timeout 8h -run 'TestPower|TestNemesis|TestFailpoints' -v ./cmd/internal/e2e/durability]

  verify:long:sizes:
    desc: 5 GB are fetched again under load, 100,000 idle partitions start and stay up, and nodes with 10,000 replicas each restart and are replaced
    cmds:
      - CHRONIK_CATCHUP_GB=5 CHRONIK_SUITE=all go test -tags e2e -count=1 -timeout 1h -run TestBulkCatchUp -v ./cmd/internal/e2e/replication
      - CHRONIK_IDLE_REPLICAS=100000 CHRONIK_SUITE=all go test -tags e2e -count=1 -timeout 1h -run TestIdleReplicas -v ./cmd/internal/e2e/replication
      - CHRONIK_CROWD=10000 CHRONIK_SUITE=all go test -tags e2e -count=1 -timeout 1h -run TestCrowdedCluster -v ./cmd/internal/e2e/replication

  verify:long:clients:
    desc: all other suites of real clients and processes
    cmds:
      - . .ci/env && CHRONIK_FAILOVERS=10 CHRONIK_SUITE=quick,integration,extended go test -tags e2e -count=1 -timeout 2h -skip 'TestKillNine$|TestPower|TestNemesis|TestFailpoints' -v -p 1 ./cmd/internal/e2e/...

  verify:long:fuzz:
    desc: each fuzzer for ten minutes (CHRONIK_FUZZ)
    cmds:
      - CHRONIK_FUZZ=${CHRONIK_FUZZ:-10m} .ci/run fuzz
