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
    name: ${{ matrix.command }}
    runs-on: ubuntu-latest
    container:
      image: gcc:16-trixie
      options: --init --cap-add=SYS_PTRACE --security-opt seccomp=unconfined
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        command:
          - make test-all
          - make lint
          - make coverage
          - make nightly STEP=headers
          - make nightly STEP=asan
          - make nightly STEP=tsan
    steps:
      - &install-cmake
        run: |
          echo 'deb http://deb.debian.org/debian trixie-backports main' >/etc/apt/sources.list.d/backports.list
          apt-get update
          apt-get install -y --no-install-recommends cmake/trixie-backports cmake-data/trixie-backports
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ${{ matrix.command }}

  # The recipe of docs/testing/ci.md.
  swarm:
    runs-on: ubuntu-latest
    container:
      image: gcc:16-trixie
      options: --init
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2]
    steps:
      - *install-cmake
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make swarm SHARD=${{ matrix.shard }}/2 SECONDS_TO_RUN=1800
      - if: always()
        run: cat build/results/swarm.md >> "$GITHUB_STEP_SUMMARY"
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: swarm-${{ matrix.shard }}-${{ github.sha }}
          path: build/results

  properties:
    runs-on: ubuntu-latest
    container:
      image: gcc:16-trixie
      options: --init
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2]
    steps:
      - *install-cmake
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make properties SHARD=${{ matrix.shard }}/2 CASES=20000
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: properties-${{ matrix.shard }}-${{ github.sha }}
          path: build/results
