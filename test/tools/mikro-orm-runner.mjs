/**
 * Runs commands of MikroORM in a compiled project, in its folder: `node mikro-orm-runner.mjs up,diff`. Prints a list with what each answers.
 * It is the interface that its command line calls, which is named differently in version 7.
 */
import path from 'node:path';
import { pathToFileURL } from 'node:url';

const load = (file) => import(pathToFileURL(path.resolve(file)).href);
const { default: config, MikroORM } = await load('dist/mikro-orm.config.js').then((module) =>
  module.default?.default === undefined ? module : module.default,
);
const orm = await MikroORM.init(config);
const migrator = orm.migrator ?? orm.getMigrator();
const schema = orm.schema ?? orm.getSchemaGenerator();

const commands = {
  create: (blank = false) => (migrator.createMigration ?? migrator.create).call(migrator, undefined, blank),
  blank: () => commands.create(true),
  up: () => migrator.up().then((done) => done.length),
  down: () => migrator.down().then((done) => done.length),
  isNeeded: () => (migrator.checkMigrationNeeded ?? migrator.checkSchema).call(migrator),
  diff: () => schema.getUpdateSchemaSQL({ wrap: false }).then((sql) => sql.trim()),
};

const answers = [];
for (const name of process.argv[2].split(',')) answers.push(await commands[name]());
await orm.close(true);
process.stdout.write(`\n${JSON.stringify(answers)}`);
