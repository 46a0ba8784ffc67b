name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:

permissions: {}

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

env:
  # The runners have Ubuntu, so the tests use its Symfony. The three stacks of test/README.md need Debian 12.
  OUTBOXIFY_TEST_PHP: /usr/bin/php
  PHP_PACKAGES: >-
    phpunit php-cli php-pgsql php-mysql php-sqlite3 php-xml php-mbstring php-amqp php-amqplib php-predis
    php-doctrine-orm php-doctrine-annotations php-symfony-framework-bundle php-symfony-cache php-symfony-console
    php-symfony-doctrine-bridge php-symfony-dotenv php-symfony-lock php-symfony-uid php-symfony-yaml
    php-symfony-messenger php-symfony-amqp-messenger php-symfony-doctrine-messenger php-symfony-serializer
    php-symfony-property-access php-symfony-property-info

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        node: ['20.19', '22', '24']
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      # PostgreSQL and Docker are there; these are not, and the tests have no image of them.
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq --no-install-recommends pgbouncer prometheus $PHP_PACKAGES
      - run: .ci/run

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: '22'
          cache: npm
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq --no-install-recommends $PHP_PACKAGES
      - run: npm ci && npx vitest run --project long

  demo:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: '22'
          cache: npm
      - run: npm ci && npm run demo

  platforms:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: '22'
          cache: npm
      - run: npm ci
      - run: npm test -- test/plan test/core test/report test/workspace test/scan test/pack
      - run: npm run test:services -- test/pack
