/** Puts the stores of a run into the transaction of its write: the handler's own, or else a new one. */
import { applyEdits, type Edit } from '../../../core/edit.js';
import { childOfType, fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { refuse } from '../../engine/refusal.js';
import { needsCommitFirst } from '../rules/selects.js';
import { checkMovable, closureHead, planCaptures, surround } from '../reading/source/closure.js';
import { isBlock } from '../reading/source/flow.js';
import { indentAt, insert, replace, startsLine, withComments } from '../reading/source/layout.js';
import {
  ancestorsOf,
  argumentValues,
  bodyOf,
  contains,
  describe,
  enclosingFunction,
  findAll,
  findOwn,
  isLoop,
  nameOf,
  ofType,
  type PhpFile,
} from '../reading/source/nodes.js';
import { parseFile } from '../reading/source/project.js';
import { referenceTakers } from '../reading/source/references.js';
import { toRegion } from '../reading/source/region.js';
import { setsUnmappedProperty } from '../reading/trace/entity-changes.js';
import { isUnknownCall } from '../reading/trace/external-calls.js';
import { isLockingRead } from '../reading/trace/row-changes.js';
import { flushListeners } from '../reading/trace/flush-listeners.js';
import {
  isSameUnit,
  isWrite,
  levelsOf,
  loopsAround,
  rootOf,
  swallowersOf,
  type TraceStep,
} from '../reading/trace/steps.js';
import { needsOwnTransaction } from '../rules/connection.js';
import type { ScopePlan } from '../rules/plan-state.js';
import { isSetting } from '../rules/tenants.js';
import { guardMysqlTransaction } from './mysql.js';
import { stepsIn, type Run } from './runs.js';
import { isSet, type Split, type Writer } from './stores.js';
import {
  guardCommitError,
  guardEarlyListeners,
  guardFlushObserver,
  noticesExtraFlush,
  staysInProcess,
} from './surroundings.js';

/** With `isMocked`, tests build the class, and a mocked entity manager would not run a closure. */
export function enclose(plan: ScopePlan, writer: Writer, run: Run, split: Split, isMocked: boolean): readonly Edit[] {
  const { file } = writer;
  const last = stepsIn(plan, run.write).at(-1);
  const commitsHere = last?.kind === 'commit' && last.frame.caller === null && last.transactions.length === 1;
  if (commitsHere) return [insertBefore(file, run.write, split.stores), ...split.edits];
  const reused = isMocked ? null : addToClosure(plan, writer, run, split);
  if (reused !== null) return [...reused, ...split.edits];
  guardNewTransaction(plan, run.write);
  guardMysqlTransaction(plan, stepsIn(plan, run.write));
  // `wrapInTransaction` would add a flush, and close the entity manager after an error that has written nothing.
  return [wrap(plan, file, run.write, split, `${writer.outbox}->transactional`)];
}

function insertBefore(file: PhpFile, statement: PhpNode, lines: readonly string[]): Edit {
  const indent = indentAt(file.text, statement.start);
  return insert(file, withComments(file, statement).start, lines.map((line) => `${line}\n${indent}`).join(''));
}

function renderAfter(file: PhpFile, statement: PhpNode, lines: readonly string[]): string {
  return lines.map((line) => (line === '' ? '\n' : `\n${indentAt(file.text, statement.start)}${line}`)).join('');
}

/** A new transaction holds one write, or one transaction of the code's own, and only what cannot tell the difference. */
function guardNewTransaction(plan: ScopePlan, statement: PhpNode): void {
  const { code } = plan;
  const steps = stepsIn(plan, statement);
  const write = steps.findLast(isWrite);
  if (write === undefined)
    refuse('transaction-shape', `${describe({ file: plan.region.file, node: statement })} does not write.`);
  const isOwn = (step: TraceStep): boolean => step.transactions.some((each) => contains(statement, rootOf(each).node));
  const isOfUnit = (step: TraceStep): boolean => step === write || (steps.some(isOwn) && isSameUnit(step, write));
  const isLocal = (level: { readonly frame: TraceStep['frame']; readonly node: PhpNode }): boolean =>
    level.frame.caller !== null || contains(statement, level.node);
  const fits = (step: TraceStep): boolean => {
    if (/^(?:publish|connection|exit|lock|unlock)$/.test(step.kind) || isSetting(step)) return false;
    if (step.kind === 'statement' && (needsOwnTransaction(step) || needsCommitFirst(code, step))) return false;
    // In a nested transaction, the server rejects that.
    if (/\bSET\s+TRANSACTION\b/i.test(sourceOf(step.file, step.frame.caller === null ? step.node : step.frame.fn)))
      return false;
    const queries = isWrite(step) || step.kind === 'read';
    if (queries && swallowersOf(step, /./).some(isLocal)) return false;
    if (isOfUnit(step)) return !loopsAround(step.transactions[0] ?? step).some(isLocal);
    if (step.kind === 'begin') return isOwn(write);
    if (step.index > write.index) return step.kind === 'change' && setsUnmappedProperty(code, step);
    // On MySQL a read would fix what the transaction sees.
    if (step.kind === 'read') return !code.isOnMysql && !isLockingRead(step) && !needsCommitFirst(code, step);
    return staysInProcess(code, step) && !(step.kind === 'library' && isUnknownCall(code, step));
  };
  const culprit = steps.find((step) => !fits(step));
  const listeners = flushListeners(code, 'postFlush').map(({ node }) => node);
  if (culprit !== undefined)
    refuse(
      levelsOf(culprit).some(({ frame }) => listeners.includes(frame.fn)) ? 'hook' : 'transaction-shape',
      `${describe(culprit)} would move into the transaction that stores the message.`,
    );
  if (!steps.some(({ kind }) => kind === 'flush')) return;
  guardFlushObserver(code);
  if (!steps.some(isOwn)) guardCommitError(code);
  guardEarlyListeners(
    code,
    steps.some(({ file, node }) => /^(?:persist|remove)$/.test(nameOf(file, node))),
  );
}

/** Returns `$a` or `[$a, $b]`. */
function renderTuple(names: readonly string[]): string {
  return names.length === 1 ? (names[0] ?? '') : `[${names.join(', ')}]`;
}

/** Wraps a write and its stores in a closure. What that captures and returns is read from the code with the stores in place. */
function wrap(plan: ScopePlan, original: PhpFile, write: PhpNode, split: Split, opener: string): Edit {
  const { code, verdict } = plan;
  const offset = withComments(original, write).end;
  const stores = renderAfter(original, write, split.stores);
  const file = parseFile(original.path, applyEdits(original.text, [insert(original, offset, stores), ...split.edits]));
  const isMoved = (node: PhpNode): boolean =>
    node.parent !== null && isBlock(node.parent) && node.start >= write.start && node.end <= offset + stores.length;
  const moved = findAll([file.root], isMoved);
  const statements = moved.filter((each) => each.parent === moved[0]?.parent);
  const [first] = statements;
  const fn = first && enclosingFunction(first);
  const region = fn === undefined ? null : toRegion(file, fn, statements);
  if (region === null || first === undefined)
    refuse('closure-unsafe', `${describe({ file: original, node: write })} cannot move into a closure.`);
  checkMovable(region, verdict);
  const { uses } = planCaptures(region, { takesReference: referenceTakers(code.project), mayReturn: false }, verdict);
  const isInTryOrLoop = ancestorsOf(first, region.fn).some((each) => isLoop(each) || each.type === 'try_statement');
  const isResult = (name: string): boolean => {
    const [mention] = findAll([region.fn], (each) => each.type === 'variable_name' && sourceOf(file, each) === name);
    const isAlwaysSet =
      mention !== undefined && isSet(mention) && statements.some((each) => each === mention.parent?.parent);
    return split.added.has(name) || (isAlwaysSet && !isInTryOrLoop);
  };
  const results = uses.filter((each) => each.startsWith('&') && isResult(each.slice(1))).map((each) => each.slice(1));
  const type = results.length === 0 ? 'void' : results.length > 1 ? 'array' : (split.added.get(results[0] ?? '') ?? '');
  const head = closureHead(
    uses.filter((each) => !results.includes(each.slice(1))),
    type,
  );
  const lead = results.length === 0 ? '' : `${renderTuple(results)} = `;
  const last = statements.at(-1) ?? first;
  // A last statement that only assigns the result returns it.
  const assignment = { start: last.start, end: last.start + lead.length };
  const isReturned = results.length === 1 && sourceOf(file, assignment) === lead;
  const ending = results.length === 0 || isReturned ? [] : ['', `return ${renderTuple(results)};`];
  const text = applyEdits(file.text, [
    ...surround(region, [`${lead}${opener}(${head}`], ending, ['});'], []),
    ...(isReturned ? [replace(file, assignment, 'return ')] : []),
  ]);
  const start = withComments(original, write).start;
  const end = Math.max(offset, ...split.edits.map((edit) => edit.end));
  return replace(
    original,
    { start, end },
    text.slice(start, text.length - (original.text.length - end)).replaceAll('\r\n', '\n'),
  );
}

/**
 * Stores last in the closure of the handler's own `wrapInTransaction` or `transactional`. Returns null if its variables
 * or its flush stand in the way.
 */
function addToClosure(
  plan: ScopePlan,
  { file }: Writer,
  { write, statements }: Run,
  split: Split,
): readonly Edit[] | null {
  const [expression] = write.children;
  const target = expression?.type === 'assignment_expression' ? fieldOf(expression, 'left') : undefined;
  const call = target === undefined ? expression : fieldOf(expression ?? write, 'right');
  const [closure] = call?.type === 'member_call_expression' ? argumentValues(call) : [];
  if (call === undefined || closure?.type !== 'anonymous_function') return null;
  const end = stepsIn(plan, write).findLast(({ frame }) => frame.caller === null);
  if (end?.node !== call || end.kind !== 'flush' || childOfType(closure, 'static_modifier') !== undefined) return null;
  const body = bodyOf(closure);
  const returns = findOwn(body, ofType('return_statement'));
  const result = sourceOf(file, target);
  const last = body.at(returns.length === 0 ? -1 : -2);
  const returnsResult = returns.length === 1 && sourceOf(file, body.at(-1)) === `return ${result};`;
  if (
    last === undefined ||
    !startsLine(file.text, last.start) ||
    !(target === undefined ? returns.length === 0 : returnsResult)
  )
    return null;

  const namesIn = (nodes: readonly PhpNode[], test = ofType('variable_name')): string[] =>
    findAll(nodes, (each) => each.type === 'variable_name' && test(each)).map((each) => sourceOf(file, each));
  const useClause = childOfType(closure, 'anonymous_function_use_clause');
  const captured: readonly string[] = sourceOf(file, useClause).match(/&?\$\w+/g) ?? [];
  const mentioned = namesIn([closure]);
  const set = namesIn(statements, isSet);
  const read = [...new Set(split.stores.join('\n').match(/\$\w+/g))].filter(
    (name) => name !== '$this' && name !== result && !split.added.has(name) && !set.includes(name),
  );
  const fn = enclosingFunction(write) ?? write;
  const earlier = namesIn([fn], ({ start }) => start < write.start);
  const isSame = (name: string): boolean =>
    captured.includes(`&${name}`) || (captured.includes(name) && !namesIn(body, isSet).includes(name));
  const missing = read.filter((name) => !mentioned.includes(name) && earlier.includes(name));
  const isOwn = (name: string): boolean => !earlier.includes(name) && !mentioned.includes(name);
  if (!read.every((name) => isSame(name) || missing.includes(name) || isOwn(name))) return null;
  const later = namesIn([fn], ({ start }) => start >= (statements.at(-1) ?? write).end);
  if (!set.every((name) => isOwn(name) && !later.includes(name))) return null;

  // The message may read an id that only the closing flush of `wrapInTransaction` would generate.
  const needsFlush = nameOf(file, call) === 'wrapInTransaction' && !/->flush\(\);$/.test(sourceOf(file, last));
  if (needsFlush && noticesExtraFlush(plan.code)) return null;
  const flush = needsFlush ? [`${sourceOf(file, fieldOf(call, 'object'))}->flush();`] : [];
  if (needsFlush && !flush[0]?.startsWith('$this->')) return null;
  const kept = applyEdits(file.text, split.edits).slice(
    write.end,
    -(file.text.length - (statements.at(-1) ?? write).end),
  );
  const assigned = statements.flatMap((each) => namesIn([each], (node) => isSet(node) && node.parent?.parent === each));
  const carried = [...new Set([...split.added.keys(), ...assigned])].filter((name) =>
    kept.match(/\$\w+/g)?.some((each) => each === name),
  );
  const results = [...(target === undefined ? [] : [result]), ...carried];
  const ending = carried.length === 0 || returnsResult ? [] : ['', `return ${renderTuple(results)};`];
  const parameters = fieldOf(closure, 'parameters') ?? closure;
  const uses = [...captured, ...missing];
  const declared = sourceOf(file, fieldOf(closure, 'return_type'));
  const type =
    carried.length === 0 ? declared : results.length > 1 ? 'array' : (split.added.get(carried[0] ?? '') ?? '');
  const head = { start: parameters.end, end: (fieldOf(closure, 'body') ?? closure).start + 1 };
  const isHeadSame = carried.length === 0 && missing.length === 0;
  return [
    ...(carried.length === 0
      ? []
      : [replace(file, { start: write.start, end: call.start }, `${renderTuple(results)} = `)]),
    ...(isHeadSame ? [] : [replace(file, head, closureHead(uses, type).replace('function ()', ''))]),
    insert(file, withComments(file, last).end, renderAfter(file, last, [...flush, ...split.stores, ...ending])),
    ...(carried.length > 0 && returnsResult
      ? [replace(file, body.at(-1) ?? last, `return ${renderTuple(results)};`)]
      : []),
  ];
}
