/**
 * The tracer walks the region and lists what they do in execution order. It enters every project function and callback
 * that they run, once for each call path:
 *
 *     await this.orders.create(input);   // a query step inside `create`, then an await step
 *     await this.events.placed(order);   // a publish step inside `placed`, then an await step
 *
 * `visitCall` is the centre: it tells queries, publishes, project functions, in-process events and library calls apart,
 * with the help of the other files in this folder. What cannot be followed becomes a refusal or a question in the
 * `Verdict`. code/steps.ts defines the steps.
 */
import { ormRewriters } from '../../../../adapters/orms.js';
import type { Finding, FunctionRef, ResolvedCall, Write } from '../../../../core/finding.js';
import { isSameSpan, isWithin } from '../../../../core/place.js';
import { OUTBOX_SCOPE_NAMES, isInboxName } from '../../../../core/scope-names.js';
import { ts } from '../../../../core/typescript.js';
import { findIn, isAsync, isFunctionNode, isInside, unwrap, type FunctionNode } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { mayGuess } from '../../../engine/guesses.js';
import { callbackQuestion } from '../../../engine/questions/calls.js';
import { questionId, Verdict } from '../../../engine/verdict.js';
import { findClientPublish, isPlainRequest } from '../calls/client-publish.js';
import { changesLoader, findOwnBatch } from '../calls/data-loaders.js';
import { resolvesCallerPromise, isSetUp } from '../calls/external-calls.js';
import { listOwnLimiterWork } from '../calls/limiters.js';
import { asyncOptionOf, listenerKind } from '../calls/listeners.js';
import { isLoaderCall } from '../calls/loaders.js';
import { withOwnListeners } from '../calls/other-applications.js';
import { reachesKnownClient } from '../calls/outside-effects.js';
import { findPackagePublish } from '../calls/package-publish.js';
import { followArgument } from '../calls/passed-promises.js';
import { isDirectSaga } from '../calls/sagas.js';
import { resolveSubscriberRole } from '../calls/subscriber-answers.js';
import { findGetters, isKeptConnect, isLazyRelation, isPlainList } from '../calls/waits.js';
import { isNewPromise } from '../code/bluebird.js';
import { argumentsOf, findChain, isInvocation, type Chain } from '../code/chains.js';
import { Code } from '../code/code.js';
import { findEventOf, listStoredPublishers } from '../code/event-syntax.js';
import { checkActionCount, MAX_HELPER_ACTIONS, type Budget } from '../code/limits.js';
import { methodOf } from '../code/method-name.js';
import { isOneWriteScope } from '../code/scope-syntax.js';
import {
  describe,
  fileOf,
  isPublish,
  isQuery,
  isWrite,
  levelsOf,
  rangeOf,
  type ExternalStep,
  type Level,
  type TraceFrame,
  type FrameKind,
  type TraceStep,
} from '../code/steps.js';
import { isRejection, useOf } from '../code/uses.js';
import { isForOtherDatabase, writesToDynamoDb } from '../pools/other-databases.js';
import { inferQuery } from '../queries/inferred-queries.js';
import { isHandedQuery } from '../queries/library-reads.js';
import { readQuery, readSessionCall } from '../queries/queries.js';
import { callbackOfQuery, settlesPromise } from '../queries/query-callbacks.js';
import { isTask } from '../queries/tasks.js';
import { isRuledOut } from '../values/dead-branches.js';
import { calleesOf, functionsOf, parameterOf, wrappedFunctionsOf } from '../values/function-values.js';
import { calleeFunctions } from '../values/origins.js';
import { actionsBelow, actionsIn, onlyLogs, readCall, readDecorators, readForeignCall } from './actions.js';
import { isBackgroundWork, isIndependentOfEvents, leadsTo } from './background.js';
import { findBridgeListeners, findBridgesOfHelper } from './bridges.js';
import { listCallPaths, type CallPath } from './call-paths.js';
import { awaitedCallback, callbackKind, continuesPromise, fillsLocalList } from './callbacks.js';
import { collapseSteps } from './collapse.js';
import { findMissedEffect } from './missed-effects.js';
import { isResultRejected } from './rejected-results.js';
import { findCallbackAhead } from './stored-ahead.js';

/** The call limit for a trace with `isBounded: false`, which stops there instead of refusing. */
const MAX_UNBOUNDED_CALLS = 50_000;

type FindingsTest = (findings: readonly Finding[]) => boolean;

/**
 * Builds one trace. `findings` are the handler's publishes, each with the writes that it announces.
 */
export class Tracer {
  /** A subscriber's writes to a database other than the service's. They are recorded as `external` steps. */
  readonly otherWrites: ts.Node[] = [];
  /** The calls that have led to a refusal or a question. */
  readonly unclear: Level[] = [];
  private steps: TraceStep[] = [];
  private calls = 0;
  private maxCalls = MAX_UNBOUNDED_CALLS;
  private actions = 0;
  private isBounded = true;
  /** Counts the calls whose steps depend on the call stack. A function that has one is not cached in `withoutSteps`. */
  private contextSensitiveCalls = 0;
  /** Cache of functions that produced no steps. */
  private readonly withoutSteps = new Set<FunctionNode>();
  /** The calls given to `waitingFor`. */
  private awaited: readonly ts.Node[] = [];
  /** The nodes that were skipped because their branch cannot run. */
  private skipped: Level[] = [];
  private isForOneWriteScope = false;
  private budget: Budget | undefined;
  /** In a plain trace: the paths that the running calls are on. */
  private paths: readonly CallPath[] | null = null;
  /** What the running helper may still take, if it is on none of them. */
  private actionsLeft = Infinity;
  private listsCommits = false;
  private listsEvents = false;
  private followsSessions = false;
  private maySkip = true;
  /** False once a write of a finding has turned out to lie only in skipped branches. */
  private maySkipWrites = true;
  /**
   * Callbacks that query or publish and were put on a list, each with its `list.push(…)`. One that is never run is
   * refused.
   */
  private readonly pushedCallbacks = new Map<FunctionNode, ts.CallExpression>();
  /** Each test that `testFindings` has run, with its result. */
  private readonly answers: { readonly test: FindingsTest; readonly answer: boolean }[] = [];

