import { createRandom } from '../grammar.js';

export type Block = readonly Statement[];

/** `pending` only persists; `command` dispatches a synchronous message whose handler saves, and `publishing-command` one whose handler persists and publishes. */
export type WritePath = 'direct' | 'repository' | 'pending' | 'dbal' | 'update' | 'command' | 'publishing-command';
export type PublishPath = 'direct' | 'port' | 'swallowing-port' | 'helper' | 'listener' | 'mail';
export type Stamp = 'none' | 'delay' | 'after-current-bus';
/** How a direct dispatch is written: what else happens to the message, or to the dispatch's result. */
export type Style = 'inline' | 'variable' | 'changed-before' | 'changed-after' | 'envelope' | 'result-used';

export const variableUses = [
  'append',
  'replace',
  'interpolate',
  'destructure',
  'compact',
  'reference',
  'closure',
  'unset',
  'foreach',
] as const;

/** Calls of well-known packages. */
export const outsideShapes = [
  'mail',
  'logged-mail',
  'mail-helper',
  'sms',
  'broadcast',
  'guarded-clear',
  'cache-read',
  'http-get',
  'search',
  'metric',
  'shared-mail',
] as const;

/** Calls that write where the tool cannot see it: a package's service, a callable, a loop over hooks, an SQL function. */
export const unseenShapes = ['service', 'callable', 'hooks', 'hooks-in-helper', 'function'] as const;

/** Where a message stands that tells of a failure, and announces no write. */
export const noticeShapes = ['branch', 'catch', 'helper', 'finally', 'rollback'] as const;

/** One statement of a handler. A condition is data of the request, so the tool cannot know it. */
export type Statement =
  | { readonly kind: 'write'; readonly id: string; readonly path: WritePath }
  | {
      readonly kind: 'publish';
      readonly id: string;
      readonly path: PublishPath;
      readonly stamp: Stamp;
      readonly style: Style;
      readonly isFromFactory?: boolean;
    }
  /** Saves an entity that has recorded two events, and publishes them. */
  | {
      readonly kind: 'aggregate';
      readonly id: string;
      readonly path: 'direct' | 'port';
      readonly flushesItself?: boolean;
    }
  | { readonly kind: 'variable'; readonly id: string; readonly use: (typeof variableUses)[number] }
  | { readonly kind: 'outside'; readonly id: string; readonly shape: (typeof outsideShapes)[number] }
  | { readonly kind: 'unseen'; readonly id: string; readonly shape: (typeof unseenShapes)[number] }
  | { readonly kind: 'slow-read'; readonly id: string; readonly isCaught: boolean }
  | {
      readonly kind: 'notice';
      readonly id: string;
      readonly shape: (typeof noticeShapes)[number];
      readonly isTaken: boolean;
    }
  /** Begins a transaction, and skips its commit if the branch is taken. */
  | { readonly kind: 'left-open'; readonly id: string; readonly isTaken: boolean; readonly body: Block }
  | { readonly kind: 'flush' | 'clear' | 'read' | 'count' | 'assign' | 'external' | 'guard'; readonly id: string }
  | { readonly kind: 'return' | 'throw' | 'continue' | 'break'; readonly id: string; readonly isTaken: boolean }
  | { readonly kind: 'if' | 'else' | 'switch'; readonly id: string; readonly isTaken: boolean; readonly body: Block }
  | { readonly kind: 'loop' | 'call'; readonly id: string; readonly body: Block }
  | {
      readonly kind: 'try';
      readonly id: string;
      /** The last two write: to make up for the error, or in any case. */
      readonly ending: 'swallow' | 'rethrow' | 'finally' | 'compensate' | 'record';
      readonly body: Block;
    }
  | {
      readonly kind: 'transaction';
      readonly id: string;
      readonly form: 'wrap' | 'dbal' | 'manual';
      readonly body: Block;
    };

/** Who calls the handler: a controller; one that then flushes, has a transaction or makes up for an error; a bus with `doctrine_transaction`; or a worker's bus without it. */
export type Caller = 'plain' | 'flushing' | 'wrapped' | 'compensating' | 'middleware' | 'worker';

