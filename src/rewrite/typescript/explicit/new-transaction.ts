/**
 * Opens a transaction around the last write and the stores alone. No read and no outside call moves into it, and
 * nothing in it catches the write's error or throws after the write.
 */
import { ts } from '../../../core/typescript.js';
import { findIn, isInside, type FunctionNode } from '../../../editing/ast.js';
import { moduleNames } from '../../../editing/scope.js';
import { isJavaScript } from '../../engine/languages.js';
import { refuse } from '../../engine/refusal.js';
import { catchesAt, findErrorName, statementsOf, type Catch } from '../rules/catches.js';
import { loopsAround, runsWith } from '../rules/order.js';
import { describeHook, findUnreadHook, listWriteHooks, mayTrigger } from '../rules/triggered-hooks.js';
import { sourcesWith } from '../reading/code/sources.js';
import {
  describe,
  fileOf,
  isInFailurePath,
  isQuery,
  isUnder,
  isWrite,
  levelsOf,
  type Level,
  type QueryStep,
  type TraceFrame,
  type TraceStep,
} from '../reading/code/steps.js';
import { alwaysFails, useOf } from '../reading/code/uses.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';
import { importOf } from '../reading/values/client-source.js';
import { findCommitHooks, followsStatement, stepsOf } from '../rules/hooks.js';
import { findQueryingValidators } from '../transaction-rules/validators.js';
import { readBinding, type Binding } from './bindings.js';
import { reachDatabase } from './database-access.js';
import { findCallAfter, findLastingChange, isComputation } from './inert-code.js';
import { describeUnfitSetting } from './library-settings.js';
import {
  addArgument,
  addParameter,
  checkNewParameter,
  checkNotWrapped,
  findOmittedParameter,
  readPlainCall,
} from './parameters.js';
import { checkArgumentTests } from './project-tests.js';
import { isSingleStatement, needsSingleStatement } from './single-statement.js';
import type { FormState } from './sites.js';
import { chooseName } from './statements.js';
import { findModelWrapper } from './wrappers.js';
import { checkTransaction } from './check-transaction.js';
import { methodOf } from '../reading/code/method-name.js';

/** A binding on its way up to the handler. */
interface Passing extends Binding {
  /** The name of the handle in the handler. */
  readonly handle: string;
  /** The function of `frame` does not write, but calls the one that does. */
  readonly isPassedOn: boolean;
}

/**
 * Checks the statement that moves into the transaction, and returns its writes. They exclude each other. A rewrite must
 * keep the handler's behaviour, so it demands more than `checkTransaction` does of any patch. Of a statement whose `catch`
 * stays outside, only the promise is given.
 */
export function checkWriteStatement(state: FormState, statement: Level): readonly [QueryStep, ...QueryStep[]] {
  const inside = stepsUnder(state.steps, statement);
  const [first, ...rest] = inside.filter(isWrite);
  const writes = first === undefined ? [] : [first, ...rest];
  const second = writes.find((each, at) => writes.slice(0, at).some((other) => !cannotFollow(other, each)));
  if (first === undefined || second !== undefined)
    refuse('mixed-transactions', `${describe(statement.node)} makes several writes, which commit one by one today.`);
  if (!runsWith(first, statement, writes) && indexOf(state.steps).writes.before(first).length > 0)
    refuse(
      'conditional-publish',
      `Some runs of ${describe(statement.node)} write nothing, and still reach the publish.`,
    );
  const isOnWay = ({ frame, node }: TraceStep): boolean =>
    writes.flatMap(levelsOf).some((level) => level.frame === frame && isInside(level.node, node));
  const other = inside.find(
    (step) => !isWrite(step) && !isComputation(state, step) && !(step.kind === 'await' && isOnWay(step)),
  );
  const call = other ?? state.unclear.find((each) => isUnder(each, statement));
  if (call !== undefined)
    refuse('external-await', `${describe(call.node)} would run in the transaction of ${describe(first.node)}.`);
  for (const write of writes) checkWrite(state, statement, write);
  const change = mayRunAgain(state, first)
    ? findLastingChange(state.code, findIn(statement.node, ts.isAwaitExpression) ?? statement.node)
    : undefined;
  if (change !== undefined)
    refuse('reassigned-variable', `${describe(change)} would run again with each attempt of the transaction.`);
  const [fault] = checkTransaction(state.code, state.steps, statement);
  if (fault !== undefined) refuse(fault.code, fault.problem);
  return [first, ...rest];
}

