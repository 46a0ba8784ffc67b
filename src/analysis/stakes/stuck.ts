// Tells whether a lost message leaves a row in a state that its subscriber would have ended.
import type { Finding, Publish } from '../../core/finding.js';
import { takesJobs, type JobNames } from '../../core/jobs.js';
import { isSameSpan } from '../../core/place.js';
import type { Stake } from '../../core/stake.js';
import { childrenOf, type Node, type WriteEffect } from '../domain/effects.js';
import { FINAL_STATE } from '../heuristics/stakes.js';
import type { InterpreterState } from '../interpreter/state.js';
import { listStates, type State } from './states.js';

/** A state that a finding's handler gives the rows of a table. */
export interface SetState extends State {
  readonly write: WriteEffect;
}

/** A function that a bus calls with a message. */
export interface Worker extends JobNames {
  readonly name: string;
  readonly file: string;
  readonly line: number;
  readonly bus: string;
  readonly destination: string | null;
  readonly run: () => readonly Node[];
}

/** A write further below the handler, or below the subscriber, belongs to another step than its message. */
const MOST_CALLS = 3;

export function listSetStates(
  { program }: InterpreterState,
  { writes }: Finding,
  effects: readonly WriteEffect[],
): readonly SetState[] {
  return writes
    .filter(({ target, path }) => target !== null && path.length <= MOST_CALLS)
    .flatMap(({ span, target, path }) =>
      effects
        .filter((each) => isSameSpan(each.span, span) && each.target === target)
        .flatMap((write) =>
          listStates(
            program,
            write,
            path.map((call) => call.span),
          ).map((state) => ({ ...state, write })),
        ),
    )
    .filter(({ values }) => values.length > 0);
}

/** Returns a function that finds the subscriber that ends one of the states. */
export function stuckWorkIn(
  { program }: InterpreterState,
  listWorkers: () => readonly Worker[],
): (publish: Publish, states: readonly SetState[]) => Stake | undefined {
  let workers: readonly Worker[] | undefined;
  const writesOf = new Map<Worker, readonly WriteEffect[]>();
  return (publish, all) => {
    const states = all.filter(({ values }) => values.some((value) => !FINAL_STATE.test(value)));
    if (states.length === 0) return undefined;
    for (const worker of findWorkers(publish, (workers ??= listWorkers()))) {
      const writes = writesOf.getOrInsertComputed(worker, () => listWrites(worker.run()));
      for (const { write, column, values } of states) {
        const changes = (other: State): boolean => other.column === column && other.values.join() !== values.join();
        const isEnded = writes.some(
          (each) => each.target === write.target && !isInsert(each) && listStates(program, each).some(changes),
        );
        if (!isEnded) continue;
        const { file, line } = worker;
        const set = `${write.target ?? ''}.${column} at ${values.join(' or ')}`;
        return {
          kind: 'stuck',
          file,
          line,
          text: `A loss can leave ${set}: its subscriber moves that on (${file}:${line}).`,
        };
      }
    }
    return undefined;
  };
}

/** Where no worker names the queue, its own name or that of its file may. */
function findWorkers(publish: Publish, all: readonly Worker[]): readonly Worker[] {
  const { destination, route } = publish;
  const names = [destination, route.pattern, route.routingKey, route.queue].filter((name) => name !== null);
  const takers = all.filter(({ jobs }) => jobs?.includes('*') === true || takesJobs({ jobs }, publish));
  const named = takers.filter((each) => each.destination !== null && names.includes(each.destination));
  if (named.length > 0) return named;
  const words = names.map(toPlainName).filter((word) => word !== '');
  return takers.filter(
    ({ bus, destination: own, name, file }) =>
      own === null &&
      bus === publish.bus &&
      words.some((word) => toPlainName(`${file.split('/').at(-1) ?? ''} ${name}`).includes(word)),
  );
}

export function toPlainName(name: string): string {
  return name.toLowerCase().replace(/[^a-z\d]/g, '');
}

function isInsert({ isInsert, operation }: WriteEffect): boolean {
  return isInsert === true || /^(?:insert|create)/.test(operation);
}

/** Returns the writes of a tree, the nearest first. */
function listWrites(nodes: readonly Node[]): readonly WriteEffect[] {
  const writes = new Set<WriteEffect>();
  const depths = new Map([[nodes, 0]]);
  for (const [body, depth] of depths)
    for (const node of body) {
      if (node.kind === 'write') writes.add(node);
      const below = depth + Number(node.kind === 'call' && node.callee === node.home);
      for (const child of below > MOST_CALLS ? [] : childrenOf(node)) depths.getOrInsert(child, below);
    }
  return [...writes];
}
