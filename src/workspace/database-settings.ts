import { platformOf } from '../adapters/orms.js';
import type { ServiceConfig } from '../core/config.js';
import { parseDotenv } from './dotenv.js';
import { isInFolder, joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

/** An address that a project has written down, and where. It holds a password: `file` is what may be printed. */
export interface DatabaseSettings {
  readonly url: string;
  readonly file: string;
}

type Variables = Readonly<Record<string, string | undefined>>;

/** Where ORMs and migration tools have their connection, the ones that a person edits first. */
const settingsFile =
  /(?:^|\/)(?:ormconfig|knexfile|data-?source|typeorm(?:[.-]config)?|mikro-orm\.config|drizzle\.config|config\/(?:config|database)|database|db|app\.module)\.(?:json|[cm]?[jt]s)$/;

/**
 * The database of a service as the project's own settings name it. They are read as text, and none of it runs: a value is a literal, or a
 * variable of the environment or of a `.env` file, with its default. Null: it is not written down, or put together in another way.
 */
export function findDatabaseSettings(
  workspace: Workspace,
  service: Pick<ServiceConfig, 'root' | 'databaseUrlEnv'> & Partial<Pick<ServiceConfig, 'orm'>>,
  env: Variables,
): DatabaseSettings | null {
  const folders = [...new Set(['.', service.root])];
  const names =
    platformOf(service) === 'symfony'
      ? symfonyEnvFiles(workspace, service.root, env)
      : ['.env', '.env.development', '.env.local'];
  const files = folders.flatMap((folder) => names.map((name) => joinPath(folder, name)));
  const variables: Record<string, string | undefined> = {};
  let source = service.databaseUrlEnv;
  for (const file of files) {
    // Symfony also fills in the environment and earlier files.
    const known: Variables = platformOf(service) === 'symfony' ? { ...variables, ...env } : {};
    const found = parseDotenv(workspace.read(file) ?? '', { lookUp: (name) => known[name] });
    if (found[service.databaseUrlEnv] !== undefined) source = file;
    Object.assign(variables, found);
  }
  Object.assign(variables, env);
  const url = variables[service.databaseUrlEnv];
  if (url !== undefined && url !== '')
    return { url, file: env[service.databaseUrlEnv] === undefined ? source : `$${service.databaseUrlEnv}` };
  for (const file of workspace.files().filter((each) => isInFolder(each, service.root) && settingsFile.test(each))) {
    const address = addressIn(workspace.read(file) ?? '', variables);
    if (address !== null) return { url: address, file };
  }
  return null;
}

/** The files that Symfony loads, in its order. */
function symfonyEnvFiles(workspace: Workspace, root: string, env: Variables): readonly string[] {
  const inFile = (name: string): string | undefined =>
    parseDotenv(workspace.read(joinPath(root, name)) ?? '', { lookUp: () => undefined })['APP_ENV'];
  const name = env['APP_ENV'] ?? inFile('.env.local') ?? inFile('.env') ?? 'dev';
  return ['.env', ...(name === 'test' ? [] : ['.env.local']), `.env.${name}`, `.env.${name}.local`];
}

const protocols: readonly (readonly [string, RegExp])[] = [
  ['postgres', /^(?:postgres(?:ql)?|pg)$/],
  ['mysql', /^(?:mysql2?|mariadb)$/],
];

/** The first connection that a file describes: as one address, or by its parts. */
function addressIn(text: string, variables: Variables): string | null {
  const valueOf = (...names: readonly string[]): string | null => {
    for (const name of names) {
      const expression = new RegExp(String.raw`(?:^|[\s{,])["']?${name}["']?\s*:\s*([^\n]+)`).exec(text)?.[1];
      const value = expression === undefined ? null : evaluate(expression, variables);
      if (value !== null) return value;
    }
    return null;
  };
  // Sequelize's own word for the variable that has the address.
  const url =
    variables[valueOf('use_env_variable') ?? ''] ??
    valueOf('url', 'connectionString', 'uri', 'clientUrl', 'connection');
  if (url !== null && /^(?:postgres(?:ql)?|mysql|mariadb|sqlite):/.test(url)) return url;
  const kind = valueOf('type', 'dialect', 'client', 'provider', 'driver') ?? '';
  const protocol = protocols.find(([, names]) => names.test(kind))?.[0];
  const [host, user, database] = [valueOf('host'), valueOf('username', 'user'), valueOf('database', 'dbName')];
  if (protocol === undefined || host === null || user === null || database === null) return null;
  const [password, port] = [valueOf('password') ?? '', valueOf('port')];
  return `${protocol}://${encodeURIComponent(user)}:${encodeURIComponent(password)}@${host}${port === null ? '' : `:${port}`}/${encodeURIComponent(database)}`;
}

/** `'text'`, `5432`, `process.env.HOST ?? 'localhost'`, `Number(process.env.PORT || 5432)`. */
function evaluate(expression: string, variables: Variables): string | null {
  const text = expression.trim().replace(/^(?:Number|String|parseInt)\(|^\+/, '');
  const [whole, name] = /^process\.env(?:\.|\[['"])(\w+)(?:['"]\])?!?(?:\s+as\s+string)?/.exec(text) ?? [];
  if (whole === undefined) return /^(['"`])((?:(?!\1|\$\{)[^\\])*)\1/.exec(text)?.[2] ?? /^\d+/.exec(text)?.[0] ?? null;
  const value = variables[name ?? ''];
  const fallback = /^\s*(?:\?\?|\|\|)\s*(.+)$/.exec(text.slice(whole.length))?.[1];
  return value !== undefined && value !== '' ? value : fallback === undefined ? null : evaluate(fallback, variables);
}
