// Finds where a service switches a connection between tenants. It reads text, so that it serves every language.
import type { ServiceConfig } from '../core/config.js';
import { invocation } from '../core/invocation.js';
import { oncePerPair } from '../core/memo.js';
import { lineIn } from '../core/place.js';
import { readGenerated } from './generated.js';
import { sharedPoolOf } from './shared-pools.js';
import { isInFolder, isOfTests } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';

export interface TenantSwitch {
  readonly kind: 'schema' | 'role';
  readonly file: string;
  readonly line: number;
  /** True if the new search path still includes `public`. */
  readonly keepsPublic: boolean;
}

/** A placeholder, an interpolation or a concatenation. */
const COMPUTED = String.raw`(?:\$|\?|%[IsL]|:[a-z]|['"\`]\s*[+.]\s)`;
const SCHEMA_SWITCH = new RegExp(
  [
    String.raw`\b(?:search_path\\?['"]?\s*(?:[=,]|to\b)|set\s+schema\b(?<!alter .*))[\s\w,'"\\{]*?${COMPUTED}`,
    String.raw`['"\`]use\s[\s\\\`{]*${COMPUTED}(?![^'"\`]*\} \w)`,
    String.raw`\bsearchPath:\s*\[?\s*(?!string\b)[\w\`]`,
    String.raw`\.changeUser\(\s*\{[^}]*\bdatabase\b`,
  ].join('|'),
  'gi',
);
const ROLE_SWITCH = /['"`;]\s*set\s+(?:local\s+|session\s+)?role\b|set_config\(\s*\\?'role\b/gi;
/** A value from the environment or the configuration is the same for all requests. */
const IS_FIXED = /\b(?:env|config|configService|settings)\.|getenv|\$_ENV|\$\{[A-Z_]+\}/;
const NEARBY_LINES = 5;
const NOT_SERVED = /(?:^|[/.-])(?:migrat\w*|seed\w*|scripts?|vendor)(?:[/.-]|$)/i;

export const findTenantSwitches = oncePerPair(
  (workspace: Workspace, service: ServiceConfig): readonly TenantSwitch[] => {
    const { root, outbox, database } = service;
    if (database === 'mongodb' || database === 'sqlite') return [];
    return [...new Set([root, sharedPoolOf(workspace, service) ?? root])]
      .flatMap((folder) => filesIn(workspace, folder))
      .filter((file) => /\.(?:[cm]?[jt]s|php)$/.test(file) && !isOfTests(file) && !NOT_SERVED.test(file))
      .filter((file) => !isInFolder(file, outbox))
      .flatMap((file) => switchesIn(file, workspace.read(file) ?? ''));
  },
);

function switchesIn(file: string, text: string): readonly TenantSwitch[] {
  // Without a query or a pool in the file, these words are prose or a path on disk.
  if (!/query|\braw\b|execute|\bsql\b|knex|sequelize|Pool|changeUser/i.test(text)) return [];
  return (['schema', 'role'] as const).flatMap((kind) =>
    [...text.matchAll(kind === 'schema' ? SCHEMA_SWITCH : ROLE_SWITCH)].flatMap(({ 0: found, index }) => {
      const line = lineIn(text, index);
      const code = text.split('\n')[line - 1] ?? '';
      const value = found + (/^[^\n`]*/.exec(text.slice(index + found.length))?.[0] ?? '');
      const isProse = /^.use/i.test(found) && !/query|raw|exec|sql/i.test(code);
      const isFilePath = found.startsWith('searchPath') && !/knex|sequelize/i.test(text);
      if (isProse || isFilePath || /^\s*(?:\/\/|\/?\*|#)/.test(code) || IS_FIXED.test(value)) return [];
      if (fillsNewDatabase(text, line)) return [];
      return { kind, file, line, keepsPublic: /\bpublic\b/.test(value) };
    }),
  );
}

/** True for a `USE` directly after its database was created, on a connection that is then closed. No handler gets that one. */
function fillsNewDatabase(text: string, line: number): boolean {
  const lines = text.split('\n');
  const receiver = /([\w$]+(?:\.|->))\w+\(.*['"`]use\s/i.exec(lines[line - 1] ?? '')?.[1];
  if (receiver === undefined) return false;
  const before = lines.slice(0, line).slice(-NEARBY_LINES).join('\n');
  const after = lines.slice(line, line + NEARBY_LINES).join('\n');
  const isClosed = after.includes(`${receiver}close()`) || after.includes(`${receiver}end()`);
  return isClosed && /create ?database/i.test(before);
}

/** Returns where a service switches to a tenant's schema, if its generated code names the tables without a schema. */
export function findUnqualifiedTables(
  workspace: Workspace,
  service: ServiceConfig,
): (TenantSwitch & { readonly message: string; readonly fix: string }) | null {
  if (readGenerated(workspace, service)?.tables.schema !== null) return null;
  const all = findTenantSwitches(workspace, service).filter(({ kind }) => kind === 'schema');
  const found = all.find(({ keepsPublic }) => !keepsPublic) ?? all[0];
  if (found === undefined) return null;
  return {
    ...found,
    message: `${found.file}:${found.line} switches to a tenant's schema, and the outbox and the inbox are named without one. A handler may miss them, or use a tenant's copy that no relay reads.`,
    fix: `Set 'tables.schema' in outboxify.json to the schema that holds them, and run '${invocation} update --write'.`,
  };
}
