name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *" # nightly, with the thorough tests

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }} # A push spares the nightly run.
  cancel-in-progress: true

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'schedule' && 300 || 90 }}
    env:
      STATOR_CACHE: /var/tmp/stator
      THOROUGH: ${{ github.event_name == 'schedule' && '1' || '0' }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/cache@v4
        with:
          path: ${{ env.STATOR_CACHE }}
          key: programs-${{ github.sha }}
          restore-keys: programs-
      # Clusters side by side need more watches of files than Linux's default.
      - run: sudo sysctl fs.inotify.max_user_instances=1024
      # The tests of Kubernetes and of bad disks need root. sudo-rs passes on only what is named.
      - run: sudo env "PATH=$PATH" "CI=$CI" "STATOR_CACHE=$STATOR_CACHE" "THOROUGH=$THOROUGH" .ci/run
      - name: Let the cache read what root built
        if: always()
        run: sudo chown -R "$USER" "$STATOR_CACHE"

  # On Apple silicon. Tests that need Linux skip themselves.
  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - run: make test

  # With the runner's own Docker, kind, kubectl and Helm, and the published images.
  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      # Two clusters need more watches of files than Linux's default.
      - run: sudo sysctl fs.inotify.max_user_instances=1024 fs.inotify.max_user_watches=524288
      - run: make test-kind
