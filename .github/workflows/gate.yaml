# Runs the long tests, one job for each part of the gate. A skipped test is a failure there.
name: Gate

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:

permissions: {}

defaults:
  run:
    shell: bash

jobs:
  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
    container: node:24-bookworm
    outputs:
      names: ${{ steps.parts.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: List the parts
        id: parts
        run: |
          # The checkout belongs to another user than the container's.
          git config --global --add safe.directory "$PWD"
          names=$(npm run --silent soak -- --list | tail -n 1)
          echo "names=$names" >> "$GITHUB_OUTPUT"

  part:
    needs: parts
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    # The tests need Debian and root, because they create namespaces and run a Kubernetes cluster.
    container:
      image: node:24-bookworm
      options: --privileged --init
      # Overlay mounts cannot be stacked on the container's own file system.
      volumes: [/var/cache/tests, /run/holdfast-cluster]
      env:
        XDG_CACHE_HOME: /var/cache/tests
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The upgrade tests check out earlier releases.
          fetch-depth: 0
      - name: Run the part
        env:
          PART: ${{ matrix.part }}
        run: |
          git config --global --add safe.directory "$PWD"
          npm run soak -- "$PART"
