import { oncePerFileText } from '../core/memo.js';
import { parseLooseJson, toObject } from '../workspace/json.js';
import { isInFolder, joinPath } from '../workspace/paths.js';
import { filesIn, type Workspace } from '../workspace/workspace.js';

export interface ImportStyle {
  /** Extension of relative imports: none, `.js` where Node's own ESM resolution applies, or `.ts` where sources run uncompiled. */
  readonly importExtension: '' | '.js' | '.ts';
  readonly quotes: 'single' | 'double';
}

type ImportCount = Readonly<Record<'js' | 'ts' | 'none' | 'single' | 'double', number>>;

const sampleSize = 60;
const importPattern = /(?:^\s*(?:import|export|\}).*?\bfrom\s+|= require\()(['"])([^'"\n]+)\1/gm;
const matchImports = oncePerFileText((text) => [...text.matchAll(importPattern)]);

/** Returns how most of a package's sources write their imports. Its configuration decides if there are none. */
export function importStyleOf(
  workspace: Workspace,
  { root, outbox, language = 'ts' }: { root: string; outbox?: string | undefined; language?: string },
): ImportStyle {
  const ending = language === 'ts' ? /\.[cm]?tsx?$/ : /\.[cm]?jsx?$/;
  const sources = filesIn(workspace, root).filter((file) => ending.test(file));
  const count = countImports(workspace, sources);
  const quotes = count.double > count.single ? 'double' : 'single';
  if (language !== 'ts') return { quotes, importExtension: language === 'esm' ? '.js' : '' };
  // Code that an older version generated has no `.ts` imports, and must not outvote the service's own.
  const own = sources.filter((file) => outbox === undefined || !isInFolder(file, outbox));
  if (importsTypeScript(workspace, root, own.length === sources.length ? count : countImports(workspace, own)))
    return { quotes, importExtension: '.ts' };
  const isJs = count.js + count.none > 0 ? count.js > count.none : isNodeEsm(workspace, root);
  return { quotes, importExtension: isJs ? '.js' : '' };
}

/** Counts the quotes of imports, and the extensions of relative ones, in a sample of the files. */
function countImports(workspace: Workspace, files: readonly string[]): ImportCount {
  const count = { js: 0, ts: 0, none: 0, single: 0, double: 0 };
  for (const file of files.slice(0, sampleSize)) {
    for (const [, quote, specifier = ''] of matchImports(file, workspace.read(file) ?? '')) {
      count[quote === '"' ? 'double' : 'single'] += 1;
      if (!specifier.startsWith('.')) continue;
      if (/\.[cm]?js$/.test(specifier)) count.js += 1;
      else if (/\.[cm]?tsx?$/.test(specifier)) count.ts += 1;
      else count.none += 1;
    }
  }
  return count;
}

function importsTypeScript(workspace: Workspace, root: string, { js, ts, none }: ImportCount): boolean {
  if (js + ts + none > 0) return ts > js + none;
  const options = compilerOptionsOf(workspace, root);
  return options['allowImportingTsExtensions'] === true || options['rewriteRelativeImportExtensions'] === true;
}

/** Returns the options that the service's tsconfig sets itself. */
function compilerOptionsOf(workspace: Workspace, root: string): Readonly<Record<string, unknown>> {
  const text = workspace.read(joinPath(root, 'tsconfig.json')) ?? workspace.read('tsconfig.json') ?? '';
  return toObject(toObject(parseLooseJson(text))['compilerOptions']);
}

/** Whether Node resolves the service's imports by itself: `type: module`, and not a bundler's resolution. */
function isNodeEsm(workspace: Workspace, root: string): boolean {
  const manifest = workspace.read(joinPath(root, 'package.json')) ?? workspace.read('package.json') ?? '';
  const tsconfig = workspace.read(joinPath(root, 'tsconfig.json')) ?? workspace.read('tsconfig.json') ?? '';
  return /"type"\s*:\s*"module"/.test(manifest) && /"module"\s*:\s*"node(?:16|18|20|next)"/i.test(tsconfig);
}
