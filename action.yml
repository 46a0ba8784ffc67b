name: outboxify check
description: Fails on a new dual write, and on an outbox or inbox whose index or key no longer does its work.
author: outboxify
branding:
  icon: inbox
  color: blue
inputs:
  version:
    description: Ignored. The action runs its own checkout, at the revision that `uses` names.
    deprecationMessage: The input 'version' is ignored. Choose the version with the revision in 'uses'.
    default: ''
  working-directory:
    description: Folder of the project.
    default: .
  base:
    description: Git revision whose baseline counts, such as origin/main. It has to be in the clone (fetch-depth 0).
    default: ''
  database-url:
    description: Connection string of a database that the migrations have built. Take it from a secret.
    default: ''
outputs:
  sarif:
    description: The findings in SARIF, for github/codeql-action/upload-sarif.
    value: ${{ steps.check.outputs.sarif }}
runs:
  using: composite
  steps:
    - id: before
      shell: bash
      run: |
        # On Windows, the runner needs the path in that system's notation.
        if [ "$RUNNER_OS" = Windows ]; then path="$(cygpath -wp "$PATH")"; else path="$PATH"; fi
        echo "path=$path" >> "$GITHUB_OUTPUT"
    - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
      with:
        node-version: '26'
    - id: build
      name: Build outboxify
      shell: bash
      working-directory: ${{ github.action_path }}
      env:
        PATH_BEFORE: ${{ steps.before.outputs.path }}
      run: |
        # setup-node has put Node 26 first on the job's path. This gives later steps the job's own Node back.
        echo "$PATH_BEFORE" >> "$GITHUB_PATH"
        echo "node=$(command -v node)" >> "$GITHUB_OUTPUT"
        npm ci --include=dev --ignore-scripts
        node scripts/build.mjs
    - id: check
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        ACTION_PATH: ${{ github.action_path }}
        TOOL_NODE: ${{ steps.build.outputs.node }}
        BASE: ${{ inputs.base }}
        DATABASE: ${{ inputs.database-url }}
      run: |
        check() { "$TOOL_NODE" "$ACTION_PATH/bin/outboxify.js" check ${BASE:+--base "$BASE"} ${DATABASE:+--db "$DATABASE"} "$@"; }
        sarif="$RUNNER_TEMP/outboxify.sarif"
        echo "sarif=$sarif" >> "$GITHUB_OUTPUT"
        code=0
        check --format sarif > "$sarif" || code=$?
        if [ "$code" -eq 1 ]; then check --format pretty || true; fi
        exit "$code"
