// Writes the service of some scenarios, and lets the tool rewrite it.
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { promisify } from 'node:util';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { generateClient, itemModels } from '../../drivers/prisma-client.js';
import { temporaryProject } from '../../project.js';

const send = "await queue.add('saved', { id, amount });";

/** Each returns the body of a handler, and that of the repository's method if it calls one. */
const shapes = {
  plain: ({ write, publish }) => [`await ${write(null)};\n${publish}`],
  ownTransaction: ({ write, transact, publish }) => [`${transact(`await ${write('tx')};`)}\n${publish}`],
  publishInTransaction: ({ write, transact, publish }) => [transact(`await ${write('tx')};\n${publish}`)],
  publishBeforeRelease: ({ write, transact, publish }) => [transact(`await ${write('tx')};`, publish)],
  publisherReads: ({ write }) => [`await ${write(null)};\nawait tell(id, amount);`],
  lastOneAnnounces: ({ write, findOpen, publish }) => [
    `await ${write(null)};\nconst open = ${findOpen};\nif (open.length === 0) {\n${publish}\n}`,
  ],
  stopsUnlessTaken: ({ write, findParts, publish }) => [
    `await ${write(null)};\nconst parts = ${findParts};\nif (parts.length > 0) return 'taken';\n${publish}`,
  ],
  commitsAndLooks: ({ write, transact, findParts, publish }) => [
    `${transact(`await ${write('tx')};`)}\nconst [part] = ${findParts};\nif (!part) {\n${publish}\n}`,
  ],
  callInGap: ({ write, publish }) => [`await ${write(null)};\nawait queue.getJobCounts();\n${publish}`],
  helperWrites: ({ write, publish, save }) => [`${save}\n${publish}`, `await ${write(null)};`],
  helperOwnsTransaction: ({ write, transact, publish, save }) => [
    `${save}\n${publish}`,
    transact(`await ${write('tx')};`),
  ],
};

/** Returns those that publish in every call, and have no gap. */
export const listShapes = (stack) =>
  Object.keys(shapes).filter(
    (shape) =>
      !['lastOneAnnounces', 'stopsUnlessTaken', 'commitsAndLooks', 'callInGap'].includes(shape) &&
      (shape !== 'publishBeforeRelease' || stack.isByHand),
  );

const importDatabase = (stack) => `const { ${stack.names.join(', ')} } = require('./db');`;

/** Returns the name of the module with a handler. Scenarios share it, unless the tool gets to see their caller. */
export const nameHandler = ({ seed, shape, isCallerKnown, mayFailCheck, hasLoop }, write) =>
  [shape, write, hasLoop && 'loop', (isCallerKnown || mayFailCheck) && seed].filter(Boolean).join('_');

export const nameCaller = ({ seed, isTest }) => `src/caller${seed}${isTest ? '.test' : ''}.js`;

function renderHandler({ stack, shape, hasLoop }, write, name) {
  const publish = hasLoop ? `for (const amount of amounts) {\n${send}\n}` : send;
  const save = `await repository.save(id${hasLoop ? '' : ', amount'});`;
  const [body, method] = shapes[shape]({
    write: stack[write],
    transact: stack.transact,
    findOpen: stack.findOpen,
    findParts: stack.findParts,
    publish,
    save,
  });
  return [
    importDatabase(stack),
    "const { queue } = require('./queue');",
    method &&
      `class Repository {\nasync save(id${hasLoop ? '' : ', amount'}) {\n${method}\n}\n}\nconst repository = new Repository();`,
    method && 'exports.repository = repository;',
    shape === 'publisherReads' && `async function tell(id, amount) {\nawait ${stack.read};\n${send}\n}`,
    `async function ${name}(id, ${hasLoop ? 'count' : 'amount'}) {`,
    hasLoop && 'const amounts = [...Array(count).keys()];',
    `${body}\nreturn id;\n}`,
    `exports.${name} = ${name};\n`,
  ]
    .filter(Boolean)
    .join('\n');
}

/** The module that the host serves. In it, each handler has the name of its write, and `handle` is the first one. */
function renderCaller(scenario) {
  const { stack, writes, prelude = '', caller = 'const serve = handle;' } = scenario;
  const names = writes.map((write) => nameHandler(scenario, write));
  return [
    prelude,
    importDatabase(stack),
    ...names.map((name, at) => `const { ${name}: ${writes[at]} } = require('./${name}');`),
    `const { repository } = require('./${names[0]}');`,
    `const handle = ${writes[0]};`,
    `const inRequest = ${stack.inRequest ?? '(work) => work()'};`,
    caller,
    'exports.request = (...args) => inRequest(() => serve(...args));',
    `exports.close = () => ${stack.close};`,
    stack.names.includes('ready') ? 'exports.ready = ready;\n' : '',
  ].join('\n');
}