  constructor(
    private readonly code: Code,
    private readonly findings: readonly Finding[],
    private readonly verdict: Verdict,
    private readonly isSubscriber = false,
  ) {}

  /** Makes the trace follow these calls, which would otherwise be background work. */
  waitingFor(calls: readonly ts.Node[]): this {
    this.awaited = calls;
    return this;
  }

  /** Among other things, follows a helper's event into listeners that only publish. With a spent budget, the trace is plain. */
  forOneWriteScope(budget?: Budget): this {
    this.budget = budget;
    if (budget?.isSpent === true) this.paths = listCallPaths(this.code, this.findings);
    this.isForOneWriteScope = true;
    return this;
  }

  /** Records each `commitSoFar()` as an outside call, for a check of code that has its scope already. */
  listingCommits(): this {
    this.listsCommits = true;
    return this;
  }

  /** Records each `store`, `send` and `discard` as an `await`, and leaves out their publishers. */
  listingEvents(): this {
    this.listsEvents = true;
    return this;
  }

  /** Records MongoDB's sessions and transactions like those of SQL. A scope cannot hold them, but `store` takes them. */
  followingSessions(): this {
    this.followsSessions = true;
    return this;
  }

  /** Traces no more than `maxCalls` calls of `root`. */
  traceUpTo(root: TraceFrame, maxCalls: number): { readonly steps: readonly TraceStep[]; readonly isWhole: boolean } {
    this.maxCalls = maxCalls;
    return { steps: this.trace(root, { isBounded: false }), isWhole: this.calls < maxCalls };
  }

  /** Returns the steps of `root`. Refuses a region with too many statements, unless `isBounded` is false. */
  trace(root: TraceFrame, { isBounded = true } = {}): readonly TraceStep[] {
    this.isBounded = isBounded;
    for (const statement of root.statements ?? []) this.visit(statement, root);
    // A recursive function is traced once, but other arguments may reach a skipped branch. So trace again without
    // skipping.
    const isRecursive = this.skipped.flatMap(levelsOf).some(({ frame }) => frame.isRecursive);
    if (isRecursive || this.hasSkippedWrite()) {
      if (isRecursive) this.maySkip = false;
      this.maySkipWrites = false;
      this.skipped = [];
      this.steps = [];
      this.actions = 0;
      return this.trace(root, { isBounded });
    }
    for (const [fn, push] of this.pushedCallbacks)
      if (!this.steps.some((step) => levelsOf(step).some(({ frame }) => frame.fn === fn))) this.refuseCallback(push);
    return this.steps;
  }

  /** True if the trace would be the same for these findings, which differ from its own only in their writes. */
  holdsFor(findings: readonly Finding[]): boolean {
    return this.answers.every(({ test, answer }) => test(findings) === answer);
  }

  /** Every test that looks at the findings' writes goes through here, so that `holdsFor` can repeat it. */
  private testFindings(test: FindingsTest): boolean {
    const answer = test(this.findings);
    this.answers.push({ test, answer });
    return answer;
  }

  /** True if a skipped node leads to a write of a finding, and no branch that can run has that write. */
  private hasSkippedWrite(): boolean {
    if (this.skipped.length === 0 || !this.maySkipWrites) return false;
    const [skipped, queries] = [this.skipped, this.steps.filter(isQuery)];
    const isMissing = (write: Write): boolean =>
      skipped.some(({ node }) => leadsTo(node, write)) &&
      !queries.some(({ node }) => isWithin(write.span, rangeOf(node)));
    return this.testFindings((findings) => findings.some(({ writes }) => writes.some(isMissing)));
  }

  /**
   * Skips a node in a dead branch, unless it leads to a finding: the next scan must see that effect in the scope. A
   * write may be skipped where another branch has it too, as in `trx ? work(trx) : db.transaction(work)`.
   */
  private skipsDeadBranch(node: ts.Node, frame: TraceFrame): boolean {
    if (!this.maySkip) return false;
    if (!this.code.isJoined) return false;
    if (this.isSubscriber) return false;
    if (this.findings.length === 0) return false;
    if (!isRuledOut(this.code, node, frame)) return false;
    const { maySkipWrites } = this;
    const leadsToEffect = ({ publish, writes }: Finding): boolean =>
      leadsTo(node, publish) || (!maySkipWrites && writes.some((write) => leadsTo(node, write)));
    if (this.testFindings((findings) => findings.some(leadsToEffect))) return false;
    this.contextSensitiveCalls += 1;
    this.skipped.push({ node, frame });
    return true;
  }

  private visit(node: ts.Node, frame: TraceFrame): void {
    for (const each of actionsIn(node)) this.visitAction(each, frame);
  }

