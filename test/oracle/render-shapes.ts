import type { Program, PublishShape, WriteShape } from './grammar.js';
import { hasHooks, isHookShape, renderHookedWrite } from './hooks.js';
import type { OrmSyntax } from './orms.js';
import { hasTimeouts } from './timeouts.js';

/** A statement, and what it needs at the top of its file. */
export interface Shaped {
  readonly text: string;
  readonly top?: string;
}

const hookedModel = (name: string, hook: string): string =>
  `const ${name} = db.define('${name}', { id: { type: 'varchar(64)', primaryKey: true } }, {\ntableName: 'items',\ntimestamps: false,\nhooks: {\nasync afterBulkUpdate(options) {\n${hook}\n},\n},\n});`;
const fireHook = (name: string, value: string): string =>
  `await ${name}.update({ id: 'none' }, { where: { id: 'none' }, given: ${value} });`;
const registry = (name: string, call: string): string =>
  `const ${name}Listeners = [];\n${name}Listeners.push(async (value) => {\nawait ${call};\n});\nasync function ${name}(value) {\nfor (const listener of ${name}Listeners) await listener(value);\n}`;

export function hasShape(syntax: OrmSyntax, shape: WriteShape | PublishShape): boolean {
  const { orm, own } = syntax;
  if (isHookShape(shape)) return hasHooks(syntax);
  if (shape === 'timed' || shape === 'cancelled') return hasTimeouts(syntax);
  return (
    { hook: orm === 'sequelize', wrapper: own?.managed !== undefined, 'query-callback': orm === 'pg' }[shape] ?? true
  );
}

/** Returns null if the ORM has no such shape. `step` is a name of its own, and `id` the expression for the row. */
export function renderWrite(shape: WriteShape, step: string, id: string, syntax: OrmSyntax): Shaped | null {
  if (!hasShape(syntax, shape)) return null;
  if (isHookShape(shape)) return renderHookedWrite(shape, step, id, syntax);
  const { own } = syntax;
  const insert = syntax.insert((root) => root, 'id');
  switch (shape) {
    case 'builder':
      return insert.startsWith("db('items')")
        ? {
            top: "const table = () => db('items');\nconst withRow = (query, id) => query.insert({ id });",
            text: `const ${step} = withRow(table(), ${id});\nawait ${step};`,
          }
        : {
            top: `function toInsert(id) {\nreturn ${insert};\n}`,
            text: `const ${step} = toInsert(${id});\nawait ${step};`,
          };
    case 'generator':
      return {
        top: `async function* saveEach(ids) {\nfor (const id of ids) {\nawait ${insert};\nyield 1;\n}\n}`,
        text: `for await (const one of saveEach([${id}])) seen.push(one);`,
      };
    case 'registry':
      return { top: registry('added', 'saveItem(value)'), text: `await added(${id});` };
    case 'hook':
      return { top: hookedModel('Audited', 'await saveItem(options.given);'), text: fireHook('Audited', id) };
    case 'wrapper':
      return {
        top: `function atomically(work) {\nreturn ${own?.managed?.((root) => root)}(work);\n}`,
        text: `await atomically(async (tx) => {\nawait ${own?.insert(id)};\n});`,
      };
    case 'context':
      return {
        top: 'const requests = new AsyncLocalStorage();\nconst inContext = (work) => requests.run({}, work);',
        text: `await inContext(() => saveItem(${id}));`,
      };
    case 'query-callback':
      return {
        text: `await new Promise((resolve, reject) => {\ndb.query('INSERT INTO items (id) VALUES ($1)', [${id}], (error) => (error ? reject(error) : resolve(1)));\n});`,
      };
    case 'promise-list':
      return { text: `const ${step} = [];\n${step}.push(saveItem(${id}));\nawait Promise.all(${step});` };
    case 'timed':
    case 'cancelled': {
      const timed = findOwnTimeouts(syntax)?.insert(id, `timeoutOf('${step}')`, shape === 'cancelled');
      return { text: `await ${timed ?? syntax.insert((root) => root, id)};` };
    }
    case 'unknown-callback':
      return { text: `await input.owner.andThen(() => saveItem(${id}));` };
    case 'unknown-call':
      return { text: `await saveItem(${id});\nawait input.owner.tell('${step}');` };
    case 'applied':
      return { top: 'const saveOne = (id) => saveItem(id);', text: `await Reflect.apply(saveOne, null, [${id}]);` };
    case 'unresolved-module':
      return { top: "const plugin = findPlugin('items');", text: `await plugin.addItem(${id});` };
    case 'unresolved-local':
      return { text: `const ${step} = findPlugin('items');\nawait ${step}.addItem(${id});` };
    // No commit fits before the outside call, since other code calls this helper too.
    case 'unresolved-helper':
      return {
        top: "async function attach(owner, id) {\nawait owner.addItem(id);\nawait fetch('https://partner.invalid/' + id, { method: 'POST' });\n}\n\nexport async function attachAgain(owner) {\nawait attach(owner, 'again');\n}",
        text: `await attach(input.owner, ${id});`,
      };
    case 'unresolved-argument':
      return { text: `await input.owner.addItem(${id});` };
  }
}

