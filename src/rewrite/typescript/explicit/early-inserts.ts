/**
 * Finds the patches by hand that need each `store` to insert at once. With the setting `insertsAtCommit`, the rows of a
 * `transaction(…)` are inserted just before its commit: a query does not see them, and a savepoint does not undo them.
 */
import { factsOf } from '../../../adapters/orms.js';
import type { Handler } from '../../../core/finding.js';
import type { ts } from '../../../core/typescript.js';
import { callsIn, enclosingFunction, functionLabel, isFunctionNode, lineOf } from '../../../editing/ast.js';
import { isTestFile, projectOf } from '../../../editing/project.js';
import { contextFor, type RewriteInput } from '../../engine/context.js';
import type { ScopeFault } from '../../engine/scope-faults.js';
import { findChain } from '../reading/code/chains.js';
import { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe, fileOf, rangeOf } from '../reading/code/steps.js';
import { textOf } from '../reading/queries/row-changes.js';
import { calleeFunctions, endsOf } from '../reading/values/origins.js';

const MAX_FUNCTIONS = 200;
const OPENS_TRANSACTION = /\btransaction[(<]/;
const RAW_QUERY = /^(?:query|execute|raw)$/;
const NESTED_TRANSACTION = /^(?:\$?transaction(?:al)?|savepoint|begin|tx|txIf)$/;
const ROLLBACK = /^rollback(?:Transaction|To\w*)?$/;

export function findEarlyInserts(input: RewriteInput): readonly ScopeFault[] {
  const project = projectOf(input.workspace);
  const isCandidate = (file: string): boolean => !isTestFile(file) && OPENS_TRANSACTION.test(project.text(file) ?? '');
  return project
    .filesMentioning('outbox')
    .filter(isCandidate)
    .flatMap((file) => {
      const code = new Code(contextFor(input, file, {}), true);
      const source = code.isGenerated(file) ? null : project.source(file);
      const openers =
        source === null ? [] : callsIn(source).filter((call) => code.generatedName(call) === 'transaction');
      return openers.flatMap((call) => check(code, call) ?? []);
    });
}

function check(code: Code, opener: ts.CallExpression): ScopeFault | null {
  const calls = listCalls(code, opener);
  if (!calls.some(isStore)) return null;
  const read = calls.find((call) => readsOutbox(code, call));
  const culprit = read ?? calls.find((call) => mayUndoStore(code, call));
  if (culprit === undefined) return null;
  const effect = read === undefined ? "can roll back to a savepoint across a 'store'" : 'may read the outbox';
  const description = `${describe(culprit)} ${effect}`;
  return {
    cause: 'early-insert',
    handler: toHandler(opener),
    culprit: { file: fileOf(culprit), line: lineOf(culprit), description },
  };
}

/** Returns the calls that the callbacks of a call make, also in the project's functions that they run. */
function listCalls(code: Code, opener: ts.CallExpression): readonly ts.CallExpression[] {
  const functions = new Set<ts.Node>(opener.arguments.flatMap((each) => endsOf(code, each)).filter(isFunctionNode));
  for (const fn of functions)
    for (const call of functions.size < MAX_FUNCTIONS ? callsIn(fn) : [])
      for (const callee of calleeFunctions(code, call)) functions.add(callee);
  return [...functions].flatMap(callsIn);
}

/** The event may be a parameter here, so this goes by the shape of the call. */
function isStore(call: ts.CallExpression): boolean {
  return methodOf(call) === 'store' && call.arguments.length > 1;
}

function readsOutbox(code: Code, call: ts.CallExpression): boolean {
  if (call.expression.getText().endsWith('storedEvents')) return true;
  const isQuery = findChain(code, call) !== null || RAW_QUERY.test(methodOf(call));
  if (!isQuery || call.arguments.some(isFunctionNode)) return false;
  // A model or a repository is named after its table.
  const table = code.context.tables.outbox.replaceAll('_', '_?').replaceAll('$', '\\$');
  const mention = new RegExp(String.raw`\b${table}(?:Message|Event|Row|Entity|Table|Model|Repo(?:sitory)?)*s?\b`, 'i');
  return mention.test(textOf(code, call));
}

function mayUndoStore(code: Code, call: ts.CallExpression): boolean {
  const method = methodOf(call);
  if (code.generatedName(call) !== null || calleeFunctions(code, call).length > 0) return false;
  if (NESTED_TRANSACTION.test(method)) return listCalls(code, call).some(isStore);
  if (ROLLBACK.test(method)) return factsOf(code.context.service.orm).rollbackThrows !== true;
  return (
    !call.arguments.some(isFunctionNode) && /\bROLLBACK\s+(?:(?:WORK|TRANSACTION)\s+)?TO\b/i.test(textOf(code, call))
  );
}

function toHandler(opener: ts.Node): Handler {
  const fn = enclosingFunction(opener);
  const node = fn ?? opener;
  const name = fn === null ? 'transaction' : functionLabel(fn);
  return { name, file: fileOf(node), line: lineOf(node), entry: 'unknown', span: rangeOf(node) };
}