  private visitAction(node: ts.Node, frame: TraceFrame): void {
    if ((this.actionsLeft -= 1) < 0) return void (this.contextSensitiveCalls += 1);
    this.budget?.spend(frame, { actions: 1 });
    if (this.isBounded) checkActionCount((this.actions += 1), frame);
    if (this.skipsDeadBranch(node, frame)) return;
    if (isInvocation(node)) return this.visitMaybeBackground(node, frame);
    if (isNewPromise(node)) {
      for (const executor of node.arguments?.filter(isCallback) ?? []) this.enter(executor, node, frame, 'executor');
      return;
    }
    for (const each of actionsBelow(node)) this.visitAction(each, frame);
    if (ts.isThrowStatement(node)) this.steps.push({ kind: 'throw', node, frame });
    if (ts.isAwaitExpression(node)) this.visitAwait(node, frame);
    if (ts.isYieldExpression(node) && frame.parent === null)
      this.verdict.refuseHiddenWork('generator', `${describe(node)} would pause the transaction.`);
    if (ts.isForOfStatement(node) && node.awaitModifier !== undefined && this.mayIterateStream(node.expression, frame))
      this.steps.push({ kind: 'external', role: 'other', node: node.expression, frame });
  }

  /** True if `for await` may take its values from outside the process, as from a stream. */
  private mayIterateStream(source: ts.Expression, frame: TraceFrame): boolean {
    return !this.isOwnGenerator(source) && !isPlainList(this.code, source, frame);
  }

  private isOwnGenerator(node: ts.Node): boolean {
    const functions = calleeFunctions(this.code, node).filter(isFunctionNode);
    return functions.length > 0 && functions.every(({ asteriskToken }) => asteriskToken !== undefined);
  }

