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

  # The profile is not named default.pgo, since go test would then compile all dependencies a second time.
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
    desc: the quick tests without the tag e2e
    cmds: [go test ./...]

  lint:
    desc: gofmt, go vet, shellcheck, actionlint, golangci-lint and the project's own rules (after .ci/install)
    cmds: [.ci/run lint, go test ./cmd/internal/lint]

  ci:
    desc: what CI runs
    cmds: [.ci/run]

  verify:
    desc: every test at full size, in parts; continues where it stopped (after .ci/install extended; -- -status, -- PART...)
    cmds:
      - . .ci/env && go run ./cmd/verify {{.CLI_ARGS}}

  soak:
    desc: the random tests at sizes that take many hours (root); TestKillNine runs four times, so that its histories fit into memory
    cmds:
      - go run ./cmd/chronik-sim --first "$(date +%s)" --seeds 20000
      - for: [SimulationWipes=200, SimulationMinority=200, SimulationCutover=200, KillNine=500, KillNine=500, KillNine=500, KillNine=500,
          PowerCuts=400, Failover=10, Nemesis=100, Failpoints=3, BulkCatchUp=5000, IdleReplicas=100000, CrowdedCluster=10000]
        task: sized
        vars: {TEST: "{{.ITEM}}"}
      - . .ci/env && CHRONIK_FUZZ=10m go run ./cmd/verify -again fuzz
      - go run ./cmd/mutants

  sized:
    desc: one test with a CHRONIK_COUNT, as in TEST=KillNine=500
    cmds:
      - test={{.TEST}} && git grep -q "^func Test${test%=*}(" # go test passes if no test has the name
      - . .ci/env && test={{.TEST}} && CHRONIK_FIGURES_OUT={{.FIGURES}} CHRONIK_COUNT=${test#*=} CHRONIK_SUITE=all
        go test -tags e2e -count=1 -timeout 8h -p 1 -v -run "^Test${test%=*}\$" ./actors/actortest ./cmd/internal/e2e/{clients,durability,replication}

  goldens:capture:
    desc: records Apache Kafka's answers anew (CHRONIK_CAPTURE names one area of testdata/wire)
    cmds:
      - CHRONIK_CAPTURE=${CHRONIK_CAPTURE:-all} CHRONIK_SUITE=all go test -tags e2e -count=1 -run TestCaptureGoldens -v ./cmd/internal/e2e/wire

  bench:
    desc: throughput, latency, CPU and bytes written, beside Apache Kafka and the bare disk; writes the tables in benchmarks.md and the README's chart; contributing.md lists its variables (over an hour)
    deps: [build]
    cmds:
      - . .ci/env && CHRONIK_BINARY=${CHRONIK_BINARY:-$PWD/bin/chronik-server} CHRONIK_BENCH_ROWS=${CHRONIK_BENCH_ROWS:-all} CHRONIK_SUITE=benchmark go test -tags e2e -count=1 -timeout 3h -run '^TestBench$' -v ./cmd/internal/e2e/bench

  bench:backup:
    desc: restore points of many partitions and restores of a cluster, against a local S3 server; writes the table in benchmarks.md (three minutes)
    cmds:
      - . .ci/env && CHRONIK_SUITE=benchmark go test -tags e2e -count=1 -timeout 30m -run '^TestBench(Backup|Restore)$' -v ./cmd/internal/e2e/bench

  bench:links:
    desc: a cluster link from Apache Kafka - beside MirrorMaker 2, at a distance, its lag, limits and idle cost; writes the tables in benchmarks.md (nine minutes)
    cmds:
      - . .ci/env && CHRONIK_BENCH_ROWS=${CHRONIK_BENCH_ROWS:-link-copy,link-lag,link-limits,link-idle} CHRONIK_SUITE=benchmark go test -tags e2e -count=1 -timeout 30m -run '^TestBench$' -v ./cmd/internal/e2e/bench

  bench:console:
    desc: the console with 5,000 topics and groups - the time of each page, and its idle cost against --console off (three minutes)
    cmds:
      - CHRONIK_SUITE=benchmark go test -tags e2e -count=1 -timeout 20m -run TestLargeCluster -v ./cmd/chronik-server/console

  figures:
    desc: measures what a cluster promises under faults and at rest; writes the table in benchmarks.md, and fails when a goal is missed (half an hour)
    cmds:
      - mkdir -p .cache && rm -f .cache/figures.jsonl
      - for: [CoordinatorLoad=1, KillNine=60, Nemesis=4, Failover=10, Resume=20, IdleReplicas=10000, IdleCluster=300, CrowdedCluster=10000,
          RestartOnOneCore=10000, FullRestart=1, BulkCatchUp=5000]
        task: sized
        vars: {TEST: "{{.ITEM}}", FIGURES: "{{.ROOT_DIR}}/.cache/figures.jsonl"}
      - CHRONIK_FIGURES_OUT=$PWD/.cache/figures.jsonl CHRONIK_FIGURES=write CHRONIK_SUITE=all go test -tags e2e -count=1 -run TestFigures -v ./cmd/internal/e2e/bench
