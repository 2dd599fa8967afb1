# Runs each job of `.ci/run --all` on its own machine, and `npm test` and the platform checks on macOS and Windows.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        shell: bash
        run: .ci/run --list | jq -Rnr '"jobs=\([inputs])"' >>"$GITHUB_OUTPUT"

  run:
    name: ${{ matrix.job }}
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.list.outputs.jobs) }}
    # .ci/run installs Debian's packages. Tests kill processes, whose children need an init process.
    container:
      image: node:24-bookworm
      options: --init --shm-size 1g ${{ contains(fromJSON('["deployment", "chart", "web-service"]'), matrix.job) && '--privileged' || '' }}
    steps:
      - uses: actions/checkout@v4
        with:
          # The released commits are built from the history.
          fetch-depth: 0
      - name: Let the container's user own the clone
        run: chown -R "$(id -u)" . "$HOME"
      - if: matrix.job == 'clients' || matrix.job == 'url'
        uses: actions/setup-go@v5
        with:
          go-version-file: packages/server/interop/go/go.mod
          cache-dependency-path: packages/server/interop/go/go.sum
      - if: contains(fromJSON('["system", "deployment", "chart", "web-service"]'), matrix.job)
        uses: mamba-org/setup-micromamba@v2
      - run: .ci/run ${{ matrix.job }}

  platform:
    name: ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          cache: npm
      - id: install
        run: npm ci
      - run: npm test
      # Its result is of use even if a test has failed.
      - if: ${{ !cancelled() && steps.install.outcome == 'success' }}
        run: npm run platform:check

  # The check to require in branch protection. It always runs, because GitHub counts a skipped job as passed.
  all:
    needs: [run, platform]
    if: always()
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - run: test '${{ needs.run.result }}' = success
      - run: test '${{ needs.platform.result }}' = success