export interface Program {
  readonly seed: number;
  readonly callers: readonly Caller[];
  /** The property through which it dispatches. */
  readonly bus?: 'bus' | 'flushingBus' | 'workerBus';
  /** The event of Doctrine at which a listener announces its new items. */
  readonly hook?: 'prePersist' | 'preFlush' | 'onFlush';
  /** Whether its owner can truly answer that each message before a write is about that write. */
  readonly mayWait?: boolean;
  readonly body: Block;
}

interface Position {
  readonly depth: number;
  readonly mayReturn: boolean;
  readonly isInLoop: boolean;
}

/** The same seed always gives the same program. It has at least one write and one publish. */
export function generate(seed: number): Program {
  const random = createRandom(seed);
  const chance = (share: number): boolean => random() < share;
  const pick = <T>(...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)] as T;
  let count = 0;
  const id = (): string => `s${(count += 1)}`;
  const noiseShare = pick(0, 0.25, 0.4, 0.55);
  // Such a handler calls Doctrine and Messenger itself, as the explicit form needs it.
  const isDirect = chance(0.35);

  const write = (
    path = isDirect
      ? 'direct'
      : pick<WritePath>('direct', 'direct', 'repository', 'repository', 'dbal', 'update', 'command'),
  ): Statement => ({ kind: 'write', id: id(), path });
  const publish = (): Statement => ({
    kind: 'publish',
    id: id(),
    path: isDirect ? 'direct' : pick('direct', 'direct', 'direct', 'port', 'helper', 'listener', 'swallowing-port'),
    stamp: pick('none', 'none', 'none', 'delay', 'after-current-bus'),
    style: pick(
      'inline',
      'inline',
      'inline',
      'inline',
      'variable',
      'changed-before',
      'changed-after',
      'envelope',
      'result-used',
    ),
  });

  const nest = (at: Position, fill: (inner: Position) => Block): Statement => {
    const depth = at.depth + 1;
    const kind = pick('if', 'if', 'else', 'switch', 'loop', 'loop', 'try', 'try', 'transaction', 'transaction', 'call');
    if (kind === 'switch')
      return { kind, id: id(), isTaken: chance(0.7), body: fill({ ...at, depth, isInLoop: false }) };
    if (kind === 'if' || kind === 'else') return { kind, id: id(), isTaken: chance(0.7), body: fill({ ...at, depth }) };
    if (kind === 'loop') return { kind, id: id(), body: fill({ ...at, depth, isInLoop: true }) };
    if (kind === 'try')
      return {
        kind,
        id: id(),
        ending: pick('swallow', 'rethrow', 'finally', 'compensate', 'record'),
        body: fill({ ...at, depth }),
      };
    const body = fill({ depth, mayReturn: false, isInLoop: false });
    return kind === 'call'
      ? { kind, id: id(), body }
      : { kind, id: id(), form: pick('wrap', 'wrap', 'dbal', 'manual'), body };
  };
  const mayNest = (at: Position, share: number, fill: (inner: Position) => Block): Block =>
    at.depth < 2 && chance(share) ? [nest(at, fill)] : fill(at);

  const other = (at: Position): Statement => {
    if (chance(0.3)) return { kind: 'variable', id: id(), use: pick(...variableUses) };
    if (chance(0.04)) return { kind: 'clear', id: id() };
    const kind = pick('read', 'count', 'assign', 'assign', 'external', 'return', 'throw', 'write', 'publish');
    if (kind === 'write') return write();
    if (kind === 'publish') return publish();
    if (kind === 'throw') return { kind, id: id(), isTaken: chance(0.3) };
    if (kind !== 'return') return { kind, id: id() };
    if (!at.mayReturn) return { kind: 'count', id: id() };
    return { kind: at.isInLoop && chance(0.6) ? pick('continue', 'break') : 'return', id: id(), isTaken: chance(0.3) };
  };
  const noise = (at: Position): Block =>
    chance(noiseShare) ? [...mayNest(at, 0.2, (inner) => [other(inner)]), ...noise(at)] : [];

  // These draw from a sequence of their own, so that a seed keeps the rest of its program.
  const draw = createRandom(seed + 1_000_003);
  let drawn = 0;
  const outside = (): Block => {
    const shape = outsideShapes[Math.floor(draw() * outsideShapes.length * 2.5)];
    return shape === undefined || isDirect ? [] : [{ kind: 'outside', id: `o${(drawn += 1)}`, shape }, ...outside()];
  };

  const dualWrite = (at: Position): Block => {
    const part = (make: () => Statement): Block => mayNest(at, noiseShare / 2, () => [make()]);
    const shape = pick('after', 'after', 'after', 'before', 'aggregate');
    if (shape === 'aggregate') return [{ kind: 'aggregate', id: id(), path: pick('direct', 'port') }, ...noise(at)];
    if (shape === 'after') {
      const guard: Block = at.mayReturn && chance(0.2) ? [{ kind: 'guard', id: id() }] : [];
      const more = (make: () => Statement): Block => (chance(0.25) ? [make(), ...more(make)] : []);
      return [
        ...[...guard, ...more(write), ...part(write), ...noise(at), ...outside()],
        ...[...part(publish), ...more(publish), ...noise(at)],
      ];
    }
    const unflushed = mayNest(at, 0.3, (inner) => [write('pending'), ...noise(inner), publish()]);
    const flush: Statement = { kind: 'flush', id: id() };
    const guarded: Statement = { kind: 'try', id: id(), ending: pick('swallow', 'rethrow'), body: [flush] };
    return [...unflushed, ...noise(at), chance(0.15) ? guarded : flush];
  };

  const top = { depth: 0, mayReturn: true, isInLoop: false };
  const callers =
    isDirect && chance(0.7)
      ? (['plain'] as const)
      : pick<readonly Caller[]>(
          ['plain'],
          ['plain'],
          ['plain'],
          ['compensating'],
          ['plain', 'compensating'],
          ['middleware'],
          ['wrapped'],
          ['plain', 'middleware'],
          ['flushing'],
          ['flushing', 'middleware'],
        );
  const guarded = (): Block => [
    {
      kind: 'try',
      id: id(),
      ending: pick('compensate', 'compensate', 'record'),
      body: dualWrite({ ...top, depth: 1 }),
    },
  ];
  const body = [
    ...noise(top),
    ...(chance(0.15) ? guarded() : mayNest(top, 0.35, dualWrite)),
    ...(chance(0.15) ? mayNest(top, 0.35, dualWrite) : []),
    ...noise(top),
  ];
  // Every other caller flushes by itself.
  const isFlushLeft =
    !callers.some((each) => each === 'plain' || each === 'compensating') &&
    body.at(-1)?.kind === 'flush' &&
    chance(0.6);
  return { seed, callers, body: isFlushLeft ? body.slice(0, -1) : body };
}

export function all(block: Block): Statement[] {
  return block.flatMap((each) => [each, ...('body' in each ? all(each.body) : [])]);
}

/** Returns the programs that are one step simpler. */
export function simplifications(program: Program): Program[] {
  const callers =
    program.callers.length > 1 ? program.callers : program.callers[0] === 'plain' ? [] : (['plain'] as const);
  return [
    ...simplerBlocks(program.body).map((body) => ({ ...program, body })),
    ...callers.map((caller) => ({ ...program, callers: [caller] })),
  ];
}

function simplerBlocks(block: Block): Block[] {
  return block.flatMap((each, at) => {
    const replacements: Block[] = [[]];
    if ('body' in each) replacements.push(each.body, ...simplerBlocks(each.body).map((body) => [{ ...each, body }]));
    if ('path' in each && each.path !== 'direct') replacements.push([{ ...each, path: 'direct' }]);
    if ('stamp' in each && each.stamp !== 'none') replacements.push([{ ...each, stamp: 'none' }]);
    if ('style' in each && each.style !== 'inline') replacements.push([{ ...each, style: 'inline' }]);
    return replacements.map((middle) => [...block.slice(0, at), ...middle, ...block.slice(at + 1)]);
  });
}
