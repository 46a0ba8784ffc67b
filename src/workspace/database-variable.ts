import { databaseTypes } from './data-source.js';
import { isInFolder, isOfTests, joinPath } from './paths.js';
import { datasourceIn } from './prisma.js';
import { filesIn, type Workspace } from './workspace.js';

/**
 * The variable of the environment from which a service has the address of its database, by a textual look at its connections.
 * Null: they read none, or several.
 */
export function findDatabaseVariable(workspace: Workspace, root: string): string | null {
  const packages = filesIn(workspace, root)
    .filter((file) => file.endsWith('/package.json'))
    .map((file) => joinPath(file, '..'));
  const inner = packages.filter((folder) => folder !== root);
  const own = filesIn(workspace, root).filter(
    (file) =>
      /\.(?:[cm]?[jt]s|prisma)$/.test(file) && !isOfTests(file) && !inner.some((folder) => isInFolder(file, folder)),
  );
  const [name, other] = new Set(own.flatMap((file) => variablesIn(file, workspace.read(file) ?? '')));
  return other === undefined ? (name ?? null) : null;
}

/** Calls that open a connection: they take the address as their first argument, or among their options. */
const clients = String.raw`\b(?:new\s+(?:\w+\.)?(?:DataSource|Sequelize|Pool|Client|MongoClient|Prisma\w+)|(?:TypeOrm|Sequelize|Mongoose|MikroOrm)Module\.forRoot(?:Async)?|MikroORM\.init|mongoose\.connect|createPool|createConnection|postgres|drizzle|knex|neon)\(`;
const asArgument = new RegExp(String.raw`${clients}\s*$`);
const amongOptions = new RegExp(clients);
/** Options by themselves name the kind of database. */
const databaseOption = new RegExp(
  String.raw`\b(?:type|dialect|client|provider)['"]?\s*:\s*['"](?:${[...Object.keys(databaseTypes), 'pg', 'mysql2', 'mongodb'].join('|')})['"]`,
);
/** An argument or an option that begins with a variable, also through Nest's `ConfigService`, and does not just compare it. */
const fromVariable =
  /(\(|\b(?:url|connectionString|uri|clientUrl|connection)['"]?\s*:)\s*(?:process\.env(?:\.|\[['"])|[\w.]*[cC]onfigService\.get(?:OrThrow)?(?:<\w+>)?\(['"](?=[A-Z][A-Z\d_]*['"]\)))(\w+)(?!\w|(?:['"][\])])?\s*(?:[=!]==?|\?(?![?.])))(?:['"][\])])?/g;
/** So many characters before and behind it tell what an option belongs to: bundles are long. */
const reach = 4_000;

export function variablesIn(file: string, text: string): readonly string[] {
  if (file.endsWith('.prisma')) return /\burl\s*=\s*env\("(\w+)"\)/.exec(datasourceIn(text) ?? '')?.slice(1) ?? [];
  if (!/process\.env|onfigService/.test(text)) return [];
  const code = text.replaceAll(/^[ \t]*\/\/.*$/gm, '');
  return [...code.matchAll(fromVariable)].flatMap(({ 0: whole, 1: place = '', 2: name = '', index }) => {
    const before = withoutClosed(code.slice(Math.max(0, index - reach), index));
    const [behind = ''] = withoutClosed(code.slice(index + whole.length).slice(0, reach)).split(/[)}\]]/);
    const isAddress =
      place === '('
        ? asArgument.test(`${before}(`)
        : [before, behind].some((options) => databaseOption.test(options)) || amongOptions.test(before);
    return isAddress && !/(?:^|_)TEST(?:_|$)/.test(name) ? [name] : [];
  });
}

/** Without the brackets that are closed again, and what is in them: of `f(1); new Pool({ ssl: {}, ` stays `f; new Pool({ ssl: , `. */
function withoutClosed(code: string): string {
  const rest = code.replaceAll(/\([^()]*\)|\{[^{}]*\}|\[[^[\]]*\]/g, '');
  return rest === code ? code : withoutClosed(rest);
}
