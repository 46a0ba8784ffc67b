import { posix } from 'node:path';
import type { Config, WrapperConfig } from '../../core/config.js';
import { packageName } from '../../ir/modules.js';
import { functionRef, type InterpreterState, type SpecialFunction } from '../interpreter/state.js';
import type { Program } from '../symbols/program.js';
import { wrappedFunctions } from '../symbols/wrappers.js';

/** Exports of the generated outbox code, by the name of their module. */
const GENERATED = [
  { file: 'store', name: 'store', kind: 'store' },
  { file: 'store', name: 'storeAll', kind: 'store-all' },
  { file: 'inbox', name: 'isFirstDelivery', kind: 'guard' },
  { file: 'integration-event', name: 'integrationEvent', kind: 'event' },
  { file: 'outbox-event', name: 'outboxEvent', kind: 'outbox-event' },
  { file: 'scope/explicit/transaction', name: 'transaction', kind: 'transaction' },
  { file: 'register-database', name: 'registerDatabase', kind: 'join-pool' },
  { file: 'register-shared', name: 'registerDatabase', kind: 'join-pool' },
  { file: 'scope', name: 'withOutbox', kind: 'with-outbox' },
  { file: 'scope', name: 'dualPublish', kind: 'dual-publish' },
  { file: 'scope', name: 'storeOnly', kind: 'outbox-only' },
  { file: 'with-inbox', name: 'withInbox', kind: 'with-inbox' },
  { file: 'skip-duplicates', name: 'skipDuplicates', kind: 'claim' },
  { file: 'scope', name: 'waitFor', kind: 'wait-for' },
  { file: 'scope', name: 'commitSoFar', kind: 'commit-so-far' },
  { file: 'scope', name: 'afterCommit', kind: 'after-commit' },
  { file: 'enlist', name: 'enlist', kind: 'enlist' },
  { file: 'join', name: 'joinPool', kind: 'join-pool' },
  { file: 'join-shared', name: 'joinPool', kind: 'join-pool' },
  { file: 'capture', name: 'capture', kind: 'capture' },
  { file: 'capture', name: 'captureCall', kind: 'capture-call' },
  { file: 'capture', name: 'sendAs', kind: 'send-as' },
  { file: 'harmless', name: 'harmless', kind: 'harmless' },
  { file: 'outside-scope', name: 'outsideScope', kind: 'wait-for' },
  { file: 'store-ahead', name: 'storeAhead', kind: 'wait-for' },
  { file: 'legacy-send', name: 'noteSend', kind: 'note-send' },
] as const;

const inBothLanguages = (stem: string): string[] => [`${stem}.ts`, `${stem}.js`];

interface Project {
  readonly program: Program;
  readonly config: Config;
  /** Folders of the generated code. */
  readonly outboxes: readonly string[];
  /** Those of them that belong to shared libraries. */
  readonly libraries: readonly string[];
  readonly isRuntime: (file: string) => boolean;
  /** Whether some manifest of the project asks for a package. */
  readonly isDependency: (name: string) => boolean;
}

/** Finds the functions that mean something by themselves: the generated outbox code of each service, and configured wrappers. */
export function specialFunctions({
  program,
  config,
  outboxes,
  libraries,
  isRuntime,
  isDependency,
}: Project): Pick<InterpreterState, 'special' | 'specialExternal' | 'isScopeRuntime'> {
  const byFile = new Map<string, Map<string, SpecialFunction>>();
  const inFile = (file: string): Map<string, SpecialFunction> => byFile.getOrInsertComputed(file, () => new Map());
  for (const outbox of outboxes) {
    for (const { file, name, kind } of GENERATED)
      for (const each of inBothLanguages(file)) inFile(posix.join(outbox, each)).set(name, { kind });
  }
  const byModule = new Map<string, SpecialFunction>();
  const imported = new Set([...program.importedModules()].map(packageName));
  const isPackage = (name: string): boolean => imported.has(name) || isDependency(name);
  const add = (wrapper: WrapperConfig, path: string, specialOf: (name: string) => SpecialFunction): void => {
    const name = wrapper.method === undefined ? wrapper.export : `${wrapper.export}.${wrapper.method}`;
    const functions = wrappedFunctions(program, isPackage, { wrapper, path });
    if (functions === null) byModule.set(`${packageName(wrapper.module)}#${name}`, specialOf(name));
    for (const { file, id } of functions ?? [])
      inFile(file).set(functionRef({ program }, file, program.functionFact(file, id)).name, specialOf(name));
  };
  config.publishers.forEach((wrapper, index) =>
    add(wrapper, `publishers[${index}]`, (name) => ({
      kind: 'publish',
      transport: wrapper.transport ?? 'broker',
      name,
    })),
  );
  config.writers.forEach((wrapper, index) => add(wrapper, `writers[${index}]`, (name) => ({ kind: 'write', name })));
  return {
    // A library's generated files only pass calls on.
    isScopeRuntime: (file) => isRuntime(file) || libraries.some((outbox) => file.startsWith(`${outbox}/`)),
    special: (file, name) => byFile.get(file)?.get(name),
    specialExternal: (module, name) => byModule.get(`${module}#${name}`),
  };
}
