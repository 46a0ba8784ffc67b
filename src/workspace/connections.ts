import { oncePerFileText } from '../core/memo.js';
import { databaseTypes, type Database, type DataSourceText } from './data-source.js';
import { isOfTests, joinPath } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';

/** The options of one TypeORM data source, read as text. */
export interface Connection extends DataSourceText {
  readonly database: Database | null;
  /** What the code calls it: its variable, and its name in Nest (`default` if it has none). */
  readonly handles: readonly string[];
  /** The folder that its `migrations` pattern names. */
  readonly folder: string | null;
}

/** Returns the data sources in these files. A path that is not relative to its file starts at `root`. */
export function connectionsIn(
  workspace: Workspace,
  texts: readonly DataSourceText[],
  root: string,
): readonly Connection[] {
  return texts.flatMap(({ file, text }) => {
    const types = [...text.matchAll(/\btype\s*:\s*['"`]([\w-]+)['"`]/g)].filter(([, type = '']) => databaseTypes[type]);
    // With one data source in the file, its options may be spread over several objects.
    const parts = types.length > 1 ? types.map(({ index }) => statementAround(text, index)) : [text];
    return parts.map((part, index): Connection => {
      const variable = /(\w+)\s*(?::[^=;]+)?=\s*new\s+DataSource\b/.exec(part)?.[1];
      const name = /\bname\s*:\s*['"`]([\w-]+)['"`]/.exec(part)?.[1] ?? 'default';
      return {
        file,
        text: part,
        database: databaseTypes[types[index]?.[1] ?? ''] ?? null,
        handles: variable === undefined ? [name] : [variable, name],
        folder: folderOf(workspace, part, { file, root }),
      };
    });
  });
}

/** Returns the object literal around an offset, from the start of the line in which it opens. */
function statementAround(text: string, offset: number): string {
  const unmatched = (step: 1 | -1, wanted: string, opposite: string): number => {
    let [index, depth] = [offset, 0];
    for (; index > 0 && index < text.length; index += step) {
      if (text[index] === opposite) depth += 1;
      else if (text[index] === wanted && depth-- === 0) break;
    }
    return index;
  };
  const start = unmatched(-1, '{', '}');
  const head = /[^\n{}]*$/.exec(text.slice(0, start))?.[0] ?? '';
  return head + text.slice(start, unmatched(1, '}', '{') + 1);
}

/** `__dirname + '/migrations/*.ts'` is beside the file, and `dist/…` stands for the sources that it is compiled from. */
function folderOf(
  workspace: Workspace,
  options: string,
  { file, root }: { readonly file: string; readonly root: string },
): string | null {
  const list = /\bmigrations\s*:\s*\[([^\]]*)\]/.exec(options)?.[1] ?? '';
  const joined = /^\s*(?:\w+\.)?(?:join|resolve)\s*\(((?:[^()]|\(\))*)/.exec(list)?.[1];
  const literals = [...(joined ?? list).matchAll(/['"`](?:\$\{[^}]*\})?([^'"`]*)['"`]/g)].map(([, text = '']) => text);
  const path = (joined === undefined ? (literals[0] ?? '') : literals.join('/'))
    .replace(/\/?[^/]*[*{][\s\S]*$/, '')
    .replace(/\/[^/]*\.[cm]?[jt]s$/, '');
  if (!/^[\w./-]+$/.test(path)) return null;
  const sources = /__dirname|import\.meta/.test(list)
    ? [joinPath(file, '..', path)]
    : ['src/', ''].flatMap((source) =>
        [root, '.'].map((base) => joinPath(base, path.replace(/^(?:\.\/)?(?:dist|build)\/(?:src\/)?/, source))),
      );
  const folder = sources.find((source) => filesIn(workspace, source).length > 0) ?? sources[0] ?? '..';
  return folder.startsWith('..') || folder.startsWith('/') ? null : folder;
}

const writeCall =
  /\b(\w+)(?:\s*\.\s*(?:manager|getRepository\([^()]*\)|createQueryBuilder\([^()]*\)))*\s*\.\s*(?:save|insert|update|upsert|delete|remove|softDelete|softRemove|increment|decrement|transaction)\s*[(<]/g;

const writesIn = oncePerFileText((text, file) =>
  [...text.matchAll(writeCall)].map(([, receiver = '']) => {
    const handle = handleOf(receiver, text);
    const from = new RegExp(String.raw`\b${handle}\b[^;'"]*\bfrom\s*['"]([^'"]+)`).exec(text)?.[1];
    return { handle, stem: stemOf(from ?? file) };
  }),
);

/** Returns the data sources that the code below `root` writes to, by a textual look at the receivers of write calls. */
export function findWritten(
  workspace: Workspace,
  root: string,
  connections: readonly Connection[],
): readonly Connection[] {
  const writes = filesIn(workspace, root)
    .filter((file) => /\.[cm]?[jt]s$/.test(file) && !isOfTests(file))
    .flatMap((file) => writesIn(file, workspace.read(file) ?? ''));
  const written = writes.flatMap(({ handle, stem }) => {
    const named = connections.filter(({ handles }) => handles.includes(handle));
    // Data sources in different files can have the same name.
    const imported = named.filter(({ file }) => stemOf(file) === stem);
    return imported.length > 0 ? imported : named;
  });
  return connections.filter((connection) => written.includes(connection));
}

function stemOf(path: string): string {
  return path.replace(/^.*\/|\.[cm]?[jt]s$/g, '');
}

/** Follows a receiver to the data source that it is injected from or taken from. */
function handleOf(receiver: string, text: string): string {
  const injected = new RegExp(
    String.raw`@Inject(?:Repository|DataSource|EntityManager|Connection)\(([^()]*)\)[\s\w]*?\b${receiver}\b`,
  ).exec(text);
  if (injected !== null) return /['"`]([\w-]+)['"`]/.exec(injected[1] ?? '')?.[1] ?? 'default';
  return new RegExp(String.raw`\b${receiver}\s*=\s*(\w+)\s*\.`).exec(text)?.[1] ?? receiver;
}
