// Reads `BullModule.registerQueue({ name, processors })`. A processor is a function, a path, or an object with either.
import type { Expression, FileFacts } from '../../../ir/facts.js';
import { visitFile } from '../../../ir/visit.js';
import { externalOf } from '../../domain/values.js';
import { writtenAt } from '../../interpreter/arguments.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { moduleFrame } from '../../interpreter/modules.js';
import { lineAt, type InterpreterState } from '../../interpreter/state.js';
import { noteSubscribers } from './subscriptions.js';

const MODULES = ['@nestjs/bull', '@nestjs/bullmq'];
const WORKER = 'bullmq:Worker';
const PLAIN_CALL = { typeArgs: [], awaited: false, waited: false, discarded: false, kept: null, tagged: false };

/** Records each processor as the `new Worker(name, processor)` that Nest makes of it. */
export function noteNestProcessors(state: InterpreterState, facts: FileFacts): void {
  const matcher = state.catalog.subscriberCall(WORKER, '');
  if (matcher === undefined || !MODULES.some((each) => state.program.importedModules().has(each))) return;
  const importsBull = facts.imports.some(({ module }) => MODULES.includes(module));
  const frame = moduleFrame(state, facts.file);
  const objects: Expression[] = [];
  visitFile(facts, (e) => void (e.kind === 'object' && objects.push(e)));
  for (const options of objects) {
    const list = findProperty(options, 'processors');
    if (list === null) continue;
    // With `registerQueueAsync`, the name stands beside the factory.
    const [name] = [options, ...objects.filter(({ start, end }) => start < options.start && options.end < end)].flatMap(
      (each) => findProperty(each, 'name') ?? [],
    );
    if (name === undefined && !importsBull) continue;
    const queue = name === undefined ? undefined : evaluate(state, frame, name);
    const worker = externalOf(WORKER, { target: queue?.kind === 'string' ? queue.value : null });
    for (const item of list.kind === 'array' ? list.items : [list]) {
      const args = [name ?? item, findProperty(item, 'path') ?? findProperty(item, 'callback') ?? item];
      const { start, end } = item;
      noteSubscribers(state, frame, matcher, worker, {
        fact: { ...PLAIN_CALL, kind: 'call', callee: item, args, start, end, line: lineAt(state, facts.file, start) },
        args: args.map((each) => evaluate(state, frame, each)),
        receiver: null,
        method: null,
      });
    }
  }
}

function findProperty(object: Expression, property: string): Expression | null {
  return writtenAt([object], { argument: 0, property });
}
