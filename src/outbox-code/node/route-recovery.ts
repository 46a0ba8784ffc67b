// A route's file says how recovery reaches its broker, by passing the route to `recoverRoute`.
import type { ServiceConfig } from '../../core/config.js';
import { withLineEndsOf } from '../../core/line-ends.js';
import type { NewFile } from '../../core/outcome.js';
import { ts } from '../../core/typescript.js';
import { findIn } from '../../editing/ast.js';
import type { Workspace } from '../../workspace/workspace.js';
import { codeStyleOf } from './code-style.js';
import { inLanguage } from './javascript/convert.js';
import { inLayout } from './layout.js';
import { adapt } from './place.js';
import { literalOf } from './routes.js';

/** The second argument of `recoverRoute`. */
export interface RouteWay {
  /** Its fields, as TypeScript. */
  readonly fields: readonly string[];
  /** By module, which is a package or a generated file such as `recovery/resend/jobs`. */
  readonly imports: readonly { readonly name: string; readonly from: string; readonly isPackage?: boolean }[];
}

/** What a route file passes to `recoverRoute`. */
export interface ReadWay {
  /** The route's constant. */
  readonly route: string;
  /** The name under which `recoverWith` offers the client. Null for a route with a publisher of its own. */
  readonly client: string | null;
  readonly takesNewestClient: boolean;
  readonly text: string;
}

const MAX_WIDTH = 80;
const LOAD = /^(?:import .*|const .* = require\(.*|require\(.*)\n/gm;

export function isRecoverRoute(node: ts.Node): node is ts.CallExpression {
  return ts.isCallExpression(node) && node.expression.getText() === 'recoverRoute';
}

/** Returns null for a file that does not hand its route to recovery. The call is the route's initializer, or follows it. */
export function readWay(text: string): ReadWay | null {
  const call = text.includes('recoverRoute') ? findIn(parse(text), isRecoverRoute) : undefined;
  if (call === undefined || !isRecoverRoute(call)) return null;
  const [route, way] = call.arguments;
  const name = ts.isVariableDeclaration(call.parent) ? call.parent.name : route;
  return {
    route: name?.getText() ?? '',
    client: way !== undefined && ts.isObjectLiteralExpression(way) ? literalOf(way, 'client') : null,
    takesNewestClient: /\btakesNewestClient:\s*true\b/.test(way?.getText() ?? ''),
    text: way?.getText() ?? '',
  };
}

export function isRecovered(text: string): boolean {
  return readWay(text) !== null;
}

/** Returns the text of a route file that hands its route to recovery. */
export function withRecoveredRoute(
  workspace: Workspace,
  service: ServiceConfig,
  route: NewFile & { readonly name: string },
  way: RouteWay,
): string {
  const style = codeStyleOf(workspace, service);
  const imports = [...way.imports, { name: 'recoverRoute', from: 'recovery/routes' }]
    .map(({ name, from, isPackage }) => `import { ${name} } from '${isPackage === true ? from : `../${from}.js`}';\n`)
    .join('');
  const fields = way.fields.map((field) => `  ${field},\n`).join('');
  const typed = {
    file: route.file.replace(/\.js$/, '.ts'),
    content: adapt(`${imports}\nrecoverRoute(${route.name}, {\n${fields}});\n`, style),
  };
  const added = inLayout(service, inLanguage([typed], style), style)[0]?.content ?? '';
  const head = (added.match(LOAD) ?? []).filter((line) => !route.content.includes(line.trim())).join('');
  const text = route.content.replaceAll('\r\n', '\n');
  const isRoute = (node: ts.Node): boolean => ts.isVariableDeclaration(node) && node.name.getText() === route.name;
  const declaration = findIn(parse(text), isRoute);
  const value =
    declaration !== undefined && ts.isVariableDeclaration(declaration) ? declaration.initializer : undefined;
  if (declaration === undefined || value === undefined) return route.content;
  const start = declaration.parent.parent.getStart(undefined, true);
  const above = text.slice(0, start).trimEnd();
  const gap = above === '' ? '' : /use strict['"];?$/.test(above) ? '\n\n' : '\n';
  const call = `recoverRoute(\n${[value.getText(), readWay(added)?.text ?? ''].map(toArgument).join('')})`;
  const declared = text.slice(start, value.getStart()) + call + text.slice(value.end);
  return withLineEndsOf(route.content, `${above}${gap}${head}\n${declared}`);
}

/** Returns the lines of an argument. An object of short fields gets one. */
function toArgument(object: string): string {
  const line = `  ${object.replace(/,?\n\}$/, ' }').replace(/\n */g, ' ')},`;
  const isSimple = !/\/\/|\{\n[^]*\{\n/.test(object);
  return `${isSimple && line.length <= MAX_WIDTH ? line : `${object.replace(/^/gm, '  ')},`}\n`;
}

function parse(text: string): ts.SourceFile {
  return ts.createSourceFile('route.ts', text, ts.ScriptTarget.Latest, true);
}
