name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    name: today's Go
    runs-on: ubuntu-latest
    timeout-minutes: 90
    env:
      REDLATCH_DOCKER: require # fail if the container tests cannot run
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests build the last release, and the commit of each stored format
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache-dependency-path: "**/go.sum"
      - run: sudo apt-get update
      - run: sudo apt-get install -y --no-install-recommends lua5.4 prometheus
      - run: make test
      - run: make sim
      - run: make demo ARGS='--for 3s'
      - run: make demo ARGS='--for 5s --nodes 3'

  # The other jobs use the modules of the checkout, so only this job notices that otel or the command needs newer code
  # than its pin. It leaves out pull requests, because a pin must name a commit of main.
  install:
    name: installation as a user
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the pins name earlier commits
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache-dependency-path: "**/go.sum"
      - run: make install-check

  floor:
    name: the oldest Go that go.mod promises
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache-dependency-path: "**/go.sum"
      - run: make floor
