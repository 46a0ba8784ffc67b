/**
 * Finds and checks the publishers: the project's functions between a handler and its publish. The relay bypasses them,
 * so they must not do anything that it would have to repeat.
 */
import type { Finding } from '../../../../core/finding.js';
import type { Span } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import {
  decoratorNames,
  findCall,
  findFunction,
  functionLabel,
  lineOf,
  type FunctionNode,
} from '../../../../editing/ast.js';
import { findOverride } from '../../../../editing/overrides.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';

/** A function on the way to the publish, and its call that leads on. */
export interface Publisher {
  readonly file: string;
  readonly fn: FunctionNode;
  readonly next: ts.CallExpression;
}

/** Returns the publishers of a finding, outermost first. Refuses if one cannot be found in the source. */
export function publishersOf({ publish }: Finding, context: CodemodContext): readonly Publisher[] {
  return [...publish.path, publish].slice(1).map(({ span, file, line }) => {
    const source = context.analysis.sourceFile(span.file);
    const fn = source === null ? null : outermostFunction(source, span, context);
    const next = source === null ? null : findCall(source, span);
    if (fn === null || next === null)
      refuse(
        'message-built-elsewhere',
        `The call in ${file}:${line}, on the way to the publish, cannot be followed. Publish in the handler, or through a plain function that takes the finished event.`,
      );
    return { file: span.file, fn, next };
  });
}

/** The named function around the publish: callbacks inside it (retries, promise executors) see its parameters. */
function outermostFunction(source: ts.SourceFile, site: Span, context: CodemodContext): FunctionNode | null {
  const ref = context.analysis.functionAt(site);
  const inner = ref === null ? null : findFunction(source, ref.span);
  let fn = inner;
  for (
    let node: ts.Node | undefined = inner?.parent;
    node !== undefined && fn !== null && !ts.isMethodDeclaration(fn) && !ts.isFunctionDeclaration(fn);
    node = node.parent
  ) {
    if (ts.isMethodDeclaration(node) || ts.isFunctionDeclaration(node) || ts.isArrowFunction(node)) fn = node;
  }
  return fn;
}

/** Refuses a publisher with a decorator or an override, since calling it may run other code. */
export function guardPlainPublisher({ file, fn }: Publisher, { workspace }: CodemodContext): void {
  const named = `'${functionLabel(fn)}' (${file}:${lineOf(fn)})`;
  const [decorator] = decoratorNames(fn);
  if (decorator !== undefined)
    refuse(
      'helper-decorated',
      `${named} has the decorator '@${decorator}', which may hold a message back or change it, and the relay would not. Publish through a function without one.`,
    );
  const override = ts.isMethodDeclaration(fn) ? findOverride(workspace, file, fn) : null;
  if (override !== null)
    refuse(
      'conditional-publish',
      `${named} is overridden in ${override.file}:${lineOf(override.node)}, which may publish something else or nothing, and the event would be stored in any case. Rewrite this handler by hand.`,
    );
}

/** Whether a call turns a message into text or bytes. */
export function isEncoding(call: ts.CallExpression): boolean {
  return /^(?:JSON\.stringify|Buffer\.from)$/.test(call.expression.getText());
}
