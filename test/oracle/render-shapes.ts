import type { Program, PublishShape, WriteShape } from './grammar.js';
import type { OrmSyntax } from './orms.js';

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

export function hasShape({ orm, own }: OrmSyntax, shape: WriteShape | PublishShape): boolean {
  return (
    { hook: orm === 'sequelize', wrapper: own?.managed !== undefined, 'query-callback': orm === 'pg' }[shape] ?? true
  );
}

/** Returns null if the ORM has no such shape. `step` is a name of its own, and `id` the expression for the row. */
export function renderWrite(shape: WriteShape, step: string, id: string, syntax: OrmSyntax): Shaped | null {
  if (!hasShape(syntax, shape)) return null;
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
  }
}

export interface Publish {
  readonly step: string;
  readonly message: string;
  readonly isAwaited: boolean;
  /** The client's call for the variable `message`. */
  readonly send: string;
}

export function renderPublish(
  shape: PublishShape,
  { step, message, isAwaited, send }: Publish,
  syntax: OrmSyntax,
): Shaped | null {
  if (!hasShape(syntax, shape)) return null;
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
