import type { Catalog } from '../../../adapters/catalog.js';
import type { CallFact, Expression } from '../../../ir/facts.js';
import { dotted, visitFile } from '../../../ir/visit.js';
import { functionKey } from '../../symbols/keys.js';
import { symbolKey, type Program } from '../../symbols/program.js';
import { tokenKey } from '../../symbols/tokens.js';
import { collectBindings, type Bindings } from './containers.js';
import type { Factories } from './state.js';

const USES = [
  ['useClass', 'class'],
  ['useExisting', 'existing'],
  ['useFactory', 'factory'],
  ['useValue', 'value'],
] as const;

/** Collects, by token, every Nest provider `{ provide, useClass | useExisting | useFactory | useValue }` and every container binding. */
export function collectProviders(program: Program, catalog: Catalog): Bindings & { readonly factories: Factories } {
  const bindings = collectBindings(program, catalog);
  const { providers } = bindings;
  const factories = new Map<string, { file: string; tokens: readonly Expression[] }[]>();
  for (const facts of program.files.values()) {
    visitFile(facts, (expression) => {
      if (expression.kind === 'call') noteRegistered(program, catalog, facts.file, expression, providers);
      if (expression.kind !== 'object') return;
      const property = (name: string): Expression | undefined =>
        expression.properties.find((p) => p.name === name)?.value;
      const provide = property('provide');
      const token = provide === undefined ? null : tokenKey(program, facts.file, provide);
      if (token === null) return;
      const [factory, inject] = [keyOfFunction(program, facts.file, property('useFactory')), property('inject')];
      if (factory !== null && inject?.kind === 'array')
        factories.getOrInsertComputed(factory, () => []).push({ file: facts.file, tokens: inject.items });
      for (const [name, use] of USES) {
        const value = property(name);
        if (value !== undefined)
          providers.set(token, [
            ...(providers.get(token) ?? []),
            { file: facts.file, use, of: value, home: null, container: null },
          ]);
      }
    });
  }
  return { ...bindings, factories };
}

/** Returns the key of an inline or named function, or null for any other expression. */
function keyOfFunction(program: Program, file: string, e: Expression | undefined): string | null {
  if (e?.kind === 'function') return functionKey(file, e.id);
  const symbol = e === undefined ? null : program.lookup(file, dotted(e) ?? '');
  return symbol?.kind === 'function' ? functionKey(symbol.file, symbol.id) : null;
}

/** Binds each client's `name` to the client type that a library module creates: `ClientsModule.register([{ name: 'ORDERS', transport }])`. */
function noteRegistered(
  program: Program,
  catalog: Catalog,
  file: string,
  { callee, args: [firstArg] }: CallFact,
  providers: Bindings['providers'],
): void {
  const name = firstArg === undefined ? null : dotted(callee);
  const symbol = name === null ? null : program.lookup(file, name);
  const clientType = symbol?.kind === 'external' ? catalog.registers(symbolKey(symbol)) : undefined;
  if (clientType === undefined) return;
  const clients =
    firstArg?.kind === 'object' ? firstArg.properties.find((property) => property.name === 'clients')?.value : firstArg;
  for (const client of clients?.kind === 'array' ? clients.items : []) {
    const clientName =
      client.kind === 'object' ? client.properties.find((property) => property.name === 'name')?.value : undefined;
    const token = clientName === undefined ? null : tokenKey(program, file, clientName);
    const colon = clientType.lastIndexOf(':');
    if (token !== null)
      providers.set(token, [
        ...(providers.get(token) ?? []),
        {
          file,
          use: 'value',
          of: { symbol: { kind: 'external', module: clientType.slice(0, colon), name: clientType.slice(colon + 1) } },
          home: null,
          container: null,
        },
      ]);
  }
}
