# Runs the simulated hours that a release needs, and checks that the campaigns still find the planted bugs. Both use new
# seeds every night.
name: Simulate

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  simulate:
    name: ${{ matrix.subject }}
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        include:
          - { subject: raft, hours: 60 }
          - { subject: multi-paxos, hours: 30 }
          - { subject: pbft, hours: 9 }
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: npx synod simulate ${{ matrix.subject }} --hours ${{ matrix.hours }} --seed ${{ github.run_number }}00000 --verbose
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: replay-${{ matrix.subject }}
          path: synod-*.json

  campaign:
    name: ${{ matrix.campaign }}
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        include:
          - { campaign: server, hours: 3 }
          - { campaign: replicate, hours: 3 }
          - { campaign: joining, hours: 3 }
          - { campaign: libsql, hours: 3 }
          - { campaign: pages, hours: 10 }
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: npm run campaign -- ${{ matrix.campaign }} --hours ${{ matrix.hours }} --seed ${{ github.run_number }}00000

  contests:
    name: contests of ${{ matrix.engine }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        engine: [raft, multi-paxos]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: npm run contests -- --engine ${{ matrix.engine }} --minutes 60

  differential:
    name: synod/libsql against a local file
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: npm run differential -- --minutes 60 --seed ${{ github.run_number }}00000

  mutants:
    name: mutants of ${{ matrix.campaign }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        campaign: [raft, multi-paxos, pbft, server, replicate, joining, libsql, pages, delegated-proof-of-stake]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: npm run mutants:campaigns -- --campaign ${{ matrix.campaign }} --seed ${{ github.run_number }}00000

  share:
    name: share of the mutants of ${{ matrix.engine }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        engine: [raft, multi-paxos, pbft]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: npm run mutants:campaigns -- --share --campaign ${{ matrix.engine }} --seed ${{ github.run_number }}00000
