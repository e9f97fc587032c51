name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    name: checks
    runs-on: ubuntu-latest
    timeout-minutes: 65
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the comparison of the API needs the last release
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache-dependency-path: "**/go.sum"
      - run: sudo apt-get update
      - run: sudo apt-get install -y --no-install-recommends lua5.4
      - run: .ci/run

  # The other job uses the modules of the checkout, so only this job notices that otel or the command needs newer code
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
