// Guesses from names what a "foreign" package, one without an adapter, does.
import { harmless } from '../../adapters/harmless.js';
import { visitSteps } from '../../ir/visit.js';
import { externalOf, UNKNOWN, type Value } from '../domain/values.js';
import {
  ADDRESS_OPTION,
  AGGREGATE_BASE_CLASS,
  BROKER_PACKAGE_WORD,
  BROKER_PUSH_METHOD,
  BUS_PACKAGE_PHRASE,
  BUS_PACKAGE_WORD,
  BUS_UPKEEP_METHOD,
  DATABASE_PACKAGE_PHRASE,
  DATABASE_PACKAGE_WORD,
  EVENT_STORE_PACKAGE,
  HANDLE_GETTER,
  MAIL_PACKAGE_WORD,
  ORM_HANDLE,
  PACKAGE_PUBLISH_METHOD,
  PACKAGE_SEND_METHOD,
  PUBLISH_EXPORT,
} from '../heuristics/unknown-packages.js';
import { listConstructions } from '../symbols/package-instances.js';
import type { ClassRef, Program } from '../symbols/program.js';
import { isCalledAnywhere } from './call-sites.js';
import type { InterpreterState } from './state.js';

/** Joins names in kebab case: `Util.Kafka` and `@acme/service-kit` give the words util, kafka, acme, service, kit. */
function wordsOf(names: readonly string[]): string {
  return names
    .join(' ')
    .replace(/([a-z\d])([A-Z])/g, '$1-$2')
    .replace(/[^A-Za-z\d]+/g, '-')
    .toLowerCase();
}

/** Whether a call looks like a publish, by its name and by `names`: the package's, then its export's. In a "messaging" package, `send` may be mail. */
export function isPublishByName(names: readonly string[], call: string): boolean {
  const words = wordsOf(names);
  const buses = words.split('-').filter((word) => BUS_PACKAGE_WORD.test(word));
  const isOnlyBus = BUS_PACKAGE_PHRASE.test(words) || buses.some((word) => !MAIL_PACKAGE_WORD.test(word));
  return (
    (isOnlyBus && PACKAGE_SEND_METHOD.test(call)) ||
    (PACKAGE_PUBLISH_METHOD.test(call) &&
      (isOnlyBus || buses.length > 0 || [...names.slice(1), call].some((name) => PUBLISH_EXPORT.test(name))))
  );
}

/** Whether a call pushes to a broker. It has to be on an export or its instance, since a call's result may be an array. */
export function isPushToBroker([module, exported]: readonly [string, string], call: string): boolean {
  return (
    exported !== '' &&
    BROKER_PUSH_METHOD.test(call) &&
    wordsOf([module, exported])
      .split('-')
      .some((word) => BROKER_PACKAGE_WORD.test(word))
  );
}

/**
 * Whether a call on an export named exactly like a bus (`Util.Kafka`, not one word of several) may publish: `Kafka.proceed(…)`.
 * If its result is unused and it does not receive, query or set up, it can only be sending a message.
 */
export function mayPublishOnBusExport(exported: string, call: string): boolean {
  const name = exported.slice(exported.lastIndexOf('.') + 1);
  return BUS_PACKAGE_WORD.test(name.toLowerCase()) && !BUS_UPKEEP_METHOD.test(call);
}

/** Whether the project constructs a package's class with the address of a server: `new Bus({ endpoint })`. */
export function isGivenAddress(program: Program, [module, exported]: readonly [string, string]): boolean {
  return listConstructions(program, module, exported)
    .flat()
    .some((arg) => arg.kind === 'object' && arg.properties.some(({ name }) => ADDRESS_OPTION.test(name ?? '')));
}

/** Whether a package's names suggest a database or an event store. */
export function isStoreByName(names: readonly string[]): boolean {
  const words = wordsOf(names);
  return (
    words.split('-').some((word) => DATABASE_PACKAGE_WORD.test(word)) ||
    DATABASE_PACKAGE_PHRASE.test(words) ||
    EVENT_STORE_PACKAGE.test(words)
  );
}

const AGGREGATE = '@nestjs/cqrs:AggregateRoot';

/** Resolves an external base class. Packages built on @nestjs/cqrs re-export its aggregate under any name, such as `ExtendedAggregateRoot`. */
export function foreignBase(
  state: InterpreterState,
  module: string,
  name: string,
): readonly [module: string, name: string] {
  const { catalog } = state;
  const isAggregate =
    catalog.isForeign(module) &&
    catalog.type(AGGREGATE) !== undefined &&
    (AGGREGATE_BASE_CLASS.test(name) || isUsedAsAggregate(state, module, name));
  return isAggregate ? ['@nestjs/cqrs', 'AggregateRoot'] : [module, name];
}

const usedAsAggregate = new WeakMap<Program, Map<string, boolean>>();

/** Whether a subclass of this base calls `this.apply(new OrderPlaced())`, and the project calls `mergeObjectContext` to connect a publisher. */
function isUsedAsAggregate(state: InterpreterState, module: string, name: string): boolean {
  const { program } = state;
  if (!isCalledAnywhere(state, '.mergeObjectContext')) return false;
  const known = usedAsAggregate.getOrInsertComputed(program, () => new Map<string, boolean>());
  const key = `${module}:${name}`;
  return known.getOrInsertComputed(key, () =>
    program.concreteClasses({ kind: 'external', module, name }).some((ref) => appliesEvents(program, ref)),
  );
}

function appliesEvents(program: Program, ref: ClassRef): boolean {
  let isApplying = false;
  for (const { id } of program.classFact(ref).methods) {
    visitSteps(program.functionFact(ref.file, id).body, (e) => {
      isApplying ||=
        e.kind === 'call' &&
        e.callee.kind === 'member' &&
        e.callee.name === 'apply' &&
        e.callee.object.kind === 'this' &&
        e.args[0]?.kind === 'new';
    });
  }
  return isApplying;
}

/** Guesses an ORM handle from a member name of a package that has no adapter: `db.sequelize`, `db.getKnex()`. */
export function foreignHandle(state: InterpreterState, module: string, name: string, isCall = false): Value | null {
  const handle =
    module !== '' && state.catalog.isForeign(module)
      ? ORM_HANDLE.types.get((isCall ? name.replace(HANDLE_GETTER.pattern, '') : name).toLowerCase())
      : undefined;
  return handle === undefined ? null : externalOf(handle, { isUncertain: true });
}

/** Returns an unknown value, tagged with its package if that has no adapter or stores no data. A row's content gets no tag. */
export function unknownOf(state: InterpreterState, module: string): Value {
  if (module === 'database') return UNKNOWN; // the pseudo-module of plain rows
  return state.catalog.isForeign(module) || state.catalog.isOnlyBus(module) || module in harmless
    ? { kind: 'unknown', foreign: module }
    : UNKNOWN;
}