/** Like `checkWriteStatement`, for a patch by hand. That takes any number of queries, and gives each the handle. */
export function listOwnQueries(state: FormState, statement: Level): readonly [QueryStep, ...QueryStep[]] {
  const inside = stepsUnder(state.steps, statement);
  const [first, ...rest] = [...inside.filter(isWrite), ...inside.filter(isQuery).filter((each) => !isWrite(each))];
  const other =
    inside.find((step) => !isQuery(step) && step.kind !== 'await' && !isComputation(state, step)) ??
    inside.find((step) => isQuery(step) && step.action !== 'read' && step.action !== 'write') ??
    state.unclear.find((each) => isUnder(each, statement));
  if (first === undefined || other !== undefined)
    refuse('external-await', `${describe((other ?? statement).node)} would run in the transaction of the write.`);
  if (!runsWith(first, statement, inside.filter(isWrite)) && indexOf(state.steps).writes.before(first).length > 0)
    refuse(
      'conditional-publish',
      `Some runs of ${describe(statement.node)} write nothing, and still reach the publish.`,
    );
  return [first, ...rest];
}

/** True if the runtime runs the work of a new transaction again after some errors. */
function mayRunAgain({ code }: FormState, { orm }: QueryStep): boolean {
  return code.context.service.database === 'mongodb' || needsSingleStatement(code, orm.id);
}

function checkStatement({ code }: FormState, write: QueryStep): void {
  const { node, orm } = write;
  const setting = describeUnfitSetting(code, orm.id, node);
  if (setting !== null) refuse('query-unsupported', setting);
  if (!needsSingleStatement(code, orm.id)) return;
  if (!isSingleStatement(code, write))
    refuse(
      'query-unsupported',
      orm.hasUnitOfWork === true
        ? `${describe(node)} uses the entity manager's unit of work, which parallel calls share.`
        : `${describe(node)} is not one statement that can run again if its transaction loses a deadlock.`,
    );
}

function checkWrite(state: FormState, statement: Level, write: QueryStep): void {
  checkStatement(state, write);
  const { positionOf } = indexOf(state.steps);
  for (const level of levelsOf(write).filter((each) => isUnder(each, statement))) {
    const use = useOf(level.node);
    const isInHelper = level.frame !== statement.frame;
    const isAwaited = use.kind === 'awaited' || (isInHelper && use.kind === 'returned');
    const isDirect =
      (!use.isStarted || takesFirstElement(use.node)) && (isInHelper || isInside(use.node, statement.node));
    if (!isAwaited || (!isDirect && level.node !== statement.node))
      refuse('write-not-awaited', `${describe(level.node)} is not awaited directly.`);
    if (!isInHelper) continue;
    const handler = catchesAt(level).find((each) => !passesOtherErrorsOn(each, mayRunAgain(state, write)));
    if (handler !== undefined)
      refuse('catch-in-span', `The 'catch' of ${describe(handler.node)} would not get the error of the commit.`);
    if (loopsAround(level).some(({ frame }) => frame === level.frame))
      refuse('mixed-transactions', `${describe(level.node)} runs in a loop, whose writes commit one by one today.`);
  }
  const throwing = stepsUnder(state.steps, statement).find(
    (step) =>
      step.kind === 'throw' &&
      positionOf(step) > positionOf(write) &&
      !isInFailurePath(step) &&
      !cannotFollow(write, step),
  );
  const [later] = levelsOf(write)
    .filter((each) => isUnder(each, statement))
    .flatMap(
      (level) =>
        findCallAfter(state.code, level, level.frame === statement.frame ? statement.node : level.frame.fn) ?? [],
    );
  const failing = throwing?.node ?? later;
  if (failing !== undefined)
    refuse('exit-in-span', `${describe(failing)} may throw after the write, which would undo it.`);
  checkHooks(state, write);
}

/** True for `….then(([first]) => first)`, which cannot fail after the write. Mongoose's `create` of a list needs it. */
function takesFirstElement(node: ts.Node): boolean {
  if (!ts.isCallExpression(node) || methodOf(node) !== 'then' || node.arguments.length !== 1) return false;
  const [callback] = node.arguments;
  if (callback === undefined || !ts.isArrowFunction(callback) || !ts.isIdentifier(callback.body)) return false;
  return callback.parameters[0]?.name.getText() === `[${callback.body.text}]`;
}

/** True for a `catch` that translates some errors of a statement. A runtime that `retries` needs to see them all. */
function passesOtherErrorsOn(handler: Catch, retries: boolean): boolean {
  const statements = statementsOf(handler);
  const last = statements.at(-1);
  const rethrows =
    last !== undefined && ts.isThrowStatement(last) && last.expression.getText() === findErrorName(handler);
  const translates = statements.slice(0, -1).some((each) => findIn(each, ts.isThrowStatement) !== undefined);
  const isFailing = ts.isBlock(handler.body) && alwaysFails(handler.body);
  return rethrows && isFailing && !(translates && retries);
}

