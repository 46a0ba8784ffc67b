import { describe, expect, test } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { outboxify } from '../cli/in-process.js';
import { orderProject } from '../cli/project.js';
import { createRandom } from '../oracle/grammar.js';
import { temporaryProject } from '../project.js';
import { repetitions } from '../repetitions.js';
import { editAtRandom, filesOf, fixtures, padded, scanned, type Choose, type Files } from './random-edits.js';

const service = 'src/order.service.ts';
const source = orderProject[service] as string;

describe('a scan after an edit equals a cold scan', () => {
  const project = padded({ ...orderProject, 'src/log.ts': 'export function log() {}' });
  const before = scanned(project);

  test.each([
    ['a comment', `// Orders.\n\n${source}`, false],
    ['a log', source.replace('    this.client.emit', "    console.log('saved');\n$&"), false],
    ['a new function', `${source}function total(lines) { return lines.map((line) => line.price); }`, false],
    ['another event', source.replace('order.placed', 'order.taken'), true],
    ['an early return', source.replace('    this.client.emit', '    return;\n$&'), true],
    ['another import', source.replace("'typeorm'", "'./log'"), true],
  ])('with %s', (_, text, isWhole) => {
    const files = { ...project, [service]: text };
    expect(before.edited(files)).toEqual({ isWhole, said: scanned(files).said });
  });

  /** Returns how many of the scans did without the whole analysis. */
  function compare(folder: string, choose: Choose, edits: number): number {
    const files = padded(filesOf(folder));
    const original = scanned(files);
    return Array.from({ length: edits }, () => {
      const edit = editAtRandom(files, choose);
      const cold = scanned(edit.files);
      const [done, undone] = [original.edited(edit.files), cold.edited(files)];
      expect(done.said, `${folder}/${edit.description}`).toEqual(cold.said);
      expect(undone.said, `undoing ${folder}/${edit.description}`).toEqual(original.said);
      return [done, undone].filter(({ isWhole }) => !isWhole);
    }).flat().length;
  }

  function chooser(seed: number): Choose {
    const random = createRandom(seed);
    return (items) => items[Math.floor(random() * items.length)] as (typeof items)[number];
  }

  test.each([1, ...repetitions(...Array.from({ length: 30 }, (_, at) => at + 2))])(
    'with random edits of the fixtures, seed %i',
    (seed) => {
      const [choose, folders] = [chooser(seed), fixtures()];
      const counts = Array.from({ length: 30 }, () => compare(choose(folders), choose, 2));
      expect(counts.filter((count) => count > 0).length).toBeGreaterThan(2);
    },
    120_000,
  );

  test.each([
    ['function-helpers/groups-of-plug-ins', 'host.js', 'plugIn.notices', 'undefined'],
    ['nest/decorators-that-ask-for-a-token', 'src/ports.ts', 'return Inject(token)', 'return Inject(undefined)'],
    ['sequelize/models-of-the-connection', 'src/models/stone.js', 'const { Sack } = this.sequelize.models;', ''],
    ['nest-cqrs/basic', 'src/arrivals.handler.ts', /^/, '\n\n'],
    ['pg/events-told-to-observers', 'src/locks.ts', 'id: lock.id', 'other: 1'],
    ['pg/modules-put-together', 'src/kilns/changing.js', /$/, 'export function total() { return 1; }'],
  ])('with an edit that reaches beyond the entries that run it, in %s', (fixture, file, from, to) => {
    const files = padded(filesOf(`fixtures/scan/${fixture}`));
    const edited = { ...files, [file]: (files[file] as string).replace(from, to) };
    const [original, cold] = [scanned(files), scanned(edited)];
    expect(cold.said).not.toEqual(original.said);
    expect(original.edited(edited).said).toEqual(cold.said);
    expect(cold.edited(files).said).toEqual(original.said);
  });
});

describe('the analysis that verifies a rewrite in a large project', () => {
  const twin = source.replaceAll('OrderService', 'ReturnService');
  const project = padded({ ...orderProject, 'src/return.service.ts': twin }, 300);

  function stagesAfter(before: Files, after: Files) {
    const edited = Object.keys(after).filter((file) => after[file] !== before[file]);
    const workspace = memoryWorkspace(after);
    const part = analyse(memoryWorkspace(before), defaultConfig).afterEdit?.(workspace, edited);
    return [part, analyse(workspace, defaultConfig)].map((analysis) =>
      analysis?.result.findings.map(({ id, handler, stage }) => `${handler.name} ${stage} ${id}`).sort(),
    );
  }

  test('finds what the whole analysis finds', async () => {
    const cwd = temporaryProject(project);
    await outboxify('migration outbox --tool sql --write'.split(' '), { cwd });
    const before = filesOf(cwd);
    await outboxify('rewrite OrderService.place --to dual-publish --write'.split(' '), { cwd });
    const scripts = Object.entries(filesOf(cwd)).filter(([file]) => file.endsWith('.ts'));

    const [part, whole] = stagesAfter(before, { ...before, ...Object.fromEntries(scripts) });

    expect(part).toEqual(whole);
    expect(part?.join()).toMatch(/OrderService.place dual-publish.*ReturnService.place legacy/);
  });

  test('sees a dual write that the edit gives to a caller in another file', () => {
    const caller = `import { Repository } from 'typeorm';
import { Order } from './order';
import { OrderService } from './order.service';
export class Shop {
  constructor(private readonly orders: Repository<Order>, private readonly service: OrderService) {}
  async open(order: Order) { await this.orders.save(order); await this.service.announce(); }
}`;
    const after = { ...project, 'src/shop.ts': caller };

    const [part, whole] = stagesAfter(
      { ...after, [service]: source.replace("this.client.emit('shop.opened', {});", '') },
      after,
    );

    expect(part).toEqual(whole);
    expect(part?.join()).toContain('Shop.open legacy');
  });

  test.each([
    ['a manifest', 'package.json', '{}'],
    ['an import', service, source.replace("'typeorm'", "'./order'")],
    ['a declaration', 'src/order.ts', (orderProject['src/order.ts'] as string).replace('export class', 'class')],
  ])('is the whole one if %s changes', (_, file, text) => {
    expect(stagesAfter(project, { ...project, [file]: text })[0]).toBeUndefined();
  });
});
