/** What names of packages and of calls tell by themselves. */
import type { StackAdapter } from './adapter.js';
import type { Catalog, CatalogEffect } from './catalog.js';
import type { TypeShape } from './type-shape.js';

/** Whether a package without an adapter brings an emitter, by its names: `pattern-emitter`, `@acme/kit:AsyncEventEmitter`. Those of sockets emit to browsers. */
export function isCalledEmitter(name: string): boolean {
  const [module, exported] = [name.slice(0, name.lastIndexOf(':')), name.slice(name.lastIndexOf(':') + 1)];
  if (/socket/i.test(module)) return false;
  return exported === 'default' || exported === '*'
    ? /(?:^|[-_./])\w*emitter\d?$/i.test(module)
    : /^\w*Emitter\d?$/.test(exported);
}

/** Whether a package without an adapter brings a decorator that runs a method in a transaction, by its name: `@acme/kit:Transactional`. */
export function isCalledTransactional(name: string): boolean {
  return name.endsWith(':Transactional');
}

/** Names of publishes that by themselves say nothing: everything has methods of these names. */
const EVERYDAY: ReadonlySet<string> = new Set([
  '',
  'add',
  'addBulk',
  'set',
  'send',
  'save',
  'start',
  'insert',
  'forward',
  'input',
  'write',
  'push',
  'create',
  'notify',
  'trigger',
  'signal',
  'batch',
  'enqueue',
  'saveAll',
  'schedule',
  'post',
  'delay',
  'createMessage',
  'lpush',
  'rpush',
  'lPush',
  'rPush',
]);

/** Names of members with an effect, `type.member`, and of those that give something of a known type: `collection`, `getRepository`. */
export function callsToEffects(
  types: ReadonlyMap<string, TypeShape>,
  withEffect: readonly string[],
): Catalog['isEffectName'] {
  const giving = [...types.values()].flatMap(({ members }) =>
    Object.keys(members)
      .filter((key) => key.endsWith('()'))
      .map((key) => key.slice(0, -2)),
  );
  const names = new Set([...giving, ...withEffect.map((key) => key.slice(key.lastIndexOf('.') + 1))]);
  return (member) => names.has(member);
}

/** What the name of a call tells where nothing is known of what it is called on. */
export function tellingNames(
  adapters: readonly StackAdapter[],
  effects: Parameters<typeof namesOfPublishes>[0],
): Pick<Catalog, 'isPublishName' | 'ownerOfWrite'> {
  const publishes = namesOfPublishes(effects);
  const writes = new Map(adapters.flatMap((a) => (a.unmistakable ?? []).map((member) => [member, a.name] as const)));
  return { isPublishName: (member) => publishes.has(member), ownerOfWrite: (member) => writes.get(member) };
}

/** Names of members by which adapters know a publish to a broker. */
function namesOfPublishes(effects: readonly CatalogEffect[]): ReadonlySet<string> {
  return new Set(
    effects.flatMap(({ matcher }) =>
      matcher.effect === 'publish' && matcher.transport === 'broker'
        ? matcher.call.filter((call) => !EVERYDAY.has(call))
        : [],
    ),
  );
}

/** Effects of members whose names only begin as the matchers say. */
export function prefixFinder(
  effects: ReadonlyMap<string, CatalogEffect>,
  types: ReadonlyMap<string, TypeShape>,
): Catalog['effect'] {
  const prefixed = new Map(
    [...effects].flatMap(([key, effect]) =>
      'prefixes' in effect.matcher ? [[key.slice(0, key.lastIndexOf('.')), effect] as const] : [],
    ),
  );
  return (type, member) => {
    const effect = prefixed.get(type);
    const prefixes = effect !== undefined && 'prefixes' in effect.matcher ? (effect.matcher.prefixes ?? []) : [];
    const isListed = types.get(type)?.members[`${member}()`] !== undefined;
    return !isListed &&
      prefixes.some((prefix) => member.startsWith(prefix) && /^[A-Z]/.test(member.slice(prefix.length)))
      ? effect
      : undefined;
  };
}
