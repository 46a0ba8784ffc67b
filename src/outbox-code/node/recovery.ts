// `outbox/recovery.ts` starts recovery in a Node service, and each route file says how its broker is reached.
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import { withLineEndsOf } from '../../core/line-ends.js';
import type { NewFile } from '../../core/outcome.js';
import { isExported } from '../../workspace/entry.js';
import type { Layout } from '../../workspace/layout.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { codeStyleOf } from './code-style.js';
import type { Exported } from './entry.js';
import { inLanguage } from './javascript/convert.js';
import { findCodeFile } from '../common/language.js';
import { inLayout } from './layout.js';
import { adapt, importsOf, renderWithImports } from './place.js';

/** The options of `startRecovery`. */
export interface Recovery {
  /** Where the relay runs. With `none`, only rows whose send was never confirmed are sent. */
  readonly relay: 'none' | 'inside' | 'process';
  /** The outbox has rows from before recovery. */
  readonly needsCutOver: boolean;
}

export const recoveryExports: readonly Exported[] = [
  { stem: 'recovery', names: ['recoverOnce'] },
  { stem: 'recover-with', names: ['recoverWith'] },
];

const RELAY = /(\brelay:\s*['"])(\w+)/;

/** Returns null for a service without recovery. */
export function readRecovery(workspace: Pick<Workspace, 'read'>, service: Layout): Recovery | null {
  const file = isExported(workspace, service, 'recoverOnce') ? findCodeFile(workspace, service, 'recovery') : null;
  if (file === null) return null;
  const text = (workspace.read(file) ?? '').replace(/^\s*\/\/.*/gm, '');
  const relay = RELAY.exec(text)?.[2];
  return {
    relay: relay === 'inside' || relay === 'process' ? relay : 'none',
    needsCutOver: /\bneedsCutOver:\s*true\b/.test(text),
  };
}

/** Returns `recovery.ts` and the runtime behind it, with its self-test if the outbox has one. */
export function renderRecoveryFiles(
  workspace: Workspace,
  service: ServiceConfig,
  tables: TablesConfig,
  hasCheck = false,
): NewFile[] {
  const names = [...recoveryExports.map(({ stem }) => `${stem}.ts`), ...(hasCheck ? ['check/recovery.ts'] : [])];
  return renderWithImports({ service, tables, style: codeStyleOf(workspace, service) }, names);
}

/** Returns the edit that lets recovery purge the inbox. The template lacks the option, so that `update` never adds it. */
export function planInboxDays(workspace: Workspace, service: Layout, days: number): readonly Change[] {
  const file = readRecovery(workspace, service) === null ? null : findCodeFile(workspace, service, 'recovery');
  const before = file === null ? null : workspace.read(file);
  if (file === null || before === null || /\binboxDays\b/.test(before)) return [];
  const after = before.replace(/\brelay:\s*['"]\w+['"]/, `$&, inboxDays: ${days}`);
  return after === before ? [] : [{ file, before, after }];
}

/** Returns the edit that says where the relay runs. */
export function planRelaySetting(workspace: Workspace, service: Layout, relay: Recovery['relay']): readonly Change[] {
  const file = readRecovery(workspace, service) === null ? null : findCodeFile(workspace, service, 'recovery');
  const before = file === null ? null : workspace.read(file);
  const after = before?.replace(RELAY, `$1${relay}`) ?? null;
  return file === null || after === before ? [] : [{ file, before, after }];
}

/** The second argument of `recoverRoute`. */
export interface RouteWay {
  /** Its fields, as TypeScript. */
  readonly fields: readonly string[];
  /** By module, which is a package or a generated file such as `recovery/resend/jobs`. */
  readonly imports: readonly { readonly name: string; readonly from: string; readonly isPackage?: boolean }[];
}

/** Whether a route file hands its route to recovery. */
export function isRecovered(text: string): boolean {
  return /^recoverRoute\(/m.test(text);
}

/** Returns a route file that hands its route to recovery, and the generated files that it imports for that. */
export function withRecoveredRoute(
  workspace: Workspace,
  service: ServiceConfig,
  route: NewFile & { readonly name: string },
  way: RouteWay,
): { readonly content: string; readonly templates: readonly string[] } {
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
  const isLoad = /^(?:import .*|const .* = require\(.*|require\(.*)\r?\n/gm;
  const head = (added.match(isLoad) ?? []).filter((line) => !route.content.includes(line.trim())).join('');
  const call = added.slice(added.indexOf('recoverRoute(')).replace(/(?<=^\}\);\n)[^]*/m, '');
  const text = route.content.replaceAll('\r\n', '\n');
  const declaration = text.search(new RegExp(String.raw`^(?:/\*\*.*\n)?(?:export )?const ${route.name}\b`, 'm'));
  const [above, below] = [text.slice(0, Math.max(declaration, 0)).trimEnd(), text.slice(Math.max(declaration, 0))];
  const gap = above === '' ? '' : /use strict['"];?$/.test(above) ? '\n\n' : '\n';
  return {
    content: withLineEndsOf(route.content, `${above}${gap}${head}\n${below.trimEnd()}\n\n${call}`),
    templates: importsOf('routes/route.ts', imports),
  };
}
