name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      part: {type: string, required: true} # of `task verify`, which runs in place of .ci/run

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}-${{ inputs.part }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    # The container is privileged, so use only runners that are discarded after each job.
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: golang:1.26-bookworm # .ci/install needs root on Debian
      # The tests create namespaces, mount file systems, leave orphans to be reaped, and listen on ::1.
      options: --privileged --init --sysctl net.ipv6.conf.all.disable_ipv6=0
      volumes:
        - /dev:/dev # for loop devices that appear after the start
        - /tmp # test data belongs on a real file system, not on the overlay
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the lint step and the upgrade tests check out earlier releases
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 20 # Debian's is too old for Azurite
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Trust the checkout, which belongs to the runner's user
        run: |
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
          git config --system --add safe.directory "$GITHUB_WORKSPACE/.git"
      - if: ${{ !inputs.part }}
        run: .ci/run
      - if: inputs.part
        shell: bash
        env:
          PART: ${{ inputs.part }}
        run: .ci/install extended && . .ci/env && go run ./cmd/verify "$PART"
      - if: failure() && inputs.part
        uses: actions/upload-artifact@v4
        with: {name: "${{ inputs.part }}", path: .cache/verify, include-hidden-files: true}
