name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

env:
  VORDB_WERROR: "ON"

jobs:
  make:
    name: ${{ matrix.command }} (${{ matrix.image }})
    runs-on: ubuntu-latest
    # The containers have no packages beyond git and make, so undeclared dependencies fail here.
    container:
      image: ${{ matrix.image }}
      options: --init --cap-add=SYS_PTRACE --security-opt seccomp=unconfined
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        include:
          - { image: "debian:12", command: make test-all }
          - { image: "debian:13", command: make test }
          - { image: "debian:12", command: make lint }
          - { image: "debian:12", command: make coverage }
          - { image: "debian:12", command: make nightly STEP=asan }
          - { image: "debian:12", command: make nightly STEP=tsan }
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ${{ matrix.command }}

  # The recipe of docs/testing/ci.md.
  swarm:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --init
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2]
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make swarm SHARD=${{ matrix.shard }}/2 SECONDS_TO_RUN=1800
      - if: always()
        run: cat build/results/swarm.md >> "$GITHUB_STEP_SUMMARY"
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: swarm-${{ matrix.shard }}-${{ github.sha }}
          path: build/results

  properties:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --init
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2]
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make properties SHARD=${{ matrix.shard }}/2 CASES=20000
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: properties-${{ matrix.shard }}-${{ github.sha }}
          path: build/results
