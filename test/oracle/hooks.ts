/** Sequelize models with hooks that write or call outside: on the written model, on one that its hook writes, and on others. */
import { createRandom, type Block, type Program, type Statement } from './grammar.js';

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

function define(name: string, hooks: Readonly<Record<string, string>>): string {
  const columns = "{ id: { type: 'varchar(64)', primaryKey: true } }";
  return [
    `const ${name} = db.define('${name}', ${columns}, { tableName: 'items', timestamps: false });`,
    ...Object.entries(hooks).map(([event, body]) => `${name}.addHook('${event}', async (row) => {\n${body}\n});`),
  ].join('\n');
}

/** `step` is a name of its own, and `id` the expression for the row. */
export function renderHookedWrite(shape: HookShape, step: string, id: string): { top: string; text: string } {
  const [own, other] = [`Own_${step}`, `Other_${step}`];
  const call = `await fetch('https://partner.invalid/${step}', { method: 'POST' });`;
  const writeOther = `await ${other}.create({ id: begin(row.id + 'h') });`;
  const [ownHooks, otherHooks] = {
    'writing-hook': [{ afterCreate: writeOther }, {}],
    'calling-hook': [{ afterCreate: call }, {}],
    'nested-hook': [{ afterCreate: writeOther }, { afterCreate: call }],
    'find-hook': [{ afterFind: call }, {}],
    'foreign-hooks': [{}, { afterCreate: call, afterFind: call }],
  }[shape];
  return {
    top: `${define(other, otherHooks)}\n${define(own, ownHooks)}`,
    text: `await ${own}.create({ id: ${id} });\nawait ${own}.findAll();`,
  };
}
