import type { FunctionFact } from '../../ir/facts.js';
import { childrenOf, hasKind, kindsIn, type Node } from '../domain/effects.js';
import type { InterpreterState } from '../interpreter/state.js';
import { functionKey } from '../symbols/keys.js';
import { listenersOf } from './subscribers.js';

type Scope = Extract<Node, { kind: 'scope' }>;

/** What a function does, in the transaction that a bus of commands runs it in. */
export type InDispatch = (file: string, fact: FunctionFact, nodes: readonly Node[]) => readonly Node[];

/** Finds handlers whose commands are all sent within a transaction, `em.transactional(() => commandBus.execute(command))`: by themselves, they would seem to run in none. */
export function dispatchedInside(state: InterpreterState, functions: readonly (readonly Node[])[]): InDispatch {
  const scopes = scopesOfCommands(functions);
  if (scopes.size === 0) return (_file, _fact, nodes) => nodes;
  const known = new Map(
    listenersOf(state).flatMap(({ value, bus, destination }) => {
      const scope = scopes.get(`${bus}:${destination ?? ''}`);
      return scope === undefined ? [] : [[functionKey(value.file, value.id), scope] as const];
    }),
  );
  return (file, fact, nodes) => {
    const scope = known.get(functionKey(file, fact.id));
    return scope === undefined ? nodes : [{ ...scope, body: nodes }];
  };
}

/** The transaction in which each command is sent, by its bus and name; those that are also sent in none are left out. */
function scopesOfCommands(functions: readonly (readonly Node[])[]): ReadonlyMap<string, Scope> {
  const found = new Map<string, Scope | null>();
  const seen = { inside: new Set<readonly Node[]>(), outside: new Set<readonly Node[]>() };
  const visit = (nodes: readonly Node[], scope: Scope | null): void => {
    const visited = scope === null ? seen.outside : seen.inside;
    if (visited.has(nodes) || !hasKind(kindsIn(nodes), 'publish')) return;
    visited.add(nodes);
    for (const node of nodes) {
      if (node.kind === 'publish' && node.isRequest && node.transport === 'in-process' && node.destination !== null) {
        const key = `${node.bus}:${node.destination}`;
        found.set(key, scope === null || found.get(key) === null ? null : scope);
      }
      const inner =
        node.kind === 'scope' && node.ambient !== 'no'
          ? node
          : node.kind === 'outside' || node.kind === 'deferred'
            ? null
            : scope;
      for (const each of childrenOf(node)) visit(each, inner);
    }
  };
  for (const nodes of functions) visit(nodes, null);
  return new Map([...found].flatMap(([key, scope]) => (scope === null ? [] : [[key, scope] as const])));
}
