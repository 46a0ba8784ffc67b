import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { ts } from '../../core/typescript.js';
import { isInFolder, isOfTests, joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { readCodeFile } from '../common/language.js';
import { isRecoverRoute } from './route-recovery.js';
import { literalOf, unwrap, type RouteEntry } from './routes.js';

/** A route in `<outbox>/routes/`, as far as its text tells. */
export interface RouteFile {
  /** Relative to the project. */
  readonly file: string;
  /** The exported constant. */
  readonly name: string;
  /** Null here and below: not a literal. */
  readonly type: string | null;
  readonly transport: string | null;
  readonly destinations: readonly (string | null)[];
  /** The relay's connection that it names. */
  readonly connection?: string;
}

/** The relay's list of these routes, relative to the outbox folder and without its extension. */
export const whitelistName = 'relay/captured-routes';

export function isWhitelist(file: string): boolean {
  return file.replace(/\.[jt]s$/, '').endsWith(`/${whitelistName}`);
}

/** Returns the routes that the files in `routes/` export, sorted by file. */
export function readRouteFiles(workspace: Workspace, { outbox }: Pick<ServiceConfig, 'outbox'>): readonly RouteFile[] {
  return workspace
    .files()
    .filter((file) => isInFolder(file, joinPath(outbox, 'routes')) && /\.[jt]s$/.test(file))
    .filter((file) => !isOfTests(path.posix.relative(outbox, file)))
    .toSorted()
    .flatMap((file) => routesIn(file, workspace.read(file) ?? ''));
}

export function routesIn(file: string, text: string): readonly RouteFile[] {
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const listed: readonly string[] =
    /^(?:module\.exports =|export) \{([^}]*)\}/m.exec(text)?.[1]?.match(/[\w$]+/g) ?? [];
  return source.statements.filter(ts.isVariableStatement).flatMap(({ modifiers, declarationList }) =>
    declarationList.declarations.flatMap((declaration): RouteFile[] => {
      const name = declaration.name.getText();
      const value = unwrap(declaration.initializer);
      const route = value !== undefined && isRecoverRoute(value) ? unwrap(value.arguments[0]) : value;
      const isExported =
        modifiers?.some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword) === true || listed.includes(name);
      if (!isExported || route === undefined || !ts.isObjectLiteralExpression(route)) return [];
      const property = route.properties.find((each) => each.name?.getText().replace(/['"]/g, '') === 'destinations');
      if (property === undefined) return [];
      const list = ts.isPropertyAssignment(property) ? unwrap(property.initializer) : undefined;
      const destinations =
        list !== undefined && ts.isArrayLiteralExpression(list)
          ? list.elements.map((each) => (ts.isStringLiteralLike(each) ? each.text : null))
          : [null];
      const connection = literalOf(route, 'connection');
      return [
        {
          file,
          name,
          type: literalOf(route, 'type'),
          transport: literalOf(route, 'transport'),
          destinations,
          ...(connection === null ? {} : { connection }),
        },
      ];
    }),
  );
}

/** Returns a route file in the form of an entry of `routes.ts`. */
export function toRouteEntry({ file, name, type, transport, destinations }: RouteFile): RouteEntry {
  const patterns = destinations.map((each) => each ?? '*');
  const [only = '*', second] = patterns;
  return {
    type: type ?? name,
    transport,
    destination: second === undefined && !only.includes('*') ? only : null,
    address: null,
    captured: { file, destinations: patterns },
  };
}

/** Fills the template of the relay's list. Two files may export the same name. */
export function withRouteFiles(
  template: string,
  service: Pick<ServiceConfig, 'outbox'>,
  routes: readonly RouteFile[],
): string {
  if (routes.length === 0) return template;
  const taken = new Set(['capturedRoutes']);
  const imports = routes.map((route) => {
    let local = route.name;
    for (let count = 2; taken.has(local); count += 1) local = `${route.name}${count}`;
    taken.add(local);
    const names = local === route.name ? local : `${route.name} as ${local}`;
    return { local, line: `import { ${names} } from '${specifierOf(service, route)}.js';\n` };
  });
  return template
    .replace(/^import .*\n/m, (line) => line + imports.map((each) => each.line).join(''))
    .replace('= [];', () => `= [\n${imports.map(({ local }) => `  ${local},\n`).join('')}];`);
}

/** Whether the relay of a service imports a route. */
export function isInWhitelist(workspace: Workspace, service: ServiceConfig, route: RouteFile): boolean {
  const text = readCodeFile(workspace, service, whitelistName) ?? '';
  const imports = [...text.matchAll(/\{([^}]*)\}\s*(?:from\s*|=\s*require\()['"]([^'"]+?)(?:\.[jt]s)?['"]/g)];
  return imports.some(
    ([, names = '', from]) => from === specifierOf(service, route) && names.split(/[^\w$]+/).includes(route.name),
  );
}

function specifierOf({ outbox }: Pick<ServiceConfig, 'outbox'>, { file }: RouteFile): string {
  return path.posix.relative(joinPath(outbox, 'relay'), file).replace(/\.[jt]s$/, '');
}
