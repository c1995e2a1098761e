name: test
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: test-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    name: ${{ matrix.tier }}
    strategy:
      fail-fast: false
      matrix:
        # A change runs the tiers of .ci/run. The tier `full` runs every night and on request.
        tier: >-
          ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch')
          && '["full"]' || '["default", "timed", "integration", "sanitizers", "lint"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.tier == 'default' && 30 || matrix.tier == 'full' && 360 || 90 }}
    container:
      image: debian:12
      options: --privileged  # The sandboxes and the network tests create namespaces.
    env:
      CCACHE_DIR: /var/cache/ccache
    steps:
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends bzip2 ca-certificates git zstd
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # The compatibility tests read earlier releases.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: /var/cache/ccache
          key: ccache-${{ matrix.tier }}-${{ github.sha }}
          restore-keys: |
            ccache-${{ matrix.tier }}-
            ccache-
      - run: tools/test --tier ${{ matrix.tier }} --keep-going
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: reports-${{ matrix.tier }}
          path: build/reports
