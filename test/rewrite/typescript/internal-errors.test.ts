import { describe, expect, it } from 'vitest';
import { analyse } from '../../../src/analysis/analyse.js';
import type { Analysis } from '../../../src/analysis/analysis.js';
import type { Finding, Subscriber } from '../../../src/core/finding.js';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { prepareInbox, prepareRewrite, previewInbox, previewRewrite } from '../../../src/rewrite/execute.js';
import { findLibrary } from '../../../src/workspace/libraries.js';
import { completeConfig, readConfig } from '../../../src/workspace/config.js';
import { openWorkspace } from '../../../src/workspace/disk.js';
import { resolveServices } from '../../../src/workspace/services.js';
import { temporaryProject } from '../../project.js';
import { Shop, shopFiles } from '../../symfony/rewrites.js';
import type { RewriteInput } from '../../../src/rewrite/engine/context.js';

await loadPhpParser();

function open(folder: string): RewriteInput {
  const draft = readConfig(folder, undefined);
  const { caches: _, ...workspace } = openWorkspace(folder, draft);
  const config = completeConfig(draft, workspace);
  return { workspace, config, analysis: analyse(workspace, config) };
}

function fail(): never {
  throw new RangeError('Maximum call stack size exceeded');
}

const nodeService = {
  'package.json': JSON.stringify({ name: 'lifts', dependencies: { pg: '^8.11.0', bullmq: '^5.30.0' } }),
  'src/lifts.js': `const { Pool } = require('pg');
const { Queue, Worker } = require('bullmq');
const pool = new Pool();
const queue = new Queue('lifts');
exports.call = async function call(id) {
  await pool.query('INSERT INTO rides (id) VALUES ($1)', [id]);
  await queue.add('called', { id });
};
new Worker('lifts', async (job) => {
  await pool.query('DELETE FROM rides WHERE id = $1', [job.data.id]);
});
`,
};

describe('an error in one rewrite', () => {
  it.each([
    ['Node', () => temporaryProject(nodeService)],
    ['PHP', () => new Shop(shopFiles(['Direct'])).folder],
  ])('is its refusal while planning %s', async (_, folder) => {
    const intact = open(folder());
    const analysis: Analysis = Object.create(intact.analysis, {
      calls: { value: fail },
      facts: { get: fail },
    }) as Analysis;
    const input = { ...intact, analysis };
    const [finding, subscriber] = [
      analysis.result.findings[0] as Finding,
      analysis.result.subscribers[0] as Subscriber,
    ];

    const outcomes = [
      previewRewrite(input, finding),
      await prepareRewrite(input, [finding], 'dual-publish'),
      previewInbox(input, subscriber),
      await prepareInbox(input, subscriber),
    ];

    expect(outcomes.map(({ reasons }) => reasons.map(({ code }) => code).join())).toEqual(
      Array(4).fill('internal-error'),
    );
    expect(outcomes[0]?.reasons[0]?.message).toContain('Maximum call stack size exceeded');
  });

  it('is its refusal while verifying', async () => {
    const intact = open(new Shop(shopFiles(['Direct'])).folder);
    const finding = intact.analysis.result.findings.find(({ handler }) => handler.name === 'Direct.run') as Finding;

    // Only the verification reports progress.
    const prepared = await prepareRewrite({ ...intact, onProgress: fail }, [finding], 'dual-publish');

    expect(prepared).toMatchObject({ changes: [], codemod: 'symfony-explicit', reasons: [{ code: 'internal-error' }] });
  });
});

it('finds the library of a service that depends on a package named like the root', () => {
  const { workspace, config } = open(
    temporaryProject({
      'package.json': JSON.stringify({ name: 'lifts', version: '2.0.0' }),
      'api/package.json': JSON.stringify({
        name: 'api',
        dependencies: { lifts: '1.0.0', shared: 'workspace:*', pg: '8' },
      }),
      'shared/package.json': JSON.stringify({ name: 'shared' }),
      'shared/rides.js': '',
    }),
  );
  const [first] = resolveServices(workspace, config);
  const service = first && { ...first, root: 'api' };

  expect(service && findLibrary(workspace, service, 'shared/rides.js')).toMatchObject({ root: 'shared' });
});
