/** Models with hooks that write or call outside: on the written model, on one that its hook writes, and on others. */
import { createRandom, type Block, type Program, type Statement } from './grammar.js';
import type { OrmSyntax } from './orms.js';

export const hookShapes = ['writing-hook', 'calling-hook', 'nested-hook', 'find-hook', 'foreign-hooks'] as const;
export type HookShape = (typeof hookShapes)[number];

export function isHookShape(shape: string): shape is HookShape {
  return hookShapes.some((each) => each === shape);
}

/** Replaces the body of a handler by one whose writes have hooks. */
export function withHooks(program: Program): Program {
  const random = createRandom(program.seed + 0.0625);
  let count = 500;
  const id = (): string => `s${(count += 1)}`;
  const write = (): Statement => ({ kind: 'write', id: id(), path: 'direct' });
  const hooked = (at: number): Statement => ({ kind: 'write', id: id(), path: 'direct', shape: hookShapes[at] });
  const maybe = (each: Statement): Block => (random() < 0.3 ? [each] : []);
  const body: Block = [
    ...maybe(hooked(Math.floor(random() * hookShapes.length))),
    hooked(program.seed % hookShapes.length),
    ...maybe({ kind: 'read' }),
    ...maybe(write()),
    { kind: 'publish', id: id(), path: 'direct', isAwaited: true, isMutated: false },
  ];
  return { ...program, body };
}

type HookEvent = 'afterCreate' | 'afterFind';

interface HookSyntax {
  /** Declares a model of the table `items`. */
  define(name: string, hooks: readonly string[]): string;
  hook(name: string, event: HookEvent, body: string): string;
  /** The id of the written row, inside a hook. */
  readonly rowId: string;
  create(name: string, id: string): string;
  find(name: string): string;
}

/** By package. These ORMs let a handler's own file declare a model. */
const syntaxes: Readonly<Record<string, HookSyntax>> = {
  sequelize: {
    define: (name, hooks) =>
      [
        `const ${name} = db.define('${name}', { id: { type: 'varchar(64)', primaryKey: true } }, { tableName: 'items', timestamps: false });`,
        ...hooks,
      ].join('\n'),
    hook: (name, event, body) => `${name}.addHook('${event}', async (row) => {\n${body}\n});`,
    rowId: 'row.id',
    create: (name, id) => `${name}.create({ id: ${id} })`,
    find: (name) => `${name}.findAll()`,
  },
  mongoose: {
    define: (name, hooks) =>
      [
        `const ${name}Schema = new Schema({ _id: String });`,
        ...hooks,
        `const ${name} = db.model('${name}', ${name}Schema, 'items', { overwriteModels: true });`,
      ].join('\n'),
    hook: (name, event, body) =>
      `${name}Schema.post('${event === 'afterCreate' ? 'save' : 'findOne'}', async (row) => {\n${body}\n});`,
    rowId: 'row._id',
    create: (name, id) => `${name}.create({ _id: ${id} })`,
    find: (name) => `${name}.findOne()`,
  },
  objection: {
    define: (name, hooks) => [`class ${name} extends Item {`, ...hooks, '}'].join('\n'),
    hook: (_, event, body) =>
      `${event === 'afterCreate' ? 'async $afterInsert' : 'static async afterFind'}() {\n${body}\n}`,
    rowId: 'this.id',
    create: (name, id) => `${name}.query().insert({ id: ${id} })`,
    find: (name) => `${name}.query()`,
  },
};

export function hasHooks({ packages }: OrmSyntax): boolean {
  return packages.some((name) => name in syntaxes);
}

/** `step` is a name of its own, and `id` the expression for the row. */
export function renderHookedWrite(
  shape: HookShape,
  step: string,
  id: string,
  { packages }: OrmSyntax,
): { top: string; text: string } {
  const [syntax] = packages.flatMap((name) => syntaxes[name] ?? []);
  const define = (name: string, hooks: Partial<Record<HookEvent, string>>): string =>
    syntax.define(
      name,
      Object.entries(hooks).map(([event, body]) => syntax.hook(name, event as HookEvent, body)),
    );
  const [own, other] = [`Own_${step}`, `Other_${step}`];
  const call = `await fetch('https://partner.invalid/${step}', { method: 'POST' });`;
  const writeOther = `await ${syntax.create(other, `begin(${syntax.rowId} + 'h')`)};`;
  const [ownHooks, otherHooks] = {
    'writing-hook': [{ afterCreate: writeOther }, {}],
    'calling-hook': [{ afterCreate: call }, {}],
    'nested-hook': [{ afterCreate: writeOther }, { afterCreate: call }],
    'find-hook': [{ afterFind: call }, {}],
    'foreign-hooks': [{}, { afterCreate: call, afterFind: call }],
  }[shape];
  return {
    top: `${define(other, otherHooks)}\n${define(own, ownHooks)}`,
    text: `await ${syntax.create(own, id)};\nawait ${syntax.find(own)};`,
  };
}