function writeService(stack, scenarios, libraries) {
  const packages = Object.entries(locatePackages(stack, libraries));
  const readVersion = (folder) => JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8')).version;
  const declared = packages.filter(([name]) => [...stack.packages, 'bullmq', 'ioredis'].includes(name));
  const dependencies = Object.fromEntries(declared.map(([name, folder]) => [name, readVersion(folder)]));
  const files = {
    ...stack.files,
    'package.json': JSON.stringify({ name: 'depot', dependencies }),
    'src/db.js': `const options = require(process.env.OPTIONS_FILE);\n${stack.open}\nmodule.exports = { ${stack.names.join(', ')} };\n`,
    'src/queue.js':
      "const { Queue } = require('bullmq');\nconst queue = new Queue('depot', { connection: { url: process.env.REDIS_URL } });\nmodule.exports = { queue };\n",
  };
  for (const scenario of scenarios) {
    for (const write of scenario.writes) {
      const name = nameHandler(scenario, write);
      files[`src/${name}.js`] = renderHandler(scenario, write, name);
    }
    if (scenario.isCallerKnown) files[nameCaller(scenario)] = renderCaller(scenario);
  }
  return temporaryProject(files);
}

function locatePackages({ packages, engine, from, prismaVersion = '7' }, { newest, prisma }) {
  const locate = (name) => {
    if (name === 'cls-hooked') return path.resolve('node_modules', name);
    if (name === '@prisma/client') return generateClient(prisma, engine, itemModels, parseInt(prismaVersion));
    if (name.startsWith('@prisma/')) return path.join(prisma, 'node_modules', name);
    if (from === undefined || !packages.includes(name)) return path.join(newest, name);
    return path.dirname(createRequire(path.resolve(from, 'package.json')).resolve(name));
  };
  return Object.fromEntries([...packages, 'bullmq', 'ioredis', 'objection'].map((name) => [name, locate(name)]));
}

async function runTool(cwd, ...args) {
  const tool = process.env['OUTBOXIFY_TEST_TOOL'];
  const all = [...args, '--format', 'json'];
  const running = tool ? promisify(execFile)(process.execPath, [tool, ...all], { cwd }) : outboxify(all, { cwd });
  return JSON.parse((await running.catch((error) => error)).stdout);
}

/** Returns the stated protection of each handler that was rewritten. */
async function rewrite(cwd, stack, form) {
  const tool = stack.engine === 'mongodb' ? [] : ['--tool', 'sql'];
  await runTool(cwd, 'init');
  // The default gives a scope where the explicit form does not fit, and `--form explicit` a refusal.
  const chosen = form === 'captured' ? ['--form', form] : [];
  const setUp = await runTool(cwd, 'migration', 'outbox', '--write', ...chosen, ...tool);
  const { results } = await runTool(
    cwd,
    'rewrite',
    '--all',
    '--write',
    '--answer',
    'gap=as-is',
    '--answer',
    'entry=yes',
  );
  if (setUp.outcome !== 'written') throw new Error(`${stack.name} was not set up: ${JSON.stringify(setUp)}`);
  return Object.fromEntries(
    results.filter(({ status }) => status === 'made').map(({ name, protection }) => [name, protection]),
  );
}

/** Returns one version of a stack's service: the `original`, or what the tool makes of it with a form. */
export async function prepareService(stack, scenarios, form, libraries) {
  const cwd = writeService(stack, scenarios, libraries);
  const stated = form === 'original' ? {} : await rewrite(cwd, stack, form);
  for (const scenario of scenarios) {
    if (!scenario.isCallerKnown) writeFileSync(path.join(cwd, nameCaller(scenario)), renderCaller(scenario));
    writeFileSync(path.join(cwd, `options${scenario.seed}.js`), `module.exports = ${scenario.options ?? '{}'};\n`);
  }
  const isLaterEdit = ({ mayFailCheck, isCallerKnown }) => form !== 'original' && mayFailCheck && !isCallerKnown;
  const { problems } = scenarios.some(isLaterEdit) ? await runTool(cwd, 'check') : { problems: [] };
  const isRejected = (scenario) =>
    isLaterEdit(scenario) &&
    problems.some(
      ({ file, severity }) => severity === 'error' && file === `src/${nameHandler(scenario, scenario.writes[0])}.js`,
    );
  for (const [name, target] of Object.entries(locatePackages(stack, libraries))) {
    const link = path.join(cwd, 'node_modules', name);
    mkdirSync(path.dirname(link), { recursive: true });
    symlinkSync(target, link, 'junction');
  }
  installRuntime(cwd);
  const readPatch = (scenario) => {
    const name = nameHandler(scenario, scenario.writes[0]);
    const isExplicit = readFileSync(path.join(cwd, `src/${name}.js`), 'utf8').includes('outboxEvent(');
    return { protection: stated[name] ?? null, kind: isExplicit ? 'explicit' : name in stated ? 'scope' : 'none' };
  };
  return { cwd, readPatch, isRejected };
}
