import { describe, expect, it, test } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import type { WrapperConfig } from '../../src/core/config.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

/** A handler that writes by SQL and then calls `announce`, of which only the configuration can tell that it publishes. */
const handler = (imported: string, call: string): string => `import { Pool } from 'pg';
import ${imported};
const pool = new Pool();
export async function pickPlum(id: string): Promise<void> {
  await pool.query('INSERT INTO plums (id) VALUES ($1)', [id]);
  await ${call};
}
`;

const files = (bus: string, imported: string, call: string): Readonly<Record<string, string>> => ({
  'package.json': '{ "name": "orchard", "dependencies": { "pg": "8", "@orchard/wire": "1" } }',
  'src/bus.ts': bus,
  'src/index.ts': "export * from './bus';\n",
  'src/port.ts': 'export interface Teller { tell(text: string): void }\n',
  'src/plums.ts': handler(imported, call),
});

function scan(texts: Readonly<Record<string, string>>, wrapper: WrapperConfig): readonly string[] {
  const { findings } = analyse(memoryWorkspace(texts), { ...defaultConfig, publishers: [wrapper] }).result;
  return findings.map(({ kind, handler: { name } }) => `${kind} ${name}`);
}

const sent = 'globalThis.wire.push(text);';
const classOf = (rest: string): string => `export class Bus { ${rest} }`;

describe('an entry of the configuration finds', () => {
  it.each<[string, string, string, string, WrapperConfig]>([
    [
      'a function',
      `export function tell(text: string) { ${sent} }`,
      "{ tell } from './bus'",
      'tell(id)',
      { module: 'src/bus', export: 'tell' },
    ],
    [
      'one that is named with a dot and an ending',
      `export function tell(text: string) { ${sent} }`,
      "{ tell } from './bus'",
      'tell(id)',
      { module: './src/bus.ts', export: 'tell' },
    ],
    [
      'one that its folder passes on',
      `export function tell(text: string) { ${sent} }`,
      "{ tell } from './bus'",
      'tell(id)',
      { module: 'src', export: 'tell' },
    ],
    [
      'one that is made by a call',
      `const patient = (run: (text: string) => void) => run;\nexport const tell = patient((text: string) => { ${sent} });`,
      "{ tell } from './bus'",
      'tell(id)',
      { module: 'src/bus', export: 'tell' },
    ],
    [
      'a method',
      classOf(`tell(text: string) { ${sent} }`),
      "{ Bus } from './bus'",
      'new Bus().tell(id)',
      { module: 'src/bus', export: 'Bus', method: 'tell' },
    ],
    [
      'a method that is a field',
      classOf(`tell = (text: string) => { ${sent} };`),
      "{ Bus } from './bus'",
      'new Bus().tell(id)',
      { module: 'src/bus', export: 'Bus', method: 'tell' },
    ],
    [
      'an inherited method',
      `class Wire { tell(text: string) { ${sent} } }\nexport class Bus extends Wire {}`,
      "{ Bus } from './bus'",
      'new Bus().tell(id)',
      { module: 'src/bus', export: 'Bus', method: 'tell' },
    ],
    [
      'what implements an interface',
      `import type { Teller } from './port';\nexport class Bus implements Teller { tell(text: string) { ${sent} } }`,
      "{ Bus } from './bus'",
      'new Bus().tell(id)',
      { module: 'src/port', export: 'Teller', method: 'tell' },
    ],
    [
      'a method of an object',
      `export const bus = { tell(text: string) { ${sent} } };`,
      "{ bus } from './bus'",
      'bus.tell(id)',
      { module: 'src/bus', export: 'bus', method: 'tell' },
    ],
    [
      'a function of a package',
      '',
      "{ tell } from '@orchard/wire'",
      'tell(id)',
      { module: '@orchard/wire', export: 'tell' },
    ],
  ])('%s', (_, bus, imported, call, wrapper) => {
    const texts = files(bus, imported, call);
    expect(scan(texts, wrapper)).toEqual(['lost-event pickPlum']);
    expect(analyse(memoryWorkspace(texts), defaultConfig).result.findings).toEqual([]);
  });

  it('a function of the workspace by the name that it is imported by', () => {
    const texts = {
      'package.json': '{ "private": true, "workspaces": ["*"] }',
      'wire/package.json': '{ "name": "@orchard/wire", "main": "index.ts" }',
      'wire/index.ts': `export function tell(text: string) { ${sent} }`,
      'plums/package.json': '{ "name": "plums", "dependencies": { "pg": "8", "@orchard/wire": "*" } }',
      'plums/index.ts': handler("{ tell } from '@orchard/wire'", 'tell(id)'),
    };
    expect(scan(texts, { module: '@orchard/wire', export: 'tell' })).toEqual(['lost-event pickPlum']);
  });
});

describe('an entry that names nothing is refused', () => {
  const texts = files(
    `${classOf(`tell(text: string) { ${sent} }`)}\nexport const limit = 3;`,
    "{ Bus } from './bus'",
    'new Bus().tell(id)',
  );
  test.each<[WrapperConfig, string]>([
    [
      { module: 'src/buss', export: 'Bus' },
      "'publishers[0].module' in 'outboxify.json': expected a file of the project, or a package that it uses, found 'src/buss'; 'src/bus' may be meant.",
    ],
    [
      { module: '@orchard/wires', export: 'Bus' },
      "'publishers[0].module' in 'outboxify.json': expected a file of the project, or a package that it uses, found '@orchard/wires'.",
    ],
    [
      { module: 'src/bus', export: 'Buss', method: 'tell' },
      "'publishers[0].export' in 'outboxify.json': expected a function or class that 'src/bus.ts' exports, found 'Buss'; 'Bus' may be meant.",
    ],
    [
      { module: 'src/bus', export: 'limit' },
      "'publishers[0].export' in 'outboxify.json': expected a function or class that 'src/bus.ts' exports, found 'limit'.",
    ],
    [
      { module: 'src/bus', export: 'Bus', method: 'tel' },
      "'publishers[0].method' in 'outboxify.json': expected a method of 'Bus', found 'tel'; 'tell' may be meant.",
    ],
    [
      { module: 'src/bus', export: 'Bus' },
      "'publishers[0].method' in 'outboxify.json': expected a method of 'Bus', it is missing; 'tell' may be meant.",
    ],
  ])('%j', (wrapper, message) => {
    expect(() => scan(texts, wrapper)).toThrow(
      expect.objectContaining({ name: 'ToolError', message, code: 'config-names-nothing' }),
    );
  });
});
