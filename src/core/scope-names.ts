// The names of the runtime's functions that open a scope. A decorator has its function's name with a capital letter.

/** These take a route or a list, then optional options, then the work. They open a scope of one write, at this stage. */
const STAGES: ReadonlyMap<string, 'dual-publish' | 'outbox-only'> = new Map([
  ['dualPublish', 'dual-publish'],
  ['DualPublish', 'dual-publish'],
  ['storeOnly', 'outbox-only'],
  ['StoreOnly', 'outbox-only'],
]);

export const OUTBOX_SCOPE_NAMES: readonly string[] = ['withOutbox', 'WithOutbox', ...STAGES.keys()];

export const SCOPE_NAMES: readonly string[] = [...OUTBOX_SCOPE_NAMES, 'withInbox'];

/** The runtime's functions that a patch puts around one call or value. */
export const WRAPPER_NAMES = 'capture|captureCall|afterCommit|waitFor|harmless|outsideScope|enlist';

/** The functions that take a subscriber's work. */
export function isInboxName(name: string): boolean {
  return name === 'withInbox' || name === 'skipDuplicates';
}

/** Matches the start of a call of a scope in source text, but not that of a method with such a name. */
export const SCOPE_CALL = new RegExp(
  String.raw`(?:\b[wW]ith(?:Out|In)box|(?<![\w$.])(?:${[...STAGES.keys()].join('|')}))\(`,
);

/** Like `SCOPE_CALL`, and also for the call of the explicit form, once that has a route. */
export const REWRITE_CALL = new RegExp(String.raw`${SCOPE_CALL.source}|\boutboxEvent[(<](?!\[\])`);

/** Returns the stage that a name implies. Null for `withOutbox`, which takes it as an option, and for any other name. */
export function findImpliedStage(name: string): 'dual-publish' | 'outbox-only' | null {
  return STAGES.get(name) ?? null;
}

/** The functions to which a service passes its pool. Each returns it. Only `joinPool` hooks it. */
export type PoolCall = 'joinPool' | 'registerDatabase';

/** Matches the name of either. */
export const POOL_CALL = '(?:joinPool|registerDatabase)';

export function isPoolCall(name: string): name is PoolCall {
  return name === 'joinPool' || name === 'registerDatabase';
}

/** Whether a text has this pattern, in which `%` stands for the name of either. */
export function hasPoolCall(text: string, pattern: string): boolean {
  return ['joinPool', 'registerDatabase'].some((name) => text.includes(pattern.replace('%', name)));
}
