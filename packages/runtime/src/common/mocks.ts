// Detects test runners and mocked broker clients, so that a service's tests keep working after a rewrite.

type Members = Readonly<Record<string, unknown>>;

const membersOf = (value: unknown): Members => Object(value) as Members;

/** Whether this process runs tests with Jest, Vitest, Node's own runner, Mocha or Jasmine. */
export const isTestRun =
  process.env['JEST_WORKER_ID'] !== undefined ||
  process.env['NODE_TEST_CONTEXT'] !== undefined ||
  '__vitest_worker__' in globalThis ||
  ['describe', 'it'].every((name) => typeof membersOf(globalThis)[name] === 'function');

/**
 * Tells whether a test has replaced a client's method. A `mock` has no broker behind it. A `spy` sits on an object with
 * real methods, and may pass the call on. Returns null for any other client.
 */
export function findMock(client: unknown, method: string): 'mock' | 'spy' | null {
  const members = membersOf(client);
  if (isMockFunction(members[method])) return hasRealMethods(members) ? 'spy' : 'mock';
  // An in-memory broker, such as ioredis-mock, passes the message on to its subscribers.
  return isTestRun && /Mock|Fake|Stub/.test(String(membersOf(members['constructor'])['name'])) ? 'spy' : null;
}

/** The marks are compared by value, because a real client may be a proxy that has every property. */
function isMockFunction(value: unknown): boolean {
  if (typeof value !== 'function') return false;
  const { mock, isSinonProxy, and } = membersOf(value);
  const isOfJasmine = typeof membersOf(and)['identity'] === 'string';
  return Array.isArray(membersOf(mock)['calls']) || isSinonProxy === true || isOfJasmine;
}

function hasRealMethods(client: object): boolean {
  const prototype = Object.getPrototypeOf(client) as object | null;
  // Object.prototype has no client's methods, and a deep mock is itself a mock function.
  if (prototype === null || isMockFunction(client)) return false;
  const isReal = ([name, { value }]: [string, PropertyDescriptor]): boolean =>
    name !== 'constructor' && typeof value === 'function' && !isMockFunction(value);
  return Object.entries(Object.getOwnPropertyDescriptors(client)).some(isReal) || hasRealMethods(prototype);
}

/** Whether an object lacks all the fields from which a bus reads a real client's settings, as `{ add() {} }` does. */
export function lacksSettings(client: unknown, fields: readonly string[] | undefined): boolean {
  if (fields === undefined || client === undefined || client === null) return false;
  return fields.every((name) => ['undefined', 'function'].includes(typeof membersOf(client)[name]));
}
