# The stages of .ci/run as parallel jobs, and the analysis that is too slow for that script.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  analyzer:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: debian:12
    steps:
      - name: Install git and make
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Run clang-tidy's path analyzer
        run: |
          git config --global --add safe.directory "$PWD"
          make check-analyzer

  stage:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        stage: [style, test, compilers, clang-tidy, mutants, jepsen, test-share]
    container:
      image: debian:12
      # Tests create network namespaces and mount small disks. An init process reaps their orphans.
      options: --privileged --init
    env:
      XDG_CACHE_HOME: /var/cache/craft
      CCACHE_DIR: /var/cache/craft/ccache
      CCACHE_MAXSIZE: 1G
    steps:
      - name: Install git and make
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # upgrades build the last release, and the commit count picks the share
          persist-credentials: false
      - name: Restore the caches of the compiler and of the static checks
        uses: actions/cache@v4
        with:
          path: /var/cache/craft
          key: ${{ matrix.stage }}/${{ github.sha }}
          restore-keys: ${{ matrix.stage }}/
      - name: Install ccache, the clients and Java
        run: scripts/deps.sh quick
      - name: Install micromamba, for the headers of the tarball
        if: matrix.stage == 'compilers'
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Run the stage
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        run: |
          git config --global --add safe.directory "$PWD"
          .ci/run ${{ matrix.stage }}
      - name: Keep the output of the tests
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.stage }}
          path: build/test/**/output.log
          if-no-files-found: ignore
