name: Newest clients

on:
  schedule:
    - cron: "17 5 * * 1" # every Monday
  workflow_dispatch:

permissions:
  contents: read

jobs:
  newest:
    name: the newest release of each client library
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache-dependency-path: "**/go.sum"
      - run: make newest
