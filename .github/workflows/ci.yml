name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
    inputs:
      steps:
        description: Steps of .ci/full, separated by spaces; empty for all
        default: ''

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - run: git config --global core.longpaths true
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm test
      - run: npx vitest run --dir test/slow
      - run: npx vitest run test/process/stored_data test/process/engine/ test/process/feed/ test/process/hfile/
      - run: npx vitest run --dir test/model backup/ engine/ feed/ two_phase/

  # The gate on a push or pull request, and the release check on request.
  suites:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'workflow_dispatch' && 360 || 45 }}
    # The scripts install Debian packages and mount disk images, which needs root.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          # The suite `last-release` builds an earlier commit.
          fetch-depth: 0
      - run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update -qq
      - uses: mamba-org/setup-micromamba@v3
        with:
          environment-name: tools
          create-args: --override-channels --channel conda-forge openjdk=25 maven=3.10 python=3.15 pip
      - run: echo "$MAMBA_ROOT_PREFIX/envs/tools/bin" >>"$GITHUB_PATH"
      - if: github.event_name != 'workflow_dispatch'
        run: bash .ci/run
      - if: github.event_name == 'workflow_dispatch'
        uses: actions/setup-go@v7
        with:
          go-version: '1.27'
          cache: false
      - if: github.event_name == 'workflow_dispatch'
        env:
          NAMES: ${{ inputs.steps }}
        shell: bash
        run: |
          read -ra names <<<"$NAMES"
          bash .ci/full "${names[@]}"
