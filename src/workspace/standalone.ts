import { manifestIn, toObject } from './json.js';
import { isOfTests } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';

/** A library's `start` often only watches and compiles. */
const runsCode = /(?:^|[\s;&])(?:node|nodemon|tsx|ts-node|ts-node-dev|bun|pm2(?:-runtime)?|nest\s+start)(?:\s|$)/;
const opensDatabase =
  /\bnew\s+(?:\w+\.)?(?:Pool|DataSource|PrismaClient|Sequelize|Kysely|MongoClient)\b|\bextends\s+PrismaClient\b|\b(?:[kK]nex|drizzle|createPool|mongoose\.connect|MikroORM\.init)\(|\brequire\(['"]knex['"]\)\(|\b(?:TypeOrm|Mongoose|Sequelize|MikroOrm)Module\.forRoot/;

/** Whether a package runs by itself: its `start` script runs code, and it opens a database connection of its own. */
export function isStandalone(workspace: Workspace, root: string): boolean {
  const { scripts } = manifestIn(workspace, root);
  const { start } = toObject(scripts);
  return typeof start === 'string' && runsCode.test(start) && hasOwnConnection(workspace, root);
}

export function hasOwnConnection(workspace: Workspace, root: string): boolean {
  return filesIn(workspace, root).some(
    (file) =>
      /\.[cm]?[jt]s$/.test(file) &&
      !isOfTests(file) &&
      !/[/-]outbox\//.test(file) &&
      opensDatabase.test(workspace.read(file) ?? ''),
  );
}
