import path from 'node:path';
import type { Edit } from '../../core/edit.js';
import type { ts } from '../../core/typescript.js';
import { outboxLanguage } from '../../templates/language.js';
import { findManifests } from '../../workspace/manifests.js';
import { isInFolder } from '../../workspace/paths.js';
import { EditSet } from '../source/edits.js';
import { finishEdits, specifierOf } from '../source/imports.js';
import { addRequires, isCommonJs } from '../source/requires.js';
import { findVariable } from '../source/scope.js';
import type { Code } from './code.js';
import { describe, fileOf, rangeOf, type QueryStep } from './trace.js';
import type { Verdict } from './verdict.js';

/** The generated file that exports each function. */
const EXPORTED_BY = {
  withOutbox: 'scope',
  waitFor: 'scope',
  afterCommit: 'scope',
  enlist: 'enlist',
  capture: 'capture',
  captureCall: 'capture',
} as const;

/** The edits of one captured rewrite, with the imports of generated code that they need. */
export class ScopeEdits {
  readonly set: EditSet;
  private readonly wrapped = new Set<string>();

  constructor(
    private readonly code: Code,
    private readonly verdict: Verdict,
  ) {
    this.set = new EditSet(code.context.workspace, null);
  }

  /** Returns true the first time it is asked about a node: a helper can be reached by several calls. */
  isNew(node: ts.Node, purpose: string): boolean {
    const key = keyOf(node, purpose);
    return !this.wrapped.has(key) && this.wrapped.add(key).has(key);
  }

  /** Turns `node` into `name(before node after)`. Of two wraps that start at one offset, the outer one must come first. */
  wrap(node: ts.Node, name: keyof typeof EXPORTED_BY, before = '', after = ''): void {
    if (!this.isNew(node, name)) return;
    const { file, start, end } = rangeOf(node);
    this.set.insert(file, start, `${name}(${before}`);
    this.set.insert(file, end, `${after})`);
    this.needFunction(node, name);
  }

  /** Whether a query runs in the scope's transaction. */
  isEnlisted({ root, enlistment }: QueryStep): boolean {
    return enlistment !== 'needed' || this.wrapped.has(keyOf(root, 'enlist'));
  }

  needFunction(at: ts.Node, name: keyof typeof EXPORTED_BY): void {
    this.need(at, name, EXPORTED_BY[name]);
  }

  /** Imports a name from a file of the outbox folder, given without extension. */
  need(at: ts.Node, name: string, stem: string): void {
    const { workspace, service } = this.code.context;
    const file = fileOf(at);
    const language = outboxLanguage(workspace, service);
    const target = path.posix.join(service.outbox, `${stem}.${language === 'ts' ? 'ts' : 'js'}`);
    const declared = findVariable(at, name);
    if (declared !== null && !declared.parent.parent.getText().includes(`/${stem}`))
      this.verdict.refuse('name-taken', `${describe(declared.name)} hides the generated '${name}'. Rename it.`);
    if (packageOf(this.code, file) !== packageOf(this.code, target) || !isInFolder(file, sourceRoot(service)))
      this.verdict.refuse(
        'shared-library',
        `'${file}' would have to import '${target}', which belongs to another package or service. Set 'outbox' of the service in outboxify.json to a folder that both can import.`,
      );
    const specifier = specifierOf(this.code.project, file, target, at.getSourceFile()).replace(/\.js\.js$/, '.js');
    this.set.need(
      file,
      name,
      language === 'cjs' && isCommonJs(at.getSourceFile()) ? specifier.replace(/\.js$/, '') : specifier,
    );
  }

  finish(): readonly Edit[] {
    for (const [file, needed] of this.set.imports) {
      if (!isCommonJs(this.set.open(file).source)) continue;
      addRequires(this.set, file, needed);
      this.set.imports.delete(file);
    }
    return finishEdits(this.set);
  }
}

function keyOf(node: ts.Node, purpose: string): string {
  return `${purpose}:${fileOf(node)}:${node.getStart()}:${node.end}`;
}

function packageOf({ context }: Code, file: string): string | undefined {
  return findManifests(context.workspace)
    .map(({ root }) => root)
    .filter((root) => isInFolder(file, root))
    .sort((a, b) => b.length - a.length)[0];
}

/** An outbox that is configured outside its service is meant to be shared. */
function sourceRoot({ root, outbox }: Code['context']['service']): string {
  return isInFolder(outbox, root) ? root : '.';
}