function checkHooks(state: FormState, write: QueryStep): void {
  const { code } = state;
  const { orm } = write;
  const isUnfit = (hook: FunctionNode): boolean =>
    orm.hasUnfitHooks === true ||
    (mayRunAgain(state, write) && findLastingChange(code, hook) !== undefined) ||
    stepsOf(code, hook).some(
      (step) => followsStatement(hook) || (step.kind !== 'await' && !isComputation(state, step)),
    );
  // No hook that fits makes a query, so none can lead to the hooks of another operation.
  const hook = listWriteHooks(state, write).find((each) => mayTrigger(code, write, each) && isUnfit(each));
  if (hook !== undefined)
    refuse('hook', `${describe(write.node)} may run ${describeHook(code, hook)} inside the transaction.`);
  const validators = orm.hasActiveModels === true ? findQueryingValidators(code, null) : [];
  const [unread] = [findUnreadHook(code, write) ?? [], validators, findCommitHooks(code, null)].flat();
  if (unread !== undefined)
    refuse('hook', `${describe(write.node)} may run ${describe(unread)} inside the transaction.`);
  const [extension] = orm.queryExtension === undefined ? [] : sourcesWith(code, orm.queryExtension);
  if (extension !== undefined)
    refuse('hook', `'${extension.file}' extends Prisma's queries, which would run inside the transaction.`);
  const [ambient] = orm.ambient === undefined || orm.joinsAmbient === true ? [] : sourcesWith(code, orm.ambient);
  if (ambient !== undefined)
    refuse('transaction-handed-in', `'${ambient.file}' sets up an ambient transaction, which a caller may have open.`);
}

/** Makes a write use the handle of `host`. Returns the database object, as that function can name it. */
export function passHandle(state: FormState, host: TraceFrame, write: QueryStep, handle: string): string {
  const binding = readBinding(state, host, write);
  const { frame, database, suffix, parameter, method } = binding;
  if (parameter === null && method !== null) {
    checkArgumentTests(state, fileOf(write.node), method);
    checkNotWrapped(write.node, findModelWrapper(state.code, database, method));
  }
  const name = frame === host ? handle : provideHandle(state, host, { ...binding, handle, isPassedOn: false });
  if (parameter === null && state.edits.isNew(write.node, 'handle')) binding.bind(name, frame !== host);
  return reachDatabase(state, host, frame, database, suffix);
}

/** Returns the parameter by which a frame's function gets the handle, and makes its callers pass it. */
function provideHandle(state: FormState, host: TraceFrame, binding: Passing): string {
  const { code, edits } = state;
  const { frame, parameter, handle } = binding;
  const { fn, parent } = frame;
  const call = readPlainCall(state, frame);
  const name = parameter?.name.getText() ?? chooseName(fn, 'tx');
  if (parameter === null) {
    checkNewParameter(code, fn);
    if (edits.isNew(fn, 'handle')) addParameter(edits.set, fn, renderParameter(state, binding, name));
  }
  const at = parameter === null ? fn.parameters.length : fn.parameters.indexOf(parameter);
  const given = call.arguments[at];
  const passedOn = given === undefined || parent === null ? null : findOmittedParameter(parent, given);
  if (parent === null || (given !== undefined && (passedOn === null || parent === host)))
    refuse('transaction-handed-in', `${describe(call)} is given a transaction already.`);
  if (parent !== host && passedOn === null && binding.type === null && !isJavaScript(fileOf(parent.fn)))
    refuse('helper-not-plain', `The type of the transaction is not known in the function around ${describe(call)}.`);
  const outer =
    parent === host
      ? handle
      : provideHandle(state, host, { ...binding, frame: parent, parameter: passedOn, isPassedOn: true });
  if (given === undefined && edits.isNew(call, 'handle')) addArgument(edits.set, call, at, outer);
  return name;
}

function renderParameter(state: FormState, binding: Passing, name: string): string {
  const { frame, type, database } = binding;
  const source = frame.fn.getSourceFile();
  if (type === null && !binding.isPassedOn) return `${name} = ${database.getText()}`;
  if (type === null || isJavaScript(source.fileName)) return name;
  const present = importOf(state.code, source, type.name);
  if (present !== null && 'package' in present && present.package === type.package) return `${name}?: ${type.name}`;
  if (moduleNames(source).has(type.name)) return `${name}?: import('${type.package}').${type.name}`;
  state.edits.import(frame.fn, type);
  return `${name}?: ${type.name}`;
}
