name: Prepare the test machine
description: Installs what the tests do not install by themselves as root on Debian 12.

runs:
  using: composite
  steps:
    # The tests get MySQL, MongoDB, actionlint and other versions of Node from conda-forge.
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - shell: bash
      run: |
        git config --system --add safe.directory "$GITHUB_WORKSPACE"
        apt-get update -qq
        apt-get install -y -qq --no-install-recommends jq systemd
