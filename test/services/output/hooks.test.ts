import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { build } from 'rolldown';
import { expect, it } from 'vitest';
import { installKept } from '../../../scripts/services/npm-packages.mjs';
import { temporaryProject } from '../../project.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { service } from '../service.js';

const tracers = [
  'sdk-trace-node@2.12.2',
  'instrumentation-net@0.67.0',
  'instrumentation-http@0.223.0',
  'instrumentation-undici@0.33.0',
];
const jest = await service('jest');
const nodes = [
  ...withoutRerun({ name: 'this Node, beside OpenTelemetry', available: true, url: process.execPath, isTraced: true }),
  ...repetitions({ name: 'this Node', available: true, url: process.execPath }),
  ...(await Promise.all(
    withoutRerun('node-12.17', 'node-20').map(async (name) => ({
      name,
      ...(await service(name)),
    })),
  )),
];

/** Returns a minified bundle of the folder `output`, so that this is a test of bundlers too. */
async function bundleHooks() {
  const output = path.resolve('packages/runtime/src/output');
  const cwd = temporaryProject({
    'entry.js': ['hold', 'install', 'state'].map((name) => `export * from '${output}/${name}.ts';`).join('\n'),
  });
  const file = path.join(cwd, 'bundle.cjs');
  await build({
    input: path.join(cwd, 'entry.js'),
    platform: 'node',
    transform: { target: 'node12.17' },
    output: { file, format: 'cjs', minify: true },
  });
  return file;
}

async function writeTracer() {
  const folder = await installKept(['@opentelemetry/api@1.9.1', ...tracers.map((name) => `@opentelemetry/${name}`)]);
  const script = `
    const load = (name) => require(${JSON.stringify(`${folder}/node_modules/@opentelemetry/`)} + name);
    const onStart = ({ instrumentationScope }) => console.error(instrumentationScope.name);
    new (load('sdk-trace-node').NodeTracerProvider)({ spanProcessors: [{ onStart, onEnd() {} }] }).register();
    new (load('instrumentation-net').NetInstrumentation)();
    new (load('instrumentation-http').HttpInstrumentation)();
    new (load('instrumentation-undici').UndiciInstrumentation)();`;
  return path.join(temporaryProject({ 'tracer.cjs': script }), 'tracer.cjs');
}

const run = (node, args) => promisify(execFile)(node, args, { timeout: 200_000 });

it.for(nodes)(
  'each transport delays only the output of the handler, for a limited time, and keeps its bytes, on $name',
  async ({ available, url, isTraced }, { skip }) => {
    if (!available) skip();

    const { stdout, stderr } = await run(url, [
      ...(isTraced ? ['--require', await writeTracer()] : []),
      'test/services/output/hosts/hooks.cjs',
      await bundleHooks(),
    ]);

    if (isTraced) for (const name of ['net', 'http', 'undici']) expect(stderr).toContain(`instrumentation-${name}`);
    const { heard, upload, ...rest } = JSON.parse(stdout);
    const answers = ['poll 200, end, own 200', 'poll 200, lose, own cut'];
    expect(rest).toEqual({
      isHooked: true,
      answers: [...answers, ...answers],
      randomFaults: [],
      contextOfCallback: 'other',
      reconnected: ['first', 'second'],
      ofClosingSession: 204,
      survivesClosingPeer: true,
    });
    expect(Object.keys(heard).length).toBeGreaterThan(40);
    for (const name of Object.keys(heard)) expect.soft(heard[name], name).toEqual({ before: [], after: ['saved'] });
    expect(upload).toEqual({ isIntact: true, mostBuffered: 2 ** 17 });
  },
);

it.each([
  ['on another engine', "Object.defineProperty(process.versions, 'bun', { value: '1.2.0' })", 'This is bun'],
  [
    'if a method cannot be replaced',
    "Object.defineProperty(require('net').Socket.prototype, '_write', { writable: false, configurable: false })",
    '_write',
  ],
])('says at start-up that no output is held %s', async (_, preparation, reason) => {
  const script = `${preparation}; console.log(require(${JSON.stringify(await bundleHooks())}).installHooks())`;

  const { stdout, stderr } = await run(process.execPath, ['-e', script]);

  expect(stdout).toBe('false\n');
  expect(stderr).toMatch(new RegExp(`^outbox: output cannot be held in this process\\..*${reason}`));
});

it.skipIf(!jest.available)(
  "holds output in each of Jest's sandboxes with one hook, also with fake timers",
  async () => {
    const test = `
    jest.useFakeTimers();
    const { Socket } = require('net');
    const { Hold, installHooks } = require(${JSON.stringify(await bundleHooks())});
    const { connect } = require(${JSON.stringify(path.resolve('test/services/output/hosts/transports.cjs'))});
    test('output waits only until its limit', async () => {
      installHooks();
      expect(Socket.prototype.write).toBe((Socket.firstHook ??= Socket.prototype.write));
      let onData;
      const socket = await connect((peer) => peer.on('data', () => onData()));
      const onEscape = jest.fn();
      const hold = new Hold({ isOwn: () => true, onOutput() {}, onEscape }, []);
      await new Promise((resolve) => [(onData = resolve), socket.write('own')]);
      expect(onEscape).toHaveBeenCalledTimes(1);
      hold.end();
    }, 100000);`;
    const root = temporaryProject({
      'package.json': '{ "jest": { "transform": {} } }',
      'a.test.js': test,
      'b.test.js': test,
    });

    const { stderr } = await run(process.execPath, [
      path.join(jest.url, 'jest/bin/jest.js'),
      '-i',
      '--forceExit',
      '--rootDir',
      root,
      '-c',
      path.join(root, 'package.json'),
    ]);

    expect(stderr).toContain('2 passed, 2 total');
  },
);
