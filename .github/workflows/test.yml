# The README's two commands on each system. This workflow is checked by actionlint, and has never run.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { system: ubuntu-latest, tour: ./run.sh, tests: sudo -E env "PATH=$PATH" .ci/run }
          # Without CI=true, a test whose tool is missing is skipped.
          - { system: macos-latest, tour: ./run.sh, tests: CI=false ./test.sh }
          - { system: windows-latest, tour: .\run.cmd, tests: $env:CI = 'false'; .\test.cmd }
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests and the linter read earlier releases.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - name: Tour
        run: ${{ matrix.tour }}
      - name: Self-test
        run: dotnet src/Kv.Server/bin/Release/net10.0/kvserver.dll --self-test artifacts
      - name: Tests
        run: ${{ matrix.tests }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: results-${{ matrix.system }}
          path: artifacts/test-results
