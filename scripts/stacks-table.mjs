// Writes the table of stacks in docs/stacks.md from the registries that the commands use. Build first.
// `--print` prints the page instead.
import { readFileSync, writeFileSync } from 'node:fs';
import { adapters } from '../dist/src/adapters/registry.js';
import { BROKER_BUSES } from '../dist/src/analysis/models/symfony/brokers.js';
import { ormIds } from '../dist/src/core/config.js';
import { migrationTools } from '../dist/src/set-up/migrations/registry.js';
import { capturedBuses } from '../dist/src/rewrite/typescript/reading/stacks/buses.js';
import { ormRewriters } from '../dist/src/adapters/orms.js';
import { repeatedBuses } from '../dist/src/rewrite/typescript/reading/stacks/repeated-clients.js';
import { hasInboxCodemod } from '../dist/src/rewrite/typescript/reading/stacks/supported.js';
import { triedVersions, versionGroups } from '../dist/src/rewrite/typescript/reading/stacks/tried-versions.js';
import { hasCodeFor } from '../dist/src/outbox-code/node/variants.js';

/** Where the id does not say enough. */
const labels = {
  typeorm: 'TypeORM',
  'mikro-orm': 'MikroORM',
  prisma: 'Prisma',
  sequelize: 'Sequelize',
  drizzle: 'Drizzle',
  kysely: 'Kysely',
  knex: 'Knex, Objection',
  mongoose: 'Mongoose',
  doctrine: 'Doctrine',
  kafkajs: "kafkajs (also Confluent's client)",
  bullmq: 'bullmq (also Bull)',
};

const word = (isSupported) => (isSupported ? 'yes' : 'no');

function ormRow(orm) {
  const isPhp = orm === 'doctrine';
  const rewrites = word(isPhp || ormRewriters.some(({ id }) => id === orm));
  const migrates = orm.startsWith('mongo') || migrationTools.some(({ id }) => id === orm);
  const relay = word(isPhp || hasCodeFor({ orm }));
  return [
    labels[orm] ?? orm,
    isPhp ? 'Symfony' : 'Node',
    'yes',
    rewrites,
    rewrites,
    rewrites,
    relay,
    migrates ? 'yes' : 'your tool',
  ];
}

/** The relay sends a message in the way that the rewrite has stored it. */
function busRow(buses, platform, way) {
  // Its plain Producer reports no sends. See `reportsSend` in plan-recovery.ts.
  const recovery = buses.includes('node-rdkafka') ? 'only with a callback' : way;
  const inbox = word(buses.every((bus) => hasInboxCodemod({ bus })));
  return [buses.map((bus) => labels[bus] ?? bus).join(', '), platform, 'yes', way, recovery, inbox, way, '–'];
}

const publishes = adapters
  .flatMap(({ effects = [] }) => effects)
  .filter(({ effect, transport }) => effect === 'publish' && transport !== 'in-process');
const buses = [...new Set(publishes.map(({ bus }) => bus))].sort();
const others = buses.filter((bus) => !capturedBuses.has(bus));
const subscribed = new Set(adapters.flatMap(({ subscribers = [] }) => subscribers.map(({ bus }) => bus)));

/** SNS and EventBridge have no subscribers of their own: they deliver to a queue. */
const withoutInbox = (row) => row.with(5, '–');

const untriedPackages = Object.keys(triedVersions).filter((name) => triedVersions[name].length === 0);
const isUntried = (bus) => untriedPackages.some((name) => name.includes(bus));
const repeated = others.filter((bus) => repeatedBuses.test(bus));

/** Joins the rows that differ only in their names. */
function mergeRows(given) {
  const merged = new Map();
  for (const [name, ...cells] of given) {
    const earlier = merged.get(cells.join());
    merged.set(cells.join(), [earlier === undefined ? name : `${earlier[0]}, ${name}`, ...cells]);
  }
  return [...merged.values()];
}

const rows = mergeRows([
  ['ORM or bus', 'Platform', '`scan`', '`rewrite`', 'Recovery', '`inbox`', '`relay`', '`migration`'],
  Array(8).fill('---'),
  ...ormIds.map(ormRow),
  [
    '[Other ORMs and databases](reference.md#libraries)',
    'Node',
    'yes',
    'no',
    'no',
    'no',
    'no',
    'your tool, for SQL',
  ],
  ...buses
    .filter((bus) => capturedBuses.has(bus))
    .map((bus) => {
      const row = busRow([bus], 'Node', 'yes');
      return subscribed.has(bus) ? row : withoutInbox(row);
    }),
  busRow(['messenger'], 'Symfony', 'yes'),
  busRow([...BROKER_BUSES], 'Symfony', 'replayed call'),
  busRow(
    repeated.filter((bus) => !isUntried(bus)),
    'Node',
    'replayed call',
  ),
  busRow(repeated.filter(isUntried), 'Node', 'replayed call, untried'),
  busRow(
    others.filter((bus) => !repeatedBuses.test(bus)),
    'Node',
    'your wrapper',
  ),
]);

const file = new URL('../docs/stacks.md', import.meta.url);
const table = rows.map((cells) => `| ${cells.join(' | ')} |\n`).join('');
const [head, tail] = readFileSync(file, 'utf8').split(/(?<=<!-- stacks: .* -->)[^]*(?=<!-- \/stacks -->)/);
if (tail === undefined) throw new Error('docs/stacks.md lacks the comments around its table of stacks.');
const listTried = (group) =>
  Object.entries(group)
    .flatMap(([name, majors]) => (majors.length === 0 ? [] : `${name} ${majors.join(', ')}`))
    .join('; ');
const versions = `- **Major versions that were run with both forms**: ${listTried(versionGroups.bothForms)}.
- **Run with scopes**, and only in part with the explicit form: ${listTried(versionGroups.scopes)}.
- **Untried** against a server: ${untriedPackages.join(', ')}.
`;
const page = `${head}\n\n${table}\n${versions}\n${tail}`;
if (process.argv.includes('--print')) process.stdout.write(page);
else writeFileSync(file, page);
