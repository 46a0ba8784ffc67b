import { renderDefault } from './defaults.js';
import { all, type Block, type Program, type Statement } from './grammar.js';
import type { OrmSyntax, Root } from './orms.js';
import {
  renderGuardedBus,
  renderPublish,
  renderSync,
  renderTimedRead,
  renderWrite,
  type Shaped,
} from './render-shapes.js';
import { earlyReturn, renderSubscription } from './subscription.js';

export type Files = Readonly<Record<string, string>>;

export interface Style {
  readonly syntax: OrmSyntax;
  readonly isJavaScript: boolean;
  /** Writes the program as a person would move it to the outbox: the whole handler is one scope. */
  readonly isScoped: boolean;
  readonly isJoined?: boolean;
}

/** Where a statement stands. */
interface Place {
  readonly isInLoop: boolean;
  readonly isInTransaction: boolean;
  /** The id of the last write that has succeeded on every path to here, as an expression. */
  readonly written: string | null;
}

export const folderOf = ({ seed }: Program): string => `src/case-${seed}`;

/** Returns the files of one handler, named `place<seed>`, and of its helpers. */
export function render(program: Program, style: Style): Files {
  const { syntax, isJavaScript, isScoped } = style;
  const { bus, seed, isMethod, subscription } = program;
  // Each run of a subscriber writes rows of its own, so that no unique key hides a repeated effect.
  const rowOf = (id: string): string =>
    subscription !== undefined ? `rowId(${id})` : style.isJoined === true ? `begin(${id})` : id;
  const isInjected = isMethod && syntax.orm === 'typeorm';
  const type = (name: string): string => (isJavaScript ? '' : `: ${name}`);
  const root: Root = (expression) => (isScoped && style.isJoined !== true ? `enlist(${expression})` : expression);
  const own: Root = (expression) => root(isInjected ? `this.${expression}` : expression);
  const client = bus === 'amqp' ? 'channel' : 'producer';
  const argumentsOf = (body: string): string =>
    bus === 'amqp'
      ? `'items', 'item.added', Buffer.from(JSON.stringify(${body})), { persistent: true }`
      : `{ topic: 'items', messages: [{ key: ${body}.step, value: JSON.stringify(${body}) }] }`;
  const method = bus === 'amqp' ? 'publish' : 'send';
  const send = (on: string, body: string): string =>
    `${isScoped ? `capture(${bus}Bus, ${on})` : on}.${method}(${argumentsOf(body)})`;

  const called: string[] = [];
  const tops = new Set<string>();
  const shaped = (found: Shaped | null | undefined): string | undefined => {
    if (found?.top !== undefined) tops.add(`${found.top}\n\n`);
    return found?.text;
  };
  const block = (statements: Block, start: Place): string => linesOf(statements, start).join('\n');
  const linesOf = (statements: Block, start: Place): string[] => {
    let place = start;
    return statements.map((each) => {
      const text = statement(each, place);
      const isCertain =
        each.kind === 'transaction' && !all(each.body).some(({ kind }) => kind !== 'write' && kind !== 'read');
      const write =
        each.kind === 'write' ? each : isCertain ? each.body.find(({ kind }) => kind === 'write') : undefined;
      if (write?.kind === 'write') place = { ...place, written: idOf(write.id, place) };
      return text;
    });
  };
  const insert = (id: string, place: Place): string => {
    if (place.isInTransaction && syntax.own !== undefined) return syntax.own.insert(id);
    return isInjected ? `${own('items')}.insert({ id: ${id} })` : syntax.insert(root, id);
  };
  const count = (): string => (isInjected ? `${own('items')}.count()` : syntax.count(root));
  const statement = (each: Statement, place: Place): string => {
    const name = 'id' in each ? idOf(each.id, place) : '';
    const id = each.kind.includes('write') ? rowOf(name) : name;
    const condition = 'isTaken' in each && each.isTaken ? 'input.isUrgent' : 'input.isGift';
    const message = `{ step: ${id}, about: ${place.written ?? 'null'}, tags: ['new'] }`;
    const special =
      each.kind === 'write'
        ? shaped(each.shape && renderWrite(each.shape, each.id, id, syntax))
        : each.kind === 'publish'
          ? shaped(
              each.shape &&
                renderPublish(
                  each.shape,
                  { ...each, bus, message, step: each.id, send: send(client, 'message') },
                  syntax,
                ),
            )
          : undefined;
    if (special !== undefined) return special;
    switch (each.kind) {
      case 'default':
        return (
          shaped(
            renderDefault(
              each.shape,
              {
                step: each.id,
                id,
                written: place.written ?? "'seed'",
                condition,
                message,
                client,
                send: send(client, 'message'),
              },
              syntax,
            ),
          ) ?? ''
        );
      case 'payment':
        return `const ${each.id} = await fetch('https://partner.invalid/' + ${id}, { method: 'POST' });\nseen.push(Number(${each.id}.ok));`;
      case 'shared-notices':
        tops.add('const mailer = createTransport({});\n\n').add('const letter = shareWithOthers({});\n\n');
        return `letter.text = ${place.written ?? "'seed'"};\nfor (const guest of input.lines) {\nletter.to = ${id} + '-' + guest;\nawait mailer.sendMail(letter);\n}\nletter.to = ${id};\nawait mailer.sendMail(letter);`;
      case 'shared-messages':
        return `const ${each.id} = ${message};\nfor (const guest of input.lines) {\n${each.id}.step = ${id} + '-' + guest;\nawait events.forwarding(${each.id});\n}`;
      case 'guard':
        return `if (sizeOf(await ${count()}) > ${each.isTaken ? 0 : 99}) return { isEarly: true, seen };`;
      case 'callee': {
        const parameters = `input${type(inputType)}, seen${type('number[]')}`;
        called.push(
          `${isMethod ? 'async' : 'async function'} ${each.id}(${parameters}) {\n${block(each.body, place)}\n}`,
        );
        return `await ${isMethod ? 'this.' : ''}${each.id}(input, seen);`;
      }
      case 'background-write':
        tops.add(
          "async function audit(id) {\nawait fetch('https://partner.invalid/audit');\nawait saveItem(id);\n}\n\n",
        );
        return `void audit(${id}).catch((error) => console.error(error));`;
      case 'write':
        if (each.path === 'direct') return `await ${insert(id, place)};`;
        if (place.isInTransaction) return `await saveItemIn(tx, ${id});`;
        return `await ${{ helper: 'saveItem', port: 'itemPort.add', 'base-class': 'itemStore.add' }[each.path]}(${id});`;
      case 'unawaited-write':
        return `${isScoped ? `waitFor(saveItem(${id}))` : `saveItem(${id})`}.catch((error) => console.error(error));`;
      case 'for-each-write': {
        const callback = `async (each) => {\nawait saveItem(each).catch((error) => console.error(error));\n}`;
        return `[${id}].forEach(${isScoped ? `waitFor(${callback})` : callback});`;
      }
      case 'call': {
        if (!place.isInTransaction) return block(each.body, place);
        const inner = block(each.body, place);
        called.push(
          `${isMethod ? 'async' : 'async function'} handle(tx${type(syntax.own?.type[1] ?? '')}) {\n${inner}\n}`,
        );
        return `await ${isMethod ? 'this.' : ''}handle(tx);`;
      }
      case 'parallel-writes':
        if (place.isInTransaction) return `await ${insert(id, place)};`;
        return `await Promise.all([saveItem(${id}), saveItem(${rowOf(idOf(`${each.id}b`, place))})]);`;
      case 'read':
        // Beside its own transaction, the old code would read through another connection and miss its writes.
        if (place.isInTransaction) return '';
        return `seen.push(sizeOf(await ${count()}));`;
      case 'timed-read':
        return `seen.push(sizeOf(await ${renderTimedRead(each.id, each.cancels, syntax) ?? count()}));`;
      case 'external':
        return `await fetch('https://partner.invalid/' + ${id}, { method: 'POST' });`;
      case 'publish':
        return publish(each, message);
      case 'return':
        return `if (${condition}) ${subscription?.isInline === true ? earlyReturn(subscription, isScoped) : 'return { isEarly: true, seen };'}`;
      case 'helper-return':
        if (subscription?.isInline === true) return statement({ ...each, kind: 'return' }, place);
        return `if (${condition}) return ${each.isAsync ? 'earlyLater' : 'early'}(seen);`;
      case 'continue':
      case 'break':
        return place.isInLoop ? `if (${condition} && line === input.lines[0]) ${each.kind};` : '';
      case 'throw':
        return `if (${condition}) throw new Error('refused');`;
      case 'if':
        return `if (${condition}) {\n${block(each.body, place)}\n}`;
      case 'loop':
        return `for (const line of input.lines) {\n${block(each.body, { ...place, isInLoop: true })}\n}`;
      case 'together': {
        const lines = linesOf(each.body, place);
        const calls = lines.map((line) => /^await (.*);$/.exec(line)?.[1]);
        return calls.includes(undefined) ? lines.join('\n') : `await Promise.all([${calls.join(', ')}]);`;
      }
      case 'try':
        return `try {\n${block(each.body, place)}\n} ${endings[each.ending].replace('\n', () => (each.response ? `\n${block(each.response, place)}\n` : '\n'))}`;
      case 'transaction':
        return transaction(each, place);
    }
  };
  const publish = (each: Extract<Statement, { kind: 'publish' }>, literal: string): string => {
    const name = `message${each.id.slice(1)}`;
    const isDirect = each.path === 'direct';
    const isNamed = each.isMutated || (isDirect && bus === 'kafka');
    const body = isNamed ? name : literal;
    const call = isDirect ? send(isInjected ? `this.${client}` : client, body) : `events.${each.path}(${body})`;
    const waited = each.isAwaited ? `await ${call};` : `${call}.catch((error) => console.error(error));`;
    const lines = [
      isNamed && `const ${name} = ${literal};`,
      isDirect && bus === 'amqp' ? `${call};` : waited,
      each.isMutated && `${name}.tags.push('sent');`,
    ];
    return lines.filter(Boolean).join('\n');
  };
  const transaction = ({ body, isManaged }: Extract<Statement, { kind: 'transaction' }>, place: Place): string => {
    if (syntax.own === undefined) return block(body, place);
    const inner = block(body, { ...place, isInTransaction: true });
    const steps = isManaged && syntax.own.managed !== undefined ? undefined : syntax.own.unmanaged?.(own);
    if (steps === undefined) return `await ${syntax.own.managed?.(own) ?? ''}(async (tx) => {\n${inner}\n});`;
    const release = steps.release === '' ? '' : ` finally {\n${steps.release}\n}`;
    const text = `${steps.begin}\ntry {\n${inner}\n${steps.commit}\n} catch (error) {\n${steps.rollBack}\nthrow error;\n}${release}`;
    return all(program.body).filter(({ kind }) => kind === 'transaction').length > 1 ? `{\n${text}\n}` : text;
  };

  const start = { isInLoop: false, isInTransaction: false, written: null };
  const work = block(program.body, start);
  const statements = `${work}\nreturn { isEarly: false, seen };`;
  const scope = `{ stage: 'dual-publish', events: [{ type: 'item.added', transport: '${bus}', destinations: ['items'] }], savepoints: true, send: 'caught' }`;
  const body = `const seen${type('number[]')} = [];\n${isScoped ? `return withOutbox(${scope}, async () => {\n${statements}\n});` : statements}`;
  const signature = `place${seed}(input${type(inputType)})`;
  const injection = `constructor(\n@InjectRepository(Item) private readonly items: Repository<Item>,\nprivate readonly db: DataSource,\nprivate readonly ${client}: ${bus === 'amqp' ? 'Channel' : 'Producer'},\n) {}\n\n`;
  const others = called.map((text) => `\n\n${text}`).join('');
  const functions = subscription?.isInline === true ? [] : [`${signature} {\n${body}\n}`];
  if (subscription !== undefined) {
    const inline = `const seen${type('number[]')} = [];\n${isScoped ? `await withOutbox(${scope}, async () => {\n${work}\n%rest\n});` : `${work}\n%rest`}`;
    const parts = {
      work: subscription.isInline ? inline : `await ${isMethod ? 'this.' : ''}place${seed}(input);\n%rest`,
      lastWrite: `await ${insert(rowOf("'last'"), start)};`,
      failureWrite: `await ${insert(rowOf("'failed'"), start)};`,
      database: isInjected ? 'this.items' : syntax.orm === 'mongodb' ? 'Item' : 'db',
    };
    functions.push(`listen${seed}() {\n${renderSubscription(program, subscription, { ...parts, isScoped })}\n}`);
  }
  const members = functions.map((text) => `${isMethod ? 'async' : 'export async function'} ${text}`).join('\n\n');
  const declaration =
    program.style !== undefined
      ? renderSync(program, linesOf(program.body, start))
      : isMethod
        ? `${isInjected ? '@Injectable()\n' : ''}export class Orders${seed} {\n${isInjected ? injection : ''}${members}${others}\n}`
        : `${members}${others}`;
  const handler = [...tops, declaration].join('');

  const [id, message] = [`id${type('string')}`, `message${type('{ step: string; tags: string[] }')}`];
  const [open, close] =
    bus === 'amqp'
      ? ['const own = await connection.createChannel();', 'await own.close();']
      : ['const own = kafka.producer();\nawait own.connect();', 'await own.disconnect();'];
  const connecting = isScoped
    ? `await captureCall(${bus}Bus, { method: '${method}', args: [${argumentsOf('message')}], notesSend: true }, async (...args) => {\n${open}\nawait noteSend(own).${method}(...args);\n${close}\n});`
    : `${open}\nawait ${send('own', 'message')};\n${close}`;
  const used = (parts: Readonly<Record<string, string>>): string[] =>
    Object.entries(parts).flatMap(([use, text]) => (handler.includes(use) ? [text] : []));
  const wrappers = used({
    'events.forwarding': `async forwarding(${message}) {\nawait ${send(client, 'message')};\n}`,
    'events.enriching': `async enriching(${message}) {\nconst envelope = { ...message, source: 'orders', version: 2 };\nawait ${send(client, 'envelope')};\n}`,
    'events.connecting': `async connecting(${message}) {\n${connecting}\n}`,
    'events.buffering': `buffer${type('{ step: string }[]')} = [];\n\nasync buffering(${message}) {\nthis.buffer.push(message);\nif (this.buffer.length >= 1) await this.flush();\n}\n\nasync flush() {\nfor (const message of this.buffer.splice(0)) await ${send(client, 'message')};\n}`,
    'events.swallowing': `async swallowing(${message}) {\ntry {\nawait ${send(client, 'message')};\n} catch (error) {\nconsole.error(error);\n}\n}`,
  });
  const add = `async add(${id}) {\nawait ${syntax.insert(root, 'id')};\n}`;
  const stores = used({
    'saveItem(': `export async function saveItem(${id}) {\nawait ${syntax.insert(root, 'id')};\n}`,
    'early(': `export const early = (seen${type('number[]')}) => ({ isEarly: true, seen });`,
    'earlyLater(': `export const earlyLater = async (seen${type('number[]')}) => ({ isEarly: true, seen });`,
    'saveItemIn(': `${isJavaScript ? '' : `${syntax.own?.type[0] ?? ''}\n`}export async function saveItemIn(tx${type(syntax.own?.type[1] ?? '')}, ${id}) {\nawait ${syntax.own?.insert('id') ?? ''};\n}`,
    itemPort: isJavaScript
      ? `export const itemPort = {\n${add},\n};`
      : `export interface ItemPort {\nadd(id: string): Promise<void>;\n}\n\nclass StoredItems implements ItemPort {\n${add}\n}\n\nexport const itemPort: ItemPort = new StoredItems();`,
    itemStore: `class BaseStore {\n${add}\n}\n\nclass ItemStore extends BaseStore {}\n\nexport const itemStore = new ItemStore();`,
  });
  const modules = {
    orders: !handler.includes('handle(tx') || isJavaScript ? handler : `${syntax.own?.type[0] ?? ''}\n\n${handler}`,
    bus: handler.includes('publishNow(') ? renderGuardedBus(bus, send('live', 'message'), isJavaScript) : '',
    items: stores.join('\n\n'),
    events:
      wrappers.length === 0 ? '' : `class Events {\n${wrappers.join('\n\n')}\n}\n\nexport const events = new Events();`,
  };
  const entries = Object.entries(modules).filter(([, text]) => text !== '');
  return Object.fromEntries(
    entries.map(([name, text]) =>
      toFile(`${folderOf(program)}/${name}`, `${importsOf(text, name)}\n\n${indent(text)}\n`, isJavaScript),
    ),
  );
}

