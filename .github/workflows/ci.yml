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
