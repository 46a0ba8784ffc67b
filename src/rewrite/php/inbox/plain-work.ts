/** Decides whether a handler is known to only query and publish. When in doubt it is not, and gets a claim. */
import type { Subscriber } from '../../../core/finding.js';
import { Refusal } from '../../../editing/refusal.js';
import type { PhpNode } from '../../../frontends/php/syntax.js';
import { findAll, isCall, nameOf, type Located } from '../reading/source/nodes.js';
import type { PhpCode } from '../reading/trace/code.js';
import { receiverClass } from '../reading/trace/external-calls.js';
import { listenersAfter, ownMiddleware } from '../reading/trace/middleware.js';
import { isFlushObserved } from '../reading/trace/observing-bundles.js';
import { levelsOf, type StepKind } from '../reading/trace/steps.js';
import { traceBody } from '../reading/trace/traces.js';
import { findDecidingReads } from '../rules/blind-reads.js';
import { hasStamp } from '../rules/deferred-handlers.js';
import { bundleNamespace } from '../../../workspace/bundle.js';

const PLAIN_STEPS: readonly StepKind[] = ['flush', 'statement', 'read', 'change', 'publish', 'library', 'throw'];

/** A late flush has a rule of its own, which knows whether the handler leaves it anything. */
const INERT_STEPS: readonly StepKind[] = ['flush', 'read', 'library', 'throw'];

const PLAIN_CLASSES =
  /^(?:Date(?:Time(?:Immutable|Interface|Zone)?|Interval)$|\w*Exception$|Doctrine\\(?!ODM)|Psr\\Log\\|Ramsey\\Uuid\\|Symfony\\Component\\(?:Messenger|String|Uid)\\)/;

const PLAIN_FUNCTIONS =
  /^\\?(?:(?:array|str|json|preg)_\w+|is_(?:array|bool|float|int|null|numeric|string)|(?:mb_)?(?:substr|str(?:len|pos|tolower|toupper))|[lr]?trim|sprintf|(?:ex|im)plode|count|in_array|isset|empty|assert|min|max|abs|round|floor|ceil|intdiv|(?:int|float|str)val|date|time)$/;

export function isPlainWork(code: PhpCode, { span }: Subscriber): boolean {
  const handler = code.project.functionAt(span);
  if (handler === null) return false;
  try {
    if (!aroundHandlers(code).every((method) => isInert(code, method))) return false;
    const steps = traceBody(code, handler);
    if (!steps.every(({ kind }) => PLAIN_STEPS.includes(kind))) return false;
    if (isFlushObserved(code) && steps.some(({ kind }) => kind === 'flush')) return false;
    // Other processes have to see its write before it reads theirs.
    if (findDecidingReads({ code, steps }).length > 0) return false;
    // The trace also reaches listeners and the handlers of in-process messages.
    const reached = steps.flatMap(levelsOf).map(({ frame }) => ({ file: frame.file, node: frame.fn }));
    // A postponed handler runs after the commit, so the record would skip its retry.
    if ([handler, ...reached].some((fn) => postponesHandler(code, fn))) return false;
    const seen = new Set<PhpNode>();
    return [handler, ...reached].every((fn) => hasOnlyKnownCalls(code, fn, seen));
  } catch (error) {
    // There is too much code to trace.
    if (error instanceof Refusal) return false;
    throw error;
  }
}

function postponesHandler(code: PhpCode, { file, node: fn }: Located): boolean {
  const runsHere = (call: Located): boolean =>
    code.resolved(call)?.deliveries?.some(({ listeners }) => listeners.length > 0) === true;
  return findAll([fn], isCall).some((node) => runsHere({ file, node }) && hasStamp({ file, node }));
}

function aroundHandlers(code: PhpCode): readonly Located[] {
  return [...ownMiddleware(code), ...listenersAfter(code, 'message')];
}

/** What a middleware or a listener sends or writes for a handler is lost if it fails after the inbox has committed. */
function isInert(code: PhpCode, method: Located): boolean {
  return (
    traceBody(code, method).every(({ kind }) => INERT_STEPS.includes(kind)) &&
    hasOnlyKnownCalls(code, method, new Set())
  );
}

/** Whether a function's class gets another turn after the handler, in which it may send what it was given. */
function actsLater(code: PhpCode, { file }: Located): boolean {
  return (
    /\bResetInterface\b|\bfunction __destruct\b/.test(file.text) ||
    listenersAfter(code, 'request').some((listener) => listener.file === file)
  );
}

/** The trace leaves out calls whose names look harmless, so each call is checked here by what it resolves to. */
function hasOnlyKnownCalls(code: PhpCode, { file, node: fn }: Located, seen: Set<PhpNode>): boolean {
  if (seen.has(fn) || code.isGenerated(file.path)) return true;
  seen.add(fn);
  if (actsLater(code, { file, node: fn })) return false;
  return findAll([fn], isCall).every((node) => isKnownCall(code, { file, node }, seen));
}

function isKnownCall(code: PhpCode, call: Located, seen: Set<PhpNode>): boolean {
  const resolved = code.resolved(call);
  if (resolved?.callee.kind === 'project')
    return resolved.callee.functions.every(({ span }) => {
      const callee = code.project.functionAt(span);
      return callee !== null && hasOnlyKnownCalls(code, callee, seen);
    });
  if (call.node.type === 'object_creation_expression' || code.isPublish(call)) return true;
  if (call.node.type === 'function_call_expression') return PLAIN_FUNCTIONS.test(nameOf(call.file, call.node));
  const type = receiverClass(code, call, resolved) ?? '';
  if (type.startsWith(`${bundleNamespace}\\`)) return true;
  return PLAIN_CLASSES.test(type) || code.isGenerated(code.project.findClass(type)?.file.path ?? '');
}
