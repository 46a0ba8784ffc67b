import { ts } from '../../core/typescript.js';
import type { Finding } from '../../core/finding.js';
import type { CodemodContext } from '../codemod.js';
import { refuse } from '../refusal.js';
import { findFunction, functionLabel, isAssignment, isInside, lineOf, spanOf, walk } from '../source/ast.js';
import type { Declared } from '../source/project.js';
import { findVariable } from '../source/scope.js';
import { short } from './message.js';
import { isLogging } from './publish.js';
import { guardPlainPublisher, isEncoding, publishersOf } from './publishers.js';

interface Search {
  readonly context: CodemodContext;
  /** Packages whose calls belong to publishing: connecting, declaring an exchange, waiting for the confirmation. */
  readonly modules: ReadonlySet<string>;
  /** The call that leads on to the publish; null: in a function beside the way. */
  readonly next: ts.CallExpression | null;
  readonly seen: Set<string>;
}

/** What a publisher keeps of its connection. */
const OF_CONNECTION = /conn|channel|client|producer|ready/i;
const SETTLES = /^(?:Promise\.)?(?:resolve|reject)$/;

/** Guards: the functions that a legacy publish goes through only publish. Whatever else they do would go away with the call. */
export function guardNoOtherWork(finding: Finding, context: CodemodContext): void {
  const { span } = finding.publish;
  const modules = new Set(['rxjs', ...context.analysis.callsIn(span).flatMap(({ callee, effects }) => (callee.kind === 'external' && effects.publish ? callee.module : []))]);
  for (const publisher of publishersOf(finding, context)) {
    const { file, fn, next } = publisher;
    guardPlainPublisher(publisher, context);
    const work = workIn({ file, node: fn }, { context, modules, next, seen: new Set() });
    if (work === undefined) continue;
    refuse('publisher-does-more', `'${functionLabel(fn)}' does more than to publish ('${short(work.node)}', ${work.file}:${lineOf(work.node)}), and that would go away with its call. Move it into '${finding.handler.name}', or remove the call by hand.`);
  }
}

/** The first thing that code does for its effect, in what it calls too. What it does about a publish that has failed goes with the publish. */
function workIn({ file, node: root }: Declared<ts.Node>, search: Search): Declared<ts.Node> | undefined {
  let found: Declared<ts.Node> | undefined;
  walk(root, (node) => {
    if (found !== undefined || ts.isCatchClause(node) || (ts.isCallExpression(node) && isLogging(node))) return false;
    if (isAssignment(node) && isOfState(node, root)) found = { file, node };
    else if (ts.isCallExpression(node) && !(search.next !== null && isInside(search.next, node))) found = workOfCall({ file, node }, search);
    return true;
  });
  return found;
}

function isOfState(assignment: ts.Node, fn: ts.Node): boolean {
  const target = assignment.forEachChild((child) => child) ?? assignment;
  const variable = ts.isIdentifier(target) ? findVariable(target, target.text) : null;
  return !(variable !== null && isInside(variable, fn)) && !OF_CONNECTION.test(target.getText());
}

function workOfCall(call: Declared<ts.CallExpression>, search: Search): Declared<ts.Node> | undefined {
  const { file, node } = call;
  const { context: { analysis }, modules, seen } = search;
  const { callee, effects } = analysis.callsIn(spanOf(file, node)).find(({ span }) => span.end === node.end && span.start === node.getStart()) ?? {};
  if (effects?.write === true || effects?.publish === true) return call;
  if (callee?.kind !== 'project') return (callee?.kind === 'external' && modules.has(callee.module)) || isEncoding(node) || SETTLES.test(node.expression.getText()) || isForItsValue(node) ? undefined : call;
  for (const { span } of callee.functions) {
    if (seen.has(`${span.file}:${span.start}`)) continue;
    seen.add(`${span.file}:${span.start}`);
    const source = analysis.sourceFile(span.file);
    const fn = source === null ? null : findFunction(source, span);
    const work = fn === null ? call : workIn({ file: span.file, node: fn }, { ...search, next: null });
    if (work !== undefined) return work;
  }
  return undefined;
}

/** `const queue = config.get('QUEUE')`, `{ timestamp: Date.now() }`. */
function isForItsValue({ parent }: ts.CallExpression): boolean {
  return ts.isVariableDeclaration(parent) || ts.isPropertyAssignment(parent) || ts.isTemplateSpan(parent) || ts.isPropertyAccessExpression(parent);
}