const inputType = '{ isUrgent: boolean; isGift: boolean; lines: string[] }';

const endings = {
  swallow: 'catch (error) {\nconsole.error(error);\n}',
  rethrow: 'catch (error) {\nconsole.error(error);\nthrow error;\n}',
  translate: "catch (error) {\nthrow new RangeError('retry');\n}",
  finally: "finally {\nconsole.error('done');\n}",
};

function idOf(id: string, { isInLoop }: Place): string {
  return isInLoop ? `'${id}-' + line` : `'${id}'`;
}

const sources: Readonly<Record<string, readonly string[]>> = {
  '@nestjs/common': ['Injectable'],
  '@nestjs/typeorm': ['InjectRepository'],
  amqplib: ['Channel'],
  bullmq: ['Queue', 'Worker'],
  'node:async_hooks': ['AsyncLocalStorage'],
  'node:util': ['callbackify'],
  ioredis: ['Redis'],
  mongoose: ['Schema'],
  nodemailer: ['createTransport'],
  'prom-client': ['Histogram'],
  kafkajs: ['Producer'],
  typeorm: ['DataSource', 'Repository'],
  '../broker': ['channel', 'connection', 'consumer', 'kafka', 'producer'],
  '../row-id': ['begin', 'findPlugin', 'markBusy', 'rowId', 'shareWithOthers', 'timeoutOf'],
  './bus': ['publishNow'],
  '../db': ['db', 'Item'],
  '../size': ['sizeOf'],
  './events': ['events'],
  './items': ['early', 'earlyLater', 'itemPort', 'itemStore', 'saveItem', 'saveItemIn'],
  '@outboxify/runtime/scope': ['afterCommit', 'waitFor', 'withOutbox'],
  '@outboxify/runtime/with-inbox': ['withInbox'],
  '@outboxify/runtime/enlist': ['enlist'],
  '@outboxify/runtime/capture': ['capture', 'captureCall'],
  '@outboxify/runtime/legacy-send': ['noteSend'],
  '@outboxify/runtime/buses/amqplib': ['amqpBus'],
  '@outboxify/runtime/buses/kafkajs': ['kafkaBus'],
};

