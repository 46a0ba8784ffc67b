import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { globSync } from 'tinyglobby';
import ts from 'typescript';
import { describe, expect, test } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { safeText } from '../../src/cli/explain/text.js';
import { guessIds } from '../../src/core/guess.js';
import { assumptions, heuristicIds, type Heuristic, type HeuristicId } from '../../src/core/heuristic.js';
import type { ScanResult } from '../../src/core/report.js';
import { sampleHtml } from '../report/sample-html.js';
import { renderJson } from '../../src/report/json.js';
import { renderMarkdown } from '../../src/report/markdown.js';
import { safeReasons } from '../../src/report/rules.js';
import { createStyle } from '../../src/report/text.js';
import { defaultConfig, parseConfig } from '../../src/workspace/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { loweringHeuristics, unlistedHeuristics } from '../../src/cli/explain/rules.js';
import { runOk } from '../command-line.js';
import { copyApplication } from '../release/fixture.js';

/** A folder in `fixtures/scan`, or the files of a project. */
type Project = string | Readonly<Record<string, string>>;
type Case = readonly [id: HeuristicId, project: Project, publish: string];

function scan(project: Project, disabledHeuristics: readonly HeuristicId[] = []): ScanResult {
  const workspace =
    typeof project === 'string'
      ? openWorkspace(path.resolve('fixtures/scan', project), defaultConfig)
      : memoryWorkspace(project);
  return analyse(workspace, { ...defaultConfig, disabledHeuristics }).result;
}

const placeOf = ({ file, line }: { file: string; line: number }): string => `${file}:${line}`;
const reported = ({ findings }: ScanResult): string[] =>
  findings.flatMap(({ publish }) => [publish, ...publish.path].map(placeOf));

/** A project with one handler, whose statements begin in line 5. */
function handler(statements: readonly string[], file = 'src/orders.ts'): Project {
  return {
    'package.json': '{ "dependencies": { "pg": "8", "bullmq": "5", "@acme/kafka-client": "1" } }',
    [file]: [
      `import { Queue } from 'bullmq'; import { Pool } from 'pg';`,
      `import { tradeSocket } from '@acme/kafka-client';`,
      `const queue = new Queue('orders'); const pool = new Pool();`,
      'export async function place(context) {',
      ...statements,
      '}',
    ].join('\n'),
  };
}
const tool = { name: 'outboxify', version: '1' };
const save = `await pool.query('INSERT INTO orders VALUES (1)');`;
const publish = `await queue.add('placed', {});`;

const shown: readonly Case[] = [
  ['cache-table', 'dynamodb/skip-caches', 'src/pages.ts:12'],
  ['rate-limit-table', 'prisma/lookups-that-write', 'src/ferries.ts:32'],
  ['dead-letter-table', 'azure-messaging/skip-errors-of-events', 'relay.ts:17'],
  ['lock-table', 'bullmq/skip-locks-of-jobs', 'src/once.js:11'],
  ['idempotency-table', 'prisma/lookups-that-write', 'src/ferries.ts:39'],
  ['migration-table', 'prisma/lookups-that-write', 'src/ferries.ts:54'],
  ['audit-table', 'bullmq/skip-audit-logs', 'vaults.ts:10'],
  ['processed-messages-table', 'kafkajs/notes-of-what-was-handled', 'src/parcels.ts:24'],
  ['checkpoint-table', 'pg/skip-cursors-of-relays', 'src/tides.ts:13'],
  ['last-seen-column', 'prisma/skip-when-last-used', 'src/reports.ts:15'],
  ['lock-function', 'knex/skip-locks-of-tasks', 'src/reminders.ts:16'],
  ['logger-method', 'mongoose/skip-lines-of-a-log', 'src/chess.ts:13'],
  ['lookup-function', 'pg/lookups-that-change-rows', 'src/cabins.ts:45'],
  ['telemetry-topic', 'prisma/lookups-that-write', 'src/ferries.ts:47'],
  ['cache-event', 'redis-messaging/skip-caches-of-other-instances', 'src/tariffs.ts:12'],
  ['cache-class', 'redis-messaging/skip-caches-of-other-instances', 'src/tariffs.ts:38'],
  ['connection-event', 'node-events/skip-states-of-connections', 'src/signals.ts:11'],
  ['websocket-file', 'redis-messaging/basic', 'src/websockets.ts:14'],
  ['error-constructor', 'node-events/skip-reports-of-errors', 'src/reports.ts:15'],
  ['observing-subscriber', 'nest-event-emitter/caches', 'src/menus.ts:67'],
  ['read-only-request', 'amqplib/answers-that-nobody-reads', 'src/berths.js:33'],
  ['read-only-request', 'golevelup-rabbitmq/reply-handed-on', 'src/rolls.ts:26'],
  ['retry-name', 'amqplib/told-in-a-catch', 'src/loom.js:54'],
  ['outbox-relay', 'pg/relay-that-deletes-first', 'src/relay.ts:24'],
  ['outbox-relay', 'mongoose/new-rows-of-an-outbox', 'src/ferries.ts:24'],
  ['outbox-wake-up', 'bullmq/queue-that-wakes-a-relay', 'src/harvests.ts:27'],
  ['status-column', 'nest-microservices/relay-loop', 'src/pump/pump.ts:13'],
  ['server-start', 'web-frameworks/started-again', 'src/fort.js:18'],
  ['seed-file', 'drizzle/seeds', 'src/seed-database.ts:8'],
];

