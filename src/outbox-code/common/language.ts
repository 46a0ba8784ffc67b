import type { ServiceConfig } from '../../core/config.js';
import { pathInLayout, type Layout } from '../../workspace/layout.js';
import { isNodeModule } from '../../workspace/module-kind.js';
import { isOfTests, joinPath } from '../../workspace/paths.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { whileUnchanged } from '../../workspace/while-unchanged.js';

/** TypeScript, or JavaScript as ES modules or as CommonJS. */
export type Language = 'ts' | 'esm' | 'cjs';

type Placed = Pick<ServiceConfig, 'root' | 'outbox'>;

const sampleSize = 60;
const moduleSyntax = /^(?:import\s+[\w{*'"]|export\s+[\w{*])/m;
const commonJsSyntax = /\brequire\(|\bmodule\.exports\b|^exports\./m;

/** Returns the language of a service's generated code: that of the code it has already, else that of its sources. */
export const outboxLanguage = whileUnchanged((workspace: Workspace, service: Placed): Language => {
  const present = findCodeFile(workspace, service, 'runtime-settings');
  if (present?.endsWith('.ts') === true) return 'ts';
  if (present !== null) return moduleSyntax.test(workspace.read(present) ?? '') ? 'esm' : 'cjs';
  const files = filesIn(workspace, service.root).filter((file) => /\.[cm]?[jt]sx?$/.test(file));
  const own = files.filter((file) => !isOfTests(file) && !/\.config\.\w+$/.test(file));
  const sources = own.length > 0 ? own : files;
  const typed = sources.filter((file) => /tsx?$/.test(file)).length;
  const hasCompiler = [service.root, '.'].some((folder) => workspace.read(joinPath(folder, 'tsconfig.json')) !== null);
  if (typed * 2 > sources.length || (hasCompiler && (typed > 0 || sources.length === 0))) return 'ts';
  if (isNodeModule(workspace, service.root)) return 'esm';
  // Without `type: module`, `import` in a .js file means a compiler such as Babel. A .mjs file can import CommonJS.
  const texts = sources
    .filter((file) => /\.jsx?$/.test(file))
    .slice(0, sampleSize)
    .map((file) => workspace.read(file) ?? '');
  const modules = texts.filter((text) => moduleSyntax.test(text));
  const scripts = texts.filter((text) => !moduleSyntax.test(text) && commonJsSyntax.test(text));
  return modules.length > scripts.length ? 'esm' : 'cjs';
});

/** Returns one of the team's generated files, such as `relay/parts`, in either language; null if it is missing. */
export function findCodeFile(workspace: Pick<Workspace, 'read'>, service: Layout, name: string): string | null {
  const files = ['ts', 'js'].map((extension) => pathInLayout(service, `${name}.${extension}`));
  return files.find((file) => workspace.read(file) !== null) ?? null;
}

/** Returns the text of a generated file, in either language; null if it is missing. */
export function readCodeFile(workspace: Pick<Workspace, 'read'>, service: Layout, name: string): string | null {
  const file = findCodeFile(workspace, service, name);
  return file === null ? null : workspace.read(file);
}

/** Returns the path by which a generated file is imported, even if it is yet to be written. */
export function codeFile(workspace: Workspace, service: Placed, name: string): string {
  const extension =
    findCodeFile(workspace, service, name)?.slice(-3) ?? extensionOf(outboxLanguage(workspace, service));
  return pathInLayout(service, name + extension);
}

export function extensionOf(language: Language = 'ts'): '.ts' | '.js' {
  return language === 'ts' ? '.ts' : '.js';
}