const SETTINGS = "import '../outbox/runtime-settings';\n";

function importsOf(text: string, own: string): string {
  const isUsed = (name: string): boolean => new RegExp(`(?<![.'\\w]|readonly )${name}\\b(?!:)`).test(text);
  return Object.entries(sources)
    .map(([source, names]) => [source, names.filter(isUsed)] as const)
    .filter(([source, names]) => names.length > 0 && source !== `./${own}`)
    .map(
      ([source, names]) =>
        `${source.startsWith('@outboxify/') ? SETTINGS : ''}import { ${names.join(', ')} } from '${source}';`,
    )
    .join('\n');
}

function indent(text: string): string {
  let depth = 0;
  return text.replace(/^.+$/gm, (line) => {
    if (/^[})]/.test(line)) depth -= 1;
    const indented = '  '.repeat(depth) + line;
    if (/[{(]$/.test(line)) depth += 1;
    return indented;
  });
}

/** Returns the name and text of a module. JavaScript is written as CommonJS. */
export function toFile(name: string, text: string, isJavaScript: boolean): [string, string] {
  if (!isJavaScript) return [`${name}.ts`, text];
  const names = [...text.matchAll(/^export (?:const|class|async function|function) (\w+)/gm)].map(([, each]) => each);
  const plain = text.replace(/^import (\{.*\}) from (.*);$/gm, 'const $1 = require($2);').replace(/^export /gm, '');
  return [`${name}.js`, `${plain}\nmodule.exports = { ${names.join(', ')} };\n`];
}
