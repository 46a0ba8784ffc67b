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
    - name: Build outboxify
      shell: bash
      working-directory: ${{ github.action_path }}
      run: |
        npm ci --omit=dev --ignore-scripts
        node scripts/build.mjs --transpile-only
    - id: check
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        ACTION_PATH: ${{ github.action_path }}
        BASE: ${{ inputs.base }}
        DATABASE: ${{ inputs.database-url }}
      run: |
        check() { node "$ACTION_PATH/bin/outboxify.js" check ${BASE:+--base "$BASE"} ${DATABASE:+--db "$DATABASE"} "$@"; }
        sarif="$RUNNER_TEMP/outboxify.sarif"
        echo "sarif=$sarif" >> "$GITHUB_OUTPUT"
        code=0
        check --format sarif > "$sarif" || code=$?
        if [ "$code" -eq 1 ]; then check --format pretty || true; fi
        exit "$code"