  /**
   * Traces a call. If it starts background work, which runs outside the scope, replaces its steps with one and drops
   * its refusals.
   */
  private visitMaybeBackground(node: ts.CallExpression | ts.TaggedTemplateExpression, frame: TraceFrame): void {
    const { reasons, questions } = this.verdict;
    const before = {
      steps: this.steps.length,
      reasons: reasons.length,
      questions: questions.length,
      pushedCallbacks: this.pushedCallbacks.size,
      unclear: this.unclear.length,
    };
    this.visitCall(node, frame);
    const hasObjection = reasons.length + questions.length > before.reasons + before.questions;
    if (hasObjection && this.unclear.length === before.unclear) this.unclear.push({ frame, node });
    if (this.steps.length === before.steps || useOf(node).kind !== 'discarded') return;
    const inner = this.steps.slice(before.steps);
    // The steps stay in the trace unless the pool is joined and the call is more than an unawaited query of this frame.
    if (!this.code.isJoined) return;
    if (this.awaited.includes(node)) return;
    if (inner.some((step) => step.frame === frame && isQuery(step))) return;
    if (!isBackgroundWork(this.code, { frame, node }, inner, reasons.length > before.reasons)) return;
    const isFirstWrite = inner.some(isWrite) && !this.steps.slice(0, before.steps).some(isWrite);
    const isTimer = /^set(?:Timeout|Immediate)\(/.test(node.getText());
    // The first write stays in the scope unless a timer delays it, and so does work that an event depends on.
    if ((isFirstWrite && !isTimer) || !this.testFindings((findings) => isIndependentOfEvents(node, findings))) return;
    reasons.splice(before.reasons);
    questions.splice(before.questions);
    this.unclear.splice(before.unclear);
    for (const fn of [...this.pushedCallbacks.keys()].slice(before.pushedCallbacks)) this.pushedCallbacks.delete(fn);
    this.steps.splice(before.steps, inner.length, { kind: 'external', role: 'background', node, frame });
  }

  /** Records an `await`. A promise that was not created in this frame counts as an unknown external call. */
  private visitAwait(node: ts.AwaitExpression, frame: TraceFrame): void {
    const operand = unwrap(node.expression);
    const declaration = ts.isIdentifier(operand) ? findVariable(operand, operand.text) : null;
    const origin = declaration?.initializer;
    const builder = origin === undefined ? null : this.builderOf(unwrap(origin));
    if (builder !== null && this.code.isJoined) return this.visitBuilder(builder, node, frame);
    if (builder !== null)
      this.verdict.refuse('query-builder-outside', {
        cause: `${describe(node)} runs a query that is kept in a variable.`,
        advice: 'Build and await it in one expression.',
      });
    const isFromThisFrame =
      origin !== undefined && (frame.statements ?? [frame.fn]).some((each) => isInside(origin, each));
    if (
      !isFromThisFrame &&
      !followArgument(this.code, node, frame) &&
      (ts.isIdentifier(operand) || ts.isPropertyAccessExpression(operand))
    )
      this.visitAwaitedName(operand, frame);
    this.steps.push({ kind: 'await', node, frame });
  }

  /**
   * Traces `await x` or `await a.b` of a promise from elsewhere: a getter, a lazy relation, or else an outside call.
   */
  private visitAwaitedName(node: ts.Expression, frame: TraceFrame): void {
    const { code } = this;
    const getters = code.isJoined ? findGetters(code, node) : [];
    if (getters.length > 0) return getters.forEach((getter) => this.enter(getter, node, frame, 'call'));
    if (code.isJoined && isLazyRelation(code, node)) return this.addRead(node, frame);
    this.steps.push({ kind: 'external', role: isKeptConnect(code, node) ? 'broker' : 'other', node, frame });
  }

  /** Records a read that the ORM or a library makes by itself, through the joined pool. */
  private addRead(node: ts.Expression, frame: TraceFrame): void {
    const orm = ormRewriters.find(({ id }) => id === this.code.context.service.orm);
    if (orm === undefined) return void this.steps.push({ kind: 'external', role: 'other', node, frame });
    this.steps.push({ kind: 'query', node, frame, orm, action: 'read', root: node, enlistment: 'pool', isLazy: false });
  }

  /** Returns the call chain of a lazy query builder, such as `knex('orders').where(…)`, or null. */
  private builderOf(node: ts.Node): Chain | null {
    const chain = isInvocation(node) ? findChain(this.code, node) : null;
    if (chain?.links.some(({ type }) => chain.orm.lazy?.test(type ?? '')) !== true) return null;
    return chain;
  }

  /**
   * Records a query builder in a variable at the `await` that runs it. Calls added since its creation may have made it
   * a write.
   */
  private visitBuilder({ orm, receiver, links }: Chain, node: ts.AwaitExpression, frame: TraceFrame): void {
    const action = links.some(({ call }) => call?.effects.write === true) ? 'write' : 'read';
    const query = { orm, action, root: receiver, enlistment: 'pool', isLazy: true } as const;
    this.steps.push({ kind: 'query', node: node.expression, frame, ...query }, { kind: 'await', node, frame });
  }

  /**
   * Traces one call, according to what it calls: an ORM, outboxify, a broker, the project, an event emitter or a
   * library.
   */
  private visitCall(node: ts.CallExpression | ts.TaggedTemplateExpression, frame: TraceFrame): void {
    if (!this.isBounded && (this.calls += 1) >= this.maxCalls) return;
    const ahead = ts.isCallExpression(node) ? findCallbackAhead(this.code, node) : null;
    if (ahead !== null && this.findings.length > 0)
      return this.visit(ahead.body, { parent: frame, fn: ahead, site: node, kind: 'call', isAhead: true });
    if (ts.isCallExpression(node) && this.visitEventCall(node, frame)) return;
    const { chain, generated, call, operands, isRejected } = readCall(this.code, node);
    if (chain !== null) {
      const isElsewhere = this.isSubscriber && isForOtherDatabase(chain.orm, this.code.context.service);
      return isElsewhere ? this.visitOtherDatabase(chain, frame) : this.visitQuery(chain, frame);
    }
    if (!ts.isCallExpression(node)) return void node.forEachChild((child) => this.visit(child, frame));
    if (generated !== null) return this.visitGenerated(generated, node, frame);
    if (this.isForOneWriteScope && isDirectSaga(this.code, node)) return this.visitSaga(node, frame);
    const [before, othersBefore] = [this.steps.length, this.otherWrites.length];
    for (const operand of operands) this.visitAction(operand, frame);
    if (isRejected) this.steps.push({ kind: 'throw', node, frame });
    if (call?.effects.publish === true && call.deliveries === undefined && this.visitPublish(node, node, frame)) return;
    if (this.isSubscriber && call !== undefined && writesToDynamoDb(call)) return this.addOtherWrite(node, frame);
    const inferred = call?.callee.kind === 'project' ? null : inferQuery(this.code, node, this.verdict);
    if (inferred !== null) return void this.steps.push({ ...inferred, frame });
    if (call?.callee.kind === 'project') this.visitFunctions(call.callee.functions, node, frame);
    else if (call?.deliveries !== undefined) return this.visitListeners(call, node, frame);
    else this.visitForeign(node, call, frame);
    if (this.otherWrites.length === othersBefore) this.checkForMissedEffect(node, call, before);
  }

  /**
   * Traces an ORM call chain with its arguments and callbacks. The arguments of a transaction (`isBatch`) run inside
   * it.
   */
  private visitQuery(chain: Chain, frame: TraceFrame): void {
    const given = chain.links.flatMap(({ node }) => argumentsOf(node));
    // The generated runtime defers Sequelize's hook until the real commit.
    const isCommitHook = this.code.isJoined && chain.links[0].method === 'afterCommit';
    if (isCommitHook && this.testFindings((findings) => isIndependentOfEvents(chain.node, findings))) return;
    const ofSession = this.followsSessions ? readSessionCall(chain, frame) : null;
    const query = ofSession ?? readQuery(this.code, chain, frame, this.verdict);
    const isBatch = query?.action === 'transaction';
    this.visit(chain.receiver, frame);
    if (!isBatch) for (const argument of given) this.visit(argument, frame);
    if (query !== null) this.steps.push(query);
    if (isBatch) for (const argument of given) this.visit(argument, frame);
    const before = this.steps.length;
    const queryCallback = callbackOfQuery(this.code, chain);
    // If the region starts at this query, `db.query(sql, (error, rows) => …)`, the callback's statements are traced
    // separately.
    if (queryCallback !== null && frame.chain === chain.node) return;
    if (queryCallback !== null && settlesPromise(queryCallback, frame))
      return this.visitSettling(queryCallback, chain.node, frame);
    if (isTask(this.code, chain.node)) {
      const callbacks = given.flatMap((each) => this.callbacksOf(each, frame));
      return callbacks.forEach((callback) => this.enter(callback, chain.node, frame, 'then'));
    }
    if (isBatch) {
      const callbacks = given.flatMap((each) => this.callbacksOf(each, frame));
      for (const callback of callbacks) this.enter(callback, chain.node, frame, 'transaction');
    } else {
      for (const callback of given.map(unwrap).filter(isCallback)) this.enter(callback, chain.node, frame, 'for-each');
    }
    // A project may add methods to its client that keep a callback for later.
    const isHook = /commit|hook|^(?:on|add|after)/i.test(chain.links.at(-1)?.method ?? '') && queryCallback === null;
    if (isHook && !isBatch && ts.isCallExpression(chain.node) && this.steps.slice(before).some(isPublish))
      this.refuseCallback(chain.node);
    // MikroORM flushes at the end of a transaction's callback.
    const flushes =
      isBatch && chain.orm.hasUnitOfWork === true && this.code.resolved(chain.node)?.effects.write === true;
    if (flushes && !this.steps.slice(before).some(isWrite)) this.steps.push({ ...query, action: 'write' });
    // Any other callback of a query only builds a part of it, unless it is async.
    const isEffect = (step: TraceStep): boolean =>
      isPublish(step) || isWrite(step) || (step.kind === 'external' && isAsync(step.frame.fn));
    if (!isBatch) this.steps.push(...this.steps.splice(before).filter(isEffect));
  }

  /**
   * Traces a query callback that settles a promise. Rejecting with the query's own error does not count as a `throw`
   * step.
   */
  private visitSettling(callback: FunctionNode, query: ts.Expression, frame: TraceFrame): void {
    const before = this.steps.length;
    this.enter(callback, query, frame, 'then');
    const passed = `(${callback.parameters[0]?.name.getText() ?? ''})`;
    const isPassedOn = ({ node }: TraceStep): boolean => isRejection(node) && node.getText().endsWith(passed);
    this.steps.push(...this.steps.splice(before).filter((step) => !isPassedOn(step)));
  }

  /**
   * Returns the functions that an argument refers to. Without a joined pool, only inline ones: a named function's
   * queries could be outside the transaction.
   */
  private callbacksOf(argument: ts.Expression, frame: TraceFrame): readonly FunctionNode[] {
    if (parameterOf(argument) !== null) this.contextSensitiveCalls += 1;
    return this.code.isJoined ? functionsOf(this.code, argument, frame) : [unwrap(argument)].filter(isCallback);
  }

  /** Traces a subscriber's query to a database other than the service's. A write there counts as an outside call. */
  private visitOtherDatabase({ node, receiver, links }: Chain, frame: TraceFrame): void {
    this.visit(receiver, frame);
    for (const argument of links.flatMap((link) => argumentsOf(link.node)).map(unwrap)) {
      if (isCallback(argument)) this.enter(argument, node, frame, 'for-each');
      else this.visit(argument, frame);
    }
    if (links.some(({ call }) => call?.effects.write === true)) this.addOtherWrite(node, frame);
  }

  private addOtherWrite(node: ts.Expression, frame: TraceFrame): void {
    this.otherWrites.push(node);
    this.steps.push({ kind: 'external', role: 'other', node, frame });
  }

  /** Traces a helper in the explicit form as it was before: its publishers run at `send`. False for any other call. */
  private visitEventCall(node: ts.CallExpression, frame: TraceFrame): boolean {
    const event = findEventOf(node, 'send');
    if ((event ?? findEventOf(node, 'store') ?? findEventOf(node, 'discard')) === null) return false;
    if (this.listsEvents) this.steps.push({ kind: 'await', node, frame });
    else if (event !== null) for (const each of listStoredPublishers(event)) this.enter(each, node, frame, 'call');
    return true;
  }

  /** Traces a call of the generated outbox API, which an earlier rewrite has left. */
  private visitGenerated(name: string, node: ts.CallExpression, frame: TraceFrame): void {
    const callback = node.arguments.find(isCallback);
    if (name === 'commitSoFar' && this.listsCommits) this.steps.push({ kind: 'external', role: 'other', node, frame });
    // The call that it was put there for may be out of sight by now, as in `afterCommit`.
    else if (name === 'commitSoFar' && this.isForOneWriteScope)
      this.steps.push({ kind: 'external', role: 'other', wait: 'certain', node, frame });
    if (name === 'afterCommit' || name === 'commitSoFar') return;
    for (const argument of node.arguments) this.visit(argument, frame);
    if (OUTBOX_SCOPE_NAMES.includes(name) && callback !== undefined)
      this.enter(callback, node, frame, this.isForOneWriteScope && isOneWriteScope(node) ? 'call' : 'scope');
    if (/^(?:sendAs|harmless|transaction)$/.test(name) && callback !== undefined)
      this.enter(callback, node, frame, 'call');
    if (name === 'captureCall' && callback !== undefined)
      findIn(callback, (each) => ts.isCallExpression(each) && this.visitPublish(each, node, frame));
    // A subscriber's scope can hold a transaction in which a handler calls `store`.
    if (name === 'isFirstDelivery' || isInboxName(name) || (/^store(?:All)?$/.test(name) && !this.isSubscriber))
      this.verdict.refuse('mixed-transactions', {
        cause: `${describe(node)} uses the outbox or inbox in a transaction of its own.`,
        advice: "Store this handler's event there by hand.",
      });
  }

  /**
   * Adds a publish step and returns true if `call` can be captured for the outbox. `node` is `call` or the
   * `captureCall` around it.
   */
  private visitPublish(call: ts.CallExpression, node: ts.CallExpression, frame: TraceFrame): boolean {
    const ofPackage = findPackagePublish(this.code, this.findings, { call, frame }, (root) =>
      traceApart(this.code, root),
    );
    if (ofPackage !== null) {
      this.steps.push({ ...ofPackage, node, isCaptured: node !== call || ofPackage.isCaptured });
      return true;
    }
    const step = findClientPublish(this.code, call, node, frame);
    if (step === null) return false;
    const isRequest = this.isForOneWriteScope && isPlainRequest(this.code, step);
    this.steps.push(isRequest ? { kind: 'external', role: 'other', node, frame, isRequest } : step);
    return true;
  }

  /** Traces a call of the project's own code. `refs` are the functions that the analysis says it may run. */
  private visitFunctions(refs: readonly FunctionRef[], node: ts.CallExpression, frame: TraceFrame): void {
    const before = this.steps.length;
    // A limiter's own code runs outside the scope, and leads to the callbacks of all its callers.
    const limited = this.code.isJoined && !this.isSubscriber ? listOwnLimiterWork(this.code, { node, frame }) : [];
    for (const work of limited) this.enter(work, node, frame, 'then');
    if (limited.length > 0) return this.askAboutCallback(node);
    const functions = refs.map(({ span }) => this.code.functionAt(span)).filter((fn) => fn !== null);
    const callees = calleesOf(this.code, node, frame, functions);
    const callsParameter = parameterOf(node.expression) !== null;
    if (callsParameter || callees.length < functions.length) this.contextSensitiveCalls += 1;
    this.followIfSmall(node, frame, () => callees.forEach((fn) => this.enter(fn, node, frame, 'call')));
    this.collapse(before, node, frame);
  }

  /** In a plain trace, records a large helper as one unknown call, unless it leads to a finding. */
  private followIfSmall(node: ts.CallExpression, frame: TraceFrame, follow: () => void): void {
    const { paths } = this;
    if (paths === null || paths.length === 0) return follow();
    const lists = [this.steps, this.unclear, this.verdict.reasons, this.verdict.questions];
    const lengths = lists.map(({ length }) => length);
    this.paths = paths.filter((path) => path.has(node));
    if (this.paths.length === 0) this.actionsLeft = MAX_HELPER_ACTIONS;
    follow();
    if (this.actionsLeft < 0) {
      lists.forEach((list, at) => list.splice(lengths[at] ?? 0));
      // It may tell others of the write without waiting for them, which `check` would find.
      const mayTell = reachesKnownClient(this.code, node);
      this.steps.push({
        kind: 'external',
        role: 'other',
        node,
        frame,
        isUntraced: true,
        ...(mayTell && { wait: 'none' }),
      });
      if (this.code.resolved(node)?.effects.write === true) this.unclear.push({ frame, node });
    }
    [this.paths, this.actionsLeft] = [paths, Infinity];
  }

  /** Merges the steps from index `before` on into one, if they are only outside calls. See collapse.ts. */
  private collapse(before: number, node: ts.CallExpression, frame: TraceFrame): void {
    if (this.steps.length === before) return;
    for (const step of collapseSteps(this.code, this.steps.splice(before), node, frame)) this.steps.push(step);
  }

  /**
   * Traces the body of `fn` in a new frame. `site` is the call that runs it; `kind` says how, such as `then` or
   * `for-each`.
   */
  private enter(
    fn: FunctionNode,
    site: ts.Expression,
    parent: TraceFrame,
    kind: FrameKind,
    argument?: ts.Expression,
  ): void {
    if (fn.body === undefined || this.withoutSteps.has(fn)) return;
    const takesCallback = ts.isCallExpression(site) && site.arguments.some(isFunctionNode);
    for (let each: TraceFrame | null = parent; each !== null; each = each.parent) {
      // A wrapper that runs again with another callback is no recursion.
      if (each.fn !== fn || (takesCallback && each.site !== site)) continue;
      each.isRecursive = true;
      this.contextSensitiveCalls += 1;
      return;
    }
    const [before, contextualBefore] = [this.steps.length, this.contextSensitiveCalls];
    const { isTransactional, decorator } = readDecorators(fn);
    // With a joined pool, a `@Transactional()` without options becomes a savepoint in the scope's transaction.
    const isAmbient = this.code.isJoined && isTransactional;
    const frame: TraceFrame = {
      parent,
      fn,
      site,
      kind: isAmbient ? 'transaction' : kind,
      argument,
      isRecursive: false,
      rejects: (exit, later) => isResultRejected(this.code, frame, exit, later),
    };
    const startsLater = this.code.isJoined && asyncOptionOf(this.code, frame) !== null;
    if (kind === 'then' || kind === 'catch' || startsLater) this.steps.push({ kind: 'await', node: fn.body, frame });
    for (const { initializer } of fn.parameters) if (initializer !== undefined) this.visit(initializer, frame);
    this.visit(fn.body, frame);
    if (this.steps.length === before && this.contextSensitiveCalls === contextualBefore) this.withoutSteps.add(fn);
    if (fn.asteriskToken === undefined && decorator === undefined) return;
    const hasWork = this.steps.slice(before).some(isQueryOrPublish);
    const isTaken = this.isForOneWriteScope && !this.steps.slice(before).some(isPublish);
    if (fn.asteriskToken !== undefined && !isAsync(fn) && hasWork)
      this.verdict[isTaken ? 'refuse' : 'refuseHiddenWork']('generator', {
        cause: `${describe(site)} runs a generator that yields its promises.`,
        advice: 'Make it async, and await them.',
      });
    if (decorator !== undefined && !isAmbient && !startsLater && hasWork)
      this.verdict.refuse('helper-decorated', {
        cause: `${describe(decorator)} changes when, or in which transaction, its function runs.`,
        advice: 'Store the event in that function by hand.',
      });
  }

  /** Traces the callback of each operator, and then the handlers of the commands that it returns. */
  private visitSaga(pipe: ts.CallExpression, frame: TraceFrame): void {
    for (const operator of pipe.arguments.filter(ts.isCallExpression)) {
      for (const callback of operator.arguments.filter(isCallback)) this.enter(callback, operator, frame, 'listener');
      const call = this.code.resolved(operator);
      if (call?.deliveries !== undefined) this.visitListeners(call, operator, frame);
    }
  }

  /** Listeners run inside the transaction only if one of them passes the event on to a broker. */
  private visitListeners(given: ResolvedCall, node: ts.CallExpression, frame: TraceFrame): void {
    const call = withOwnListeners(this.code, given);
    const { deliveries = [] } = call;
    // A command bus awaits the one handler of a command, like a call.
    const isCommand =
      methodOf(node) === 'execute' &&
      deliveries.length > 0 &&
      deliveries.every(({ listeners }) => listeners.length > 0);
    if (isCommand)
      return this.visitFunctions(
        deliveries.flatMap(({ listeners }) => listeners),
        node,
        frame,
      );
    const emit = { ...call, node };
    let listeners = findBridgeListeners(this.code, this.findings, emit, this.verdict, this.isForOneWriteScope);
    if (this.isForOneWriteScope)
      listeners ??= findBridgesOfHelper(this.code, emit, (root, verdict) =>
        new Tracer(this.code, [], verdict).trace(root),
      );
    if (listeners === null && this.isUnobserved(call)) return;
    if (listeners === null) return void this.steps.push({ kind: 'external', role: 'other', node, frame });
    const kind = listenerKind(this.code, node);
    for (const fn of listeners) this.enter(fn, node, frame, isAsync(fn) ? kind : 'listener');
  }

  /** True if each listener of an event is known, and only logs or computes. */
  private isUnobserved({ deliveries = [] }: ResolvedCall): boolean {
    const isIdle = ({ span }: FunctionRef): boolean => {
      const fn = this.code.functionAt(span);
      return fn !== null && onlyLogs(this.code, fn);
    };
    const isKnown = deliveries.every(({ destination, listeners }) => destination !== null && listeners.length > 0);
    return deliveries.length > 0 && isKnown && deliveries.flatMap(({ listeners }) => listeners).every(isIdle);
  }

  /**
   * True if the callback itself opens a transaction. The outer call's effects cannot tell, as they include the
   * callback's.
   */
  private opensTransaction(callback: FunctionNode): boolean {
    const range = rangeOf(callback);
    return this.code.context.analysis
      .callsIn(range)
      .some(({ span, effects }) => effects.transaction && isWithin(span, range));
  }

  /**
   * Traces a call of library or unknown code: first the callbacks that it may run, then the call itself as an external
   * step. `isAmbient` marks a callback that the library runs in a transaction of its own.
   */
  private visitForeign(node: ts.CallExpression, call: ResolvedCall | undefined, frame: TraceFrame): void {
    const { asserts, usual, hasEffects, runnable } = readForeignCall(this.code, node);
    if (asserts) return void this.steps.push({ kind: 'throw', node, frame });
    const role = this.adjustRole(usual, node, frame);
    const before = this.steps.length;
    const callbacks = runnable.flatMap(({ known, written }) =>
      this.callbacksOf(written, frame).map((argument) => ({ known, written, argument })),
    );
    if (call !== undefined && hasEffects && callbacks.length === 0 && this.visitWrapped(node, call, frame)) return;
    for (const { known, written, argument } of callbacks) {
      // The effects of `db.transaction(work).then(callback)` include those of its receiver.
      const isAmbient =
        this.code.isJoined &&
        known !== 'then' &&
        known !== 'catch' &&
        !continuesPromise(this.code, node) &&
        call?.effects.transaction === true &&
        node.arguments.length === 1 &&
        !this.opensTransaction(argument);
      const kind = isAmbient ? 'transaction' : known;
      const awaited = kind === null && this.code.isJoined ? awaitedCallback(node, call) : 'unawaited';
      const fallbackKind = awaited === 'unawaited' ? 'for-each' : 'map';
      this.enter(argument, node, frame, kind ?? fallbackKind, written);
      const hasWork = this.steps.slice(before).some(isQueryOrPublish);
      if (isAmbient || (hasWork && awaited === 'awaited')) return;
      if (hasWork && awaited === 'unknown') return this.askAboutCallback(node);
      // `tasks.push(() => save())`: the callback is traced where the list is run.
      if (hasWork && this.code.isJoined && fillsLocalList(node, frame)) {
        this.pushedCallbacks.set(argument, node);
        this.contextSensitiveCalls += 1;
        return void this.steps.splice(before);
      }
      const onlyReads = !this.steps.slice(before).some((step) => isWrite(step) || isPublish(step));
      // The function that `memoize(() => read())` returns is traced where it is called.
      const isMemoizedRead = this.code.isJoined && onlyReads && /memo|once|cache|lazy/i.test(methodOf(node));
      if (kind === null && isMemoizedRead && role === null && mayGuess(this.code.context, 'computing-call'))
        this.steps.splice(before);
      else if (kind === null && hasWork) this.refuseCallback(node, this.steps.slice(before));
    }
    // A client's listeners run later, and not as a part of this work.
    if (isSetUp(node)) this.steps.push(...this.steps.splice(before).filter(isQueryOrPublish));
    if (role === null || (callbacks.length > 0 && callbackKind(this.code, node, 0) !== null)) return;
    if (role === 'other' && isHandedQuery(this.code, node)) return this.addRead(node, frame);
    const isLoader = role === 'other' && isLoaderCall(this.code, node);
    if (role === 'other' && this.isForOneWriteScope && this.visitDataLoader(node, frame, isLoader)) return;
    this.steps.push({ kind: 'external', role: isLoader ? 'loader' : role, node, frame });
    this.collapse(before, node, frame);
  }

  /** Traces a change to a loader's memory, and a `load` that only reads for this call. False for any other call. */
  private visitDataLoader(node: ts.CallExpression, frame: TraceFrame, isLoad: boolean): boolean {
    if (!isLoad && !changesLoader(this.code, node)) return false;
    this.contextSensitiveCalls += 1;
    const batch = findOwnBatch(this.code, node, frame);
    if (batch === null && !isLoad) this.steps.push({ kind: 'external', role: 'other', wait: 'none', node, frame });
    if (batch === null || !isLoad) return !isLoad;
    const before = this.steps.length;
    this.enter(batch, node, frame, 'then');
    const onlyReads = this.steps
      .slice(before)
      .every((step) => (isQuery(step) ? step.action === 'read' : step.kind === 'await' || step.kind === 'throw'));
    if (!onlyReads) this.steps.splice(before);
    return onlyReads;
  }

  /** Corrects the role guessed from a call's text with what the call stack shows. Null means no outside effect. */
  private adjustRole(
    usual: ExternalStep['role'] | null,
    node: ts.CallExpression,
    frame: TraceFrame,
  ): ExternalStep['role'] | null {
    if (this.isSubscriber) return resolveSubscriberRole(usual, node, frame);
    return resolvesCallerPromise(node, frame) ? 'answer' : usual;
  }

  /**
   * Follows an awaited call of a function that a package has wrapped. One that only reads is a `loader` step. False for
   * other calls.
   */
  private visitWrapped(node: ts.CallExpression, { effects }: ResolvedCall, frame: TraceFrame): boolean {
    const isAwaited = this.code.isJoined && /^(?:awaited|returned)$/.test(useOf(node).kind);
    const functions = isAwaited ? wrappedFunctionsOf(this.code, node) : [];
    if (functions.length === 0) return false;
    if (effects.write || effects.publish) {
      for (const fn of functions) this.enter(fn, node, frame, 'map');
      this.askAboutCallback(node);
    } else this.steps.push({ kind: 'external', role: 'loader', node, frame });
    return true;
  }

  /** A scope of one write takes queries whenever they run, and also a send whose promise may come back from the call. */
  private refuseCallback(node: ts.CallExpression, inner?: readonly TraceStep[]): void {
    const isWaitedFor = useOf(node).kind !== 'discarded' && readForeignCall(this.code, node).usual !== 'timer';
    const isTaken = this.isForOneWriteScope && inner?.filter(isPublish).every(({ bus }) => bus.isAsync && isWaitedFor);
    const isTimer = /^(?:set(?:Timeout|Interval|Immediate)|process\.nextTick)\(/.test(node.getText());
    const objection =
      isTimer && inner?.some(isPublish) === true
        ? toLatePublish(node)
        : {
            cause: `${describe(node)} is passed a callback that queries or publishes, and may run it after the transaction ends.`,
            advice: 'Move that work out of the callback.',
          };
    this.verdict[isTaken === true ? 'refuse' : 'refuseHiddenWork']('write-in-closure', objection);
  }

  private askAboutCallback(node: ts.CallExpression): void {
    this.verdict.decide({
      id: questionId('callback', fileOf(node), node.expression.getText()),
      ...callbackQuestion(describe(node)),
    });
  }

  /** Refuses a call in which the analysis found an effect that the tracer missed, for example through `apply`. */
  private checkForMissedEffect(node: ts.CallExpression, call: ResolvedCall | undefined, before: number): void {
    // A function that is already being traced, or a callback of another caller, has no steps here.
    if (call === undefined || call.callee.kind === 'project' || this.verdict.reasons.length > 0) return;
    const missed = findMissedEffect(this.code, call, node, this.steps.slice(before));
    if (missed === null || [...this.pushedCallbacks.values()].includes(node)) return;
    const isAtCall = ({ publish, writes }: Finding): boolean =>
      [publish, ...writes].some(({ span }) => isSameSpan(span, rangeOf(node)));
    if (this.testFindings((findings) => findings.some(isAtCall))) return;
    const effect = missed === 'query' ? 'uses the database' : 'publishes';
    this.verdict.refuse('unknown-call', {
      cause: `${describe(node)} ${effect} in a way that cannot be followed.`,
      advice: 'Call the function directly.',
    });
  }
}

function toLatePublish(timer: ts.CallExpression): { cause: string; advice: string } {
  return {
    cause: `${describe(timer)} publishes later, when the write has committed, so a crash before then loses the event.`,
    advice: "Publish at once, with the broker's own delay if you need one.",
  };
}

function isCallback(node: ts.Expression): node is ts.ArrowFunction | ts.FunctionExpression {
  return isFunctionNode(node);
}

function isQueryOrPublish(step: TraceStep): boolean {
  return isQuery(step) || isPublish(step);
}

/** Traces a publisher by itself. Without a joined pool, its flush by a timer is not set aside as background work. */
export function traceApart(code: Code, root: TraceFrame): readonly TraceStep[] {
  return new Tracer(new Code(code.context), [], new Verdict({})).trace(root);
}
