name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    env:
      STATOR_CACHE: /var/tmp/stator
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/cache@v4
        with:
          path: ${{ env.STATOR_CACHE }}
          key: programs-${{ github.sha }}
          restore-keys: programs-
      # The tests of Kubernetes and of bad disks need root.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run
      - name: Let the cache read what root built
        if: always()
        run: sudo chown -R "$USER" "$STATOR_CACHE"
