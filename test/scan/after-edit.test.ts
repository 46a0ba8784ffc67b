import { describe, expect, test } from 'vitest';
import { orderProject } from '../cli/project.js';
import { createRandom } from '../oracle/grammar.js';
import { repetitions } from '../repetitions.js';
import { editAtRandom, filesOf, fixtures, padded, scanned, type Choose } from './random-edits.js';

const service = 'src/order.service.ts';
const source = orderProject[service] as string;

describe('a scan after an edit equals a cold scan', () => {
  const project = padded({ ...orderProject, 'src/log.ts': 'export function log() {}' });
  const before = scanned(project);

  test('with no edit, from the cache', () => {
    expect(before.edited(project)).toEqual({ isWhole: false, said: before.said });
  });

  test.each([
    ['a comment', `// Orders.\n\n${source}`],
    ['a log', source.replace('    this.client.emit', "    console.log('saved');\n$&")],
    ['a new function', `${source}function total(lines) { return lines.map((line) => line.price); }`],
    ['another event', source.replace('order.placed', 'order.taken')],
    ['an early return', source.replace('    this.client.emit', '    return;\n$&')],
    ['another import', source.replace("'typeorm'", "'./log'")],
  ])('with %s', (_, text) => {
    const files = { ...project, [service]: text };
    expect(before.edited(files)).toEqual({ isWhole: true, said: scanned(files).said });
  });

  function compare(folder: string, choose: Choose, edits: number): void {
    const files = padded(filesOf(folder));
    const original = scanned(files);
    for (let count = 0; count < edits; count += 1) {
      const edit = editAtRandom(files, choose);
      const cold = scanned(edit.files);
      const [done, undone] = [original.edited(edit.files), cold.edited(files)];
      expect(done.said, `${folder}/${edit.description}`).toEqual(cold.said);
      expect(undone.said, `undoing ${folder}/${edit.description}`).toEqual(original.said);
    }
  }

  function chooser(seed: number): Choose {
    const random = createRandom(seed);
    return (items) => items[Math.floor(random() * items.length)] as (typeof items)[number];
  }

  test.each([1, ...repetitions(...Array.from({ length: 30 }, (_, at) => at + 2))])(
    'with random edits of the fixtures, seed %i',
    (seed) => {
      const [choose, folders] = [chooser(seed), fixtures()];
      for (let count = 0; count < 30; count += 1) compare(choose(folders), choose, 2);
    },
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