/** Where the pool has a timeout, no statement has its own. */
function findOwnTimeouts({ timed, poolTimeout }: OrmSyntax): OrmSyntax['timed'] {
  return poolTimeout === undefined ? timed : undefined;
}

/** Returns a read with a timeout, or null if the ORM has none. */
export function renderTimedRead(step: string, cancels: boolean, syntax: OrmSyntax): string | null {
  if (!hasTimeouts(syntax)) return null;
  return findOwnTimeouts(syntax)?.read(`timeoutOf('${step}')`, cancels) ?? syntax.readReport ?? null;
}

/** Returns the module of a publisher that is not async, and throws while it is not connected. `send` is a call on `live`. */
export function renderGuardedBus(bus: Program['bus'], send: string, isJavaScript: boolean): string {
  const type = isJavaScript ? '' : `: ${bus === 'amqp' ? 'Channel' : 'Producer'} | null`;
  const connect =
    bus === 'amqp' ? 'live = await connection.createChannel();' : 'live = kafka.producer();\nawait live.connect();';
  return [
    `let live${type} = null;`,
    `export async function connectBus() {\n${connect}\n}`,
    'export function onBusClosed() {\nlive = null;\n}',
    `export function publishNow(message) {\nif (!live) throw new Error('not connected');\n${bus === 'amqp' ? '' : 'return '}${send};\n}`,
  ].join('\n\n');
}

export interface Publish {
  readonly step: string;
  readonly message: string;
  readonly isAwaited: boolean;
  readonly bus: Program['bus'];
  /** The client's call for the variable `message`. */
  readonly send: string;
}

export function renderPublish(
  shape: PublishShape,
  { step, message, isAwaited, bus, send }: Publish,
  syntax: OrmSyntax,
): Shaped | null {
  if (!hasShape(syntax, shape)) return null;
  const count = syntax.count((root) => root);
  const finish = (call: string): string =>
    isAwaited ? `await ${call};` : `${call}.catch((error) => console.error(error));`;
  switch (shape) {
    case 'named':
      return {
        top: `async function announce(name, message) {\nawait ${send.replace(/'item\.added'|(?<=topic: )'items'/, 'name')};\n}`,
        text: finish(`announce('item.${step}', ${message})`),
      };
    case 'job':
      return {
        top: "const jobs = new Queue('jobs');",
        text: `const ${step} = await jobs.add('added', ${message});\nseen.push(${step}.id);`,
      };
    case 'logged':
      return {
        top: `async function sendLogged(message) {\nconst result = await ${send};\nconsole.warn('sent', result);\nreturn result;\n}`,
        text: finish(`sendLogged(${message})`),
      };
    case 'unknown-callback':
      return { text: finish(`input.owner.andThen(() => events.forwarding(${message}))`) };
    case 'at-once':
      return { top: `async function sendAtOnce(message) {\nawait ${send};\n}`, text: finish(`sendAtOnce(${message})`) };
    case 'after-read': {
      const work = `await ${count};\nawait ${count};\nawait ${send};`;
      return {
        top: `async function sendAfterRead(message) {\nconst done = markBusy();\ntry {\n${work}\n} finally {\ndone();\n}\n}`,
        text: finish(`sendAfterRead(${message})`),
      };
    }
    case 'after-read-chain':
      return {
        top: `function sendInChain(message) {\nconst done = markBusy();\nreturn ${count}.then(() => ${send}).finally(() => done());\n}`,
        text: finish(`sendInChain(${message})`),
      };
    case 'guarded':
      return { text: `${bus === 'amqp' ? '' : 'await '}publishNow(${message});` };
    case 'buffering':
      return { text: finish(`events.buffering(${message})`) };
    case 'registry':
      return { top: registry('notify', 'events.forwarding(value)'), text: finish(`notify(${message})`) };
    case 'hook':
      return {
        top: hookedModel('Announced', 'await events.forwarding(options.given);'),
        text: fireHook('Announced', message),
      };
  }
}

/** Returns a handler that is not async. Each of `steps` is the text of one statement, which awaits at most once. */
export function renderSync({ seed, style }: Program, steps: readonly string[]): string {
  const head = `export function place${seed}(input${style === 'returned-chain' ? '' : ', callback'}) {\nconst seen = [];`;
  if (style === 'callback') {
    const tops = steps.map(
      (text, at) => `async function run${at}(input, seen) {\n${text}\n}\nconst step${at} = callbackify(run${at});\n`,
    );
    const nested = steps.reduceRight(
      (inner, _, at) => `step${at}(input, seen, (error) => {\nif (error) return callback(error);\n${inner}\n});`,
      'callback(null, seen);',
    );
    return `${tops.join('')}${head}\n${nested}\n}`;
  }
  const links = steps
    .map((text) => text.replace(/^await /m, 'return '))
    .map((text) => `.then(${text.includes('await ') ? 'async ' : ''}() => {\n${text}\n})`);
  const chain = `Promise.resolve()${links.join('')}`;
  return `${head}\n${style === 'returned-chain' ? `return ${chain}.then(() => seen)` : `${chain}.then(() => callback(null, seen)).catch(callback)`};\n}`;
}
