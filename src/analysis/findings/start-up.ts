import type { DisabledHeuristics, HeuristicId } from '../../core/heuristic.js';
import { oncePerText } from '../../core/memo.js';
import type { Expression, Step } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import type { Pair } from '../domain/occurrences.js';
import { SEED_FILE, SERVER_START } from '../heuristics/control-flow.js';
import type { InterpreterState } from '../interpreter/state.js';
import { commonStackDepth } from '../paths/stack-depth.js';
import { functionKey, MODULE } from '../symbols/keys.js';
import type { EntryWalk } from './findings.js';

/**
 * Where a service starts: the code that has it listen, and what runs once it does, `app.listen(port, async () => …)`. One that has no port, such as a worker, starts at the top
 * of the file that hears when it is to stop. By the place of each function.
 */
export function findStarts(state: InterpreterState): ReadonlySet<string> {
  const starts = new Set<string>();
  if (state.disabledHeuristics.has(SERVER_START.id)) return starts;
  for (const { file, functions, top } of state.program.files.values()) {
    if (
      listensIn(top).length > 0 ||
      [top, ...functions.map(({ body }) => body)].some((steps) => callsIn(steps, isStopHeard).length > 0)
    )
      starts.add(file);
    for (const fact of functions) {
      const calls = listensIn(fact.body);
      const given = calls.flatMap(({ args }) =>
        args.flatMap((arg) => (arg.kind === 'function' ? (functions[arg.id] ?? []) : [])),
      );
      for (const each of calls.length > 0 ? [fact, ...given] : []) starts.add(functionKey(file, each.start));
    }
  }
  return starts;
}

type CallExpression = Extract<Expression, { kind: 'call' }>;

function listensIn(steps: readonly Step[]): readonly CallExpression[] {
  return callsIn(steps, isListen);
}

function callsIn(steps: readonly Step[], isMeant: (call: CallExpression) => boolean): readonly CallExpression[] {
  const found: CallExpression[] = [];
  visitSteps(steps, (e) => {
    if (e.kind === 'call' && isMeant(e)) found.push(e);
  });
  return found;
}

/** `server.listen(port)`, and not `db.listen('orders', notify)`, which subscribes. */
function isListen(e: CallExpression): boolean {
  return (
    e.callee.kind === 'member' &&
    SERVER_START.test(e.callee.name) &&
    e.callee.object.kind !== 'this' &&
    e.args[0]?.kind !== 'string' &&
    e.args[0]?.kind !== 'function'
  );
}

/** `process.on('SIGTERM', stop)`, `signals.forEach((signal) => process.once(signal, stop))` */
function isStopHeard({ callee, args: [event] }: CallExpression): boolean {
  if (
    callee.kind !== 'member' ||
    callee.object.kind !== 'name' ||
    callee.object.name !== 'process' ||
    !/^on(?:ce)?$/.test(callee.name)
  )
    return false;
  return event?.kind === 'name' || (event?.kind === 'string' && /^SIG(?:TERM|INT)$/.test(event.value));
}

const isSeed = oncePerText((file) => SEED_FILE.test(file));

/** Returns the rule by which a write and a publish are two steps of a start, or of a script that fills the database: running it again repeats both. */
export function findStartUpRule(
  { starts, disabled }: { readonly starts: ReadonlySet<string>; readonly disabled: DisabledHeuristics },
  { ref, entry }: Pick<EntryWalk, 'ref' | 'entry'>,
  pair: Pair,
): HeuristicId | undefined {
  if (entry === 'unknown' && isSeed(ref.file) && !disabled.has(SEED_FILE.id)) return SEED_FILE.id;
  if (starts.size === 0) return undefined;
  const around = pair.publish.stack[commonStackDepth(pair) - 1]?.callee ?? ref;
  return starts.has(around.name === MODULE ? around.file : functionKey(around.file, around.span.start))
    ? SERVER_START.id
    : undefined;
}
