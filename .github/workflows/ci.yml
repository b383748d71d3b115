name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    if: github.event_name != 'schedule'
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    # The tests compare this server with etcd 3.4, which this release of Debian has. They also create namespaces.
    container:
      image: rust:1.95.0-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - run: cargo install --locked cargo-nextest --version 0.9.143
      # Installs the foreign programs, and runs `cargo xtask ci` with all tests.
      - run: bash .ci/run

  weekly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        command:
          - cargo install --locked cargo-nextest --version 0.9.143 && bash .ci/install && cargo xtask dist --check
          - cargo install --locked cargo-bolero --version 0.13.5 --no-default-features --features libfuzzer && bash tests/fuzz/run 3m
          - cargo test --package etcd-telemetry --features heap-profiles && cargo build --package etcd-server --features heap-profiles
          - cargo install --locked cargo-deny --version 0.20.2 && cargo deny --workspace check advisories
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: rust:1.95.0-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - run: ${{ matrix.command }}