const notShown: readonly Case[] = [
  ['cache-or-logger', handler(['await context.geocacheRepository.save({});', publish]), 'src/orders.ts:6'],
  ['socket-object', handler([save, `await tradeSocket.emit('placed', {});`]), 'src/orders.ts:6'],
  ['throwing-function', handler([save, 'context.throwDice();', publish]), 'src/orders.ts:7'],
  ['test-file', handler([save, publish], 'src/blood-test.ts'), 'src/blood-test.ts:6'],
  ['docs-folder', handler([save, publish], 'docs/orders.ts'), 'docs/orders.ts:6'],
];

const lowering: readonly Case[] = [
  ['offset-field', 'bullmq/job-that-continues-itself', 'src/census.ts:14'],
  ['cursor-field', 'bullmq/job-that-continues-itself', 'src/census.ts:22'],
  ['attempt-field', 'bullmq/job-that-continues-itself', 'src/census.ts:31'],
  ['reply-topic', 'mqtt/reply-to-a-device', 'src/buoys.js:16'],
];

describe('a heuristic that lowers a finding', () => {
  test.each(lowering)('%s is named in the warning, which is an error when it is off', (id, project, place) => {
    const [on, off] = [scan(project), scan(project, [id])].map(({ findings }) =>
      findings.find(({ publish }) => placeOf(publish) === place),
    );
    expect(on).toMatchObject({ severity: 'warning', warning: { heuristic: id } });
    expect(off).toMatchObject({ id: on?.id, severity: 'error' });
    expect(off).not.toHaveProperty('warning');
  });
});

