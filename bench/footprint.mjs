// Prints the files and lines that each step adds to each example, with the team's apart from the runtime's.
// Usage: node bench/footprint.mjs [--cli <bin/outboxify.js of another build>] [example…]
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';

const repository = path.join(import.meta.dirname, '..');
const { values, positionals } = parseArgs({ options: { cli: { type: 'string' } }, allowPositionals: true });
const cli = path.resolve(values.cli ?? path.join(repository, 'bin/outboxify.js'));

const stepsOf = (handler, subscriber) => [
  'migration outbox',
  `rewrite ${handler} --to dual-publish`,
  'migration inbox',
  `inbox ${subscriber}`,
  'relay --force measuring',
];

const examples = {
  library: stepsOf('lendBook', 'noteLoan'),
  parcels: stepsOf('registerParcel', 'noteParcel'),
  tickets: stepsOf('TicketService.open', 'noteTicket'),
  hotel: stepsOf('GuestController.register', 'NotifyGuest.__invoke'),
  shop: [
    'migration outbox --service orders',
    'rewrite OrdersService.place --to dual-publish',
    'migration outbox --service payments',
    'migration inbox --service payments',
    'migration inbox --service notifications',
    'inbox OrderEventsController.onOrderPlaced',
    'inbox OrderMailsController.onOrderPlaced',
    'relay --service orders',
  ],
};

/** The first pattern that matches a path decides. `edits` are the lines added to files that the project had. */
const kinds = {
  runtime: /\.tgz$|outboxify-bundle\//,
  records: /^\.outboxify\/|(?:outboxify|\.generated)\.json$/,
  schema: /migrations\/|\/Entity\/|\.entity\.ts$|\.prisma$/,
  deploy: /(?:^|\/)deploy\//,
  team: /outbox/i,
  edits: /./,
};
const columns = ['team', 'edits', 'schema', 'deploy', 'records', 'runtime'];

function measure(name) {
  const cwd = mkdtempSync(path.join(os.tmpdir(), 'outboxify-footprint-'));
  const run = (program, ...args) => execFileSync(program, args, { cwd, encoding: 'utf8', stdio: 'pipe' });
  const snapshot = () => (run('git', 'add', '-A'), run('git', 'write-tree').trim());
  const printRow = (label, from, to) => {
    const files = run('git', 'diff', '--numstat', '--no-renames', from, to)
      .split('\n')
      .filter(Boolean)
      .map((line) => line.split('\t'));
    const cell = (some) =>
      some.length === 0 ? '' : `${some.length} / ${some.reduce((sum, [added]) => sum + (Number(added) || 0), 0)}`;
    const kindOf = ([, , file]) => Object.keys(kinds).find((kind) => kinds[kind].test(file));
    const cells = columns.map((kind) => cell(files.filter((each) => kindOf(each) === kind)));
    console.log(`| ${[label, ...cells, cell(files)].join(' | ')} |`);
  };
  try {
    cpSync(path.join(repository, 'fixtures/apps', name), cwd, { recursive: true });
    run('git', 'init');
    console.log(
      `\n| ${name}: files / added lines | ${columns.join(' | ')} | all |\n|---${'|--:'.repeat(columns.length + 1)}|`,
    );
    const trees = [snapshot()];
    for (const step of ['init', ...examples[name]]) {
      run(process.execPath, cli, ...step.split(' '), ...(step === 'init' ? [] : ['--write']));
      trees.push(snapshot());
      printRow(step.replace(/ --(?:to|force) .*/, ''), trees.at(-2), trees.at(-1));
    }
    printRow('total', trees[0], trees.at(-1));
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

const unknown = positionals.find((name) => !Object.hasOwn(examples, name));
if (unknown !== undefined) {
  console.error(`There is no example '${unknown}'. Choose from ${Object.keys(examples).join(', ')}.`);
  process.exit(2);
}
for (const name of positionals.length > 0 ? positionals : Object.keys(examples)) measure(name);
