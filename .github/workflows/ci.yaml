# Roost is built and tested on Debian 12, and its tests start a kubelet, so the job runs in a privileged container.
name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    container:
      image: python:3.14-slim-bookworm
      options: --privileged --init --cgroupns=host --shm-size=2g
      volumes:
      - /lib/modules:/lib/modules:ro
    steps:
    - name: Install Git and make
      run: |
        apt-get update
        apt-get install -y --no-install-recommends ca-certificates git make
        git config --system --add safe.directory '*'
    - uses: actions/checkout@v4.2.2
      with:
        fetch-depth: 0 # The upgrade tests build earlier releases.
        persist-credentials: false
    - uses: actions/cache@v4.2.3
      with:
        path: |
          ~/.cache/ccache
          ~/.cache/roost
        key: roost-${{ github.sha }}
        restore-keys: roost-
    - run: .ci/run
    - if: failure()
      uses: actions/upload-artifact@v4.6.2
      with:
        name: test-logs
        path: build/test
