# .ci/run lint applies this to the files that were added after the first release.
version: "2"
run:
  build-tags: [e2e]
linters:
  default: standard
  settings:
    staticcheck:
      # The default checks, without SA5012, which crashes on a generic variadic function such as metric.Sample.
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -SA5012]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