describe('a heuristic that can hide a finding', () => {
  test.each(shown)('%s is named under safe in %s, and hides nothing when it is off', (id, project, place) => {
    const [on, off] = [scan(project), scan(project, [id])];
    expect(on.safe.find((each) => placeOf(each) === place)).toMatchObject({ heuristic: id });
    expect(reported(on)).not.toContain(place);
    expect(reported(off)).toContain(place);
    expect(off.safe.map(({ heuristic }) => heuristic)).not.toContain(id);
  });

  test.each(notShown)('%s hides nothing when it is off', (id, project, place) => {
    expect(reported(scan(project))).toEqual([]);
    expect(reported(scan(project, [id]))).toContain(place);
  });

  test('is not named where there is no write to hide', () => {
    const { safe } = scan(handler([`await new Queue('metrics').add('metrics', {});`]));
    expect(safe).toMatchObject([{ reason: 'observed-only' }]);
    expect(safe[0]).not.toHaveProperty('heuristic');
  });

  test('is named even if another caller reaches the publish without a write', () => {
    const { safe } = scan(
      handler([
        `await pool.query('INSERT INTO page_cache VALUES (1)'); await announce(); }`,
        `async function announce() { ${publish} }`,
        'export async function repeat() { await announce();',
      ]),
    );
    expect(safe).toMatchObject([{ line: 6, heuristic: 'cache-table' }]);
  });

  test('is named by explain and in the reports for people', () => {
    const result = scan(handler([`await pool.query('INSERT INTO page_cache VALUES (1)');`, publish]));
    const explained = result.safe.map((each) => safeText(each, createStyle(false))).join('');
    expect(explained).toContain('add "cache-table" to "disabledHeuristics"');
    for (const text of [explained, renderMarkdown(result), sampleHtml(result)]) {
      expect(text).toContain('cache-table');
      expect(text).not.toContain(safeReasons['no-write']);
    }
  });

  test('is a field of the JSON report, which fits its schema', () => {
    const report: unknown = JSON.parse(renderJson(scan('dynamodb/skip-caches'), { tool }));
    const validate = new Ajv2020().compile(JSON.parse(readFileSync('schemas/scan.schema.json', 'utf8')));
    expect(validate(report)).toBe(true);
    expect(report).toMatchObject({
      safe: expect.arrayContaining([expect.objectContaining({ reason: 'no-write', heuristic: 'cache-table' })]),
    });
  });

  test('gives way to the next one that applies', () => {
    const project = handler([`await pool.query('INSERT INTO rate_limit_cache VALUES (1)');`, publish]);
    expect(scan(project).safe).toMatchObject([{ heuristic: 'cache-table' }]);
    expect(scan(project, ['cache-table']).safe).toMatchObject([{ heuristic: 'rate-limit-table' }]);
    expect(reported(scan(project, ['cache-table', 'rate-limit-table']))).toEqual(['src/orders.ts:6']);
  });

  test('is not what keeps the generated relay safe', async () => {
    const project = copyApplication('parcels');
    for (const command of ['migration outbox', 'rewrite ParcelsService.pack --to dual-publish', 'relay'])
      await runOk(project, [...command.split(' '), '--write']);
    const { findings } = scan(project, heuristicIds);
    expect(findings).not.toEqual([]);
    expect(findings.filter(({ publish }) => publish.file.startsWith('src/outbox/'))).toEqual([]);
  });

  test('has a case here, a row in the docs and a place in the schema', () => {
    expect([...new Set([...shown, ...notShown, ...lowering].map(([id]) => id))]).toEqual(heuristicIds);
    expect(unlistedHeuristics).toEqual(new Set(notShown.map(([id]) => id)));
    expect(loweringHeuristics).toEqual(new Set(lowering.map(([id]) => id)));
    const rows = readFileSync('docs/reference.md', 'utf8')
      .split(/^## /m)
      .find((section) => section.startsWith('Heuristics'))!
      .replaceAll('`', "'")
      .match(/^\| '.*/gm);
    expect(rows).toEqual(heuristicIds.map((id) => `| '${id}' | ${assumptions[id]} |`));
    expect(JSON.parse(readFileSync('schemas/config.schema.json', 'utf8'))).toMatchObject({
      properties: { disabledHeuristics: { items: { enum: [...heuristicIds, ...guessIds] } } },
    });
  });

  test('is refused in the configuration if its id is unknown', () => {
    expect(() => parseConfig('{ "disabledHeuristics": ["seed-file", "cache-tabel"] }')).toThrow(
      expect.objectContaining({
        message: expect.stringMatching(/'disabledHeuristics\[1\]'.*'cache-tabel'.*Did you mean 'cache-table'\?/),
        hint: expect.stringContaining(heuristicIds.join(', ')),
      }),
    );
  });
});

describe('the rules by name', () => {
  const ruleFiles = ['src/analysis/heuristics/*.ts', 'src/frontends/*/heuristics.ts'];

  test('have unique ids that match their names', async () => {
    const modules = await Promise.all(
      globSync(ruleFiles, { absolute: true }).map((file) => import(file) as Promise<Record<string, Heuristic>>),
    );
    const rules = modules.flatMap((module) => Object.entries(module));
    const ids = rules.map(([, { id }]) => id);
    expect(ids).toEqual(rules.map(([name]) => name.toLowerCase().replaceAll('_', '-')));
    // Each front end knows its own language's test files, under one switch.
    expect(ids.filter((id, index) => ids.indexOf(id) !== index)).toEqual(['test-file']);
    expect(ids).toEqual(expect.arrayContaining([...heuristicIds]));
  });

  // A language or a library spells its names in one way, so a pattern that ignores case is a guess, unless it reads a query.
  test('are the only patterns for words that ignore case', () => {
    const queryReaders = 'src/analysis/domain/{sql,sql-functions,query-languages}.ts';
    const found = globSync('src/{analysis,frontends,ir}/**/*.ts', { ignore: [...ruleFiles, queryReaders] }).flatMap(
      (file) => {
        const text = readFileSync(file, 'utf8');
        const patterns: string[] = [];
        const visit = (node: ts.Node): void => {
          if (ts.isRegularExpressionLiteral(node)) patterns.push(node.text);
          ts.forEachChild(node, visit);
        };
        if (/\/[a-z]*i[a-z]*[.;,)\s]/.test(text)) visit(ts.createSourceFile(file, text, ts.ScriptTarget.Latest));
        return patterns
          .filter((pattern) => /[a-z]{4}.*\/[a-z]*i[a-z]*$/i.test(pattern) && !pattern.includes('\\s'))
          .map((pattern) => `${file}: ${pattern}`);
      },
    );
    expect(found, 'Move these to src/analysis/heuristics').toEqual([]);
  });
});
