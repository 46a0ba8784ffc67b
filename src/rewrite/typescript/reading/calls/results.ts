/**
 * Finds what code does with the result of a publish. If the send waits for the commit, the call returns a stand-in
 * instead of the broker's answer, and each use has to be checked against what that stand-in can do:
 *
 *     const job = await queue.add('export', data);
 *     logger.info(job.id);                   // only logged: harmless
 *     await job.waitUntilFinished(events);   // needs the real job
 *
 * `StandIn.kind` says what is returned: an imitation of a 'job', a truthy 'success', an 'invented' value that the real
 * answer need not have, or 'nothing' (`undefined`).
 */
import { ts } from '../../../../core/typescript.js';
import { decoratorNames, enclosingFunction, isDiscarded, isFunctionNode } from '../../../../editing/ast.js';
import { isTestFile } from '../../../../editing/project.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { isBluebirdLink, readMethodCall } from '../code/bluebird.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { fileOf, type TraceFrame, type FrameKind } from '../code/steps.js';
import type { StandIn } from '../stacks/stand-ins.js';
import { calleeFunctions } from '../values/origins.js';
import { canFollowSettling, isNullish, observerOf, onlyReports, settlerOf } from './observers.js';
import { onlyObserves } from './observing-calls.js';
import { isSettledForLog } from './settled-outcomes.js';
import { OUTBOX_SCOPE_NAMES, isInboxName } from '../../../../core/scope-names.js';

/** What code does with the result of a publish. */
export interface ResultUses {
  /** A log line shows the result. */
  isLogged: boolean;
  /** The handler returns it. */
  isReturned: boolean;
  /** A `subscribe(…)` on the result has an `error` callback. */
  observesError: boolean;
  /** That callback does not pass the error on. */
  swallowsError: boolean;
  /** The reads of a queued job's `id`. */
  readonly jobIdReads: ts.Node[];
  /** Uses for which the user must decide whether the stand-in result is good enough. */
  readonly doubtfulUses: ts.Node[];
  /** Uses that need the broker's own answer. */
  readonly realAnswerUses: ts.Node[];
}

/** Where the publish result is within a value. A promise of a value counts as that value. */
export interface ResultPosition {
  /** The number of arrays around the result: 1 in `[result]`. */
  readonly lists: number;
  /**
   * `answer`: the value is the result. `observable`: it emits the result. `container`: it is an object with the result
   * somewhere inside.
   */
  readonly as: 'answer' | 'observable' | 'container';
  /** True if the value was read from a container, and so may be the result itself. */
  readonly isField?: boolean;
}

/** The value is the result itself, not a list or an object around it. */
export const WHOLE_RESULT: ResultPosition = { lists: 0, as: 'answer' };
const CONTAINER: ResultPosition = { lists: 0, as: 'container' };

const JOB_METHODS = /^(?:finished|waitUntilFinished|getState|isCompleted|isFailed|promote|changeDelay|updateProgress)$/;
/** Nest drops what these entry points return. */
const IGNORES_RESULT = /^(?:EventPattern|OnEvent|Cron|Interval|Timeout)$/;
/** Nest sends what these entry points return to a client. */
const ANSWERS_CLIENT =
  /^(?:Get|Post|Put|Patch|Delete|All|Query|Mutation|MessagePattern|SubscribeMessage|Grpc\w+|RabbitRPC)$/;
/** Operators of RxJS that pass one immediate value through. */
const PASSING_OPERATORS = /^(?:timeout|retry|retryWhen|catchError|take|first|defaultIfEmpty)\(/;
const MAX_VISITS = 2_000;
const MAX_LIST_DEPTH = 4;

/** Follows the result of a publish through variables, lists, callbacks, functions and their callers. */
export class ResultWalk {
  readonly uses: ResultUses = {
    isLogged: false,
    isReturned: false,
    observesError: false,
    swallowsError: false,
    jobIdReads: [],
    doubtfulUses: [],
    realAnswerUses: [],
  };
  private readonly seen = new Map<ts.Node, Set<string>>();
  private visits = 0;

  constructor(
    private readonly code: Code,
    private readonly standIn: StandIn,
  ) {}

  /**
   * Records in `uses` what the code around `node` does with its value. `at` is the call frame, and `position` locates
   * the result in the value.
   */
  follow(node: ts.Node, at: TraceFrame, position: ResultPosition): void {
    const { parent } = node;
    const seen = this.seen.getOrInsertComputed(node, () => new Set<string>());
    const key = `${position.as} ${position.lists} ${position.isField === true} ${at.site?.end ?? ''}`;
    if (seen.has(key) || isDiscarded(node)) return;
    seen.add(key);
    this.visits += 1;
    if (this.visits > MAX_VISITS || position.lists > MAX_LIST_DEPTH) return this.markDoubtful(node);
    if (isPassedOn(node)) return this.follow(parent, at, position);
    if (isLogArgument(this.code, node)) return this.markLogged();
    if (isTested(node)) return this.checkTruthiness(node, position);
    if (ts.isVariableDeclaration(parent)) return this.followVariable(parent, at, position);
    if (ts.isBinaryExpression(parent) && isAssigned(node)) {
      this.followAssignment(parent.left, at, position);
      return this.follow(parent, at, position);
    }
    if (ts.isReturnStatement(parent) || ts.isArrowFunction(parent)) return this.followReturn(node, at, position);
    if (ts.isArrayLiteralExpression(parent)) return this.follow(parent, at, { ...position, lists: position.lists + 1 });
    if (ts.isSpreadElement(parent) && position.lists > 0) return this.follow(parent, at, elementOf(position));
    if (ts.isObjectLiteralElement(parent)) return this.follow(parent.parent, at, CONTAINER);
    if (ts.isForOfStatement(parent) && position.lists > 0 && ts.isVariableDeclarationList(parent.initializer))
      return parent.initializer.declarations.forEach((each) => this.followVariable(each, at, elementOf(position)));
    if (ts.isCallExpression(parent) && parent.expression !== node)
      return this.followArgument(node, parent, at, position);
    if (ts.isPropertyAccessExpression(parent)) return this.followMember(parent, at, position);
    if (ts.isElementAccessExpression(parent) && parent.expression === node)
      return position.lists > 0
        ? this.follow(parent, at, elementOf(position))
        : this.checkPropertyRead('', parent, at, position);
    this.markDoubtful(node);
  }

  /** Like `follow`, for each use of the names that a variable or parameter declares. */
  followVariable(
    declaration: ts.VariableDeclaration | ts.ParameterDeclaration | ts.BindingElement,
    at: TraceFrame,
    position: ResultPosition,
  ): void {
    const { name } = declaration;
    if (ts.isIdentifier(name))
      return referencesOf(declaration, name.text).forEach((each) => this.follow(each, at, position));
    for (const element of [...name.elements].filter(ts.isBindingElement)) {
      if (element.dotDotDotToken || position.as === 'container')
        this.followVariable(element, at, { ...CONTAINER, isField: true });
      else if (ts.isObjectBindingPattern(name))
        this.checkPropertyRead((element.propertyName ?? element.name).getText(), element, at, position);
      else if (position.lists === 0) this.markNeedsAnswer(element);
      else if (this.mayHold(declaration, element)) this.followVariable(element, at, elementOf(position));
    }
  }

  /**
   * True if the element may hold the result. In `const [user, job] = await Promise.all([find(), add()])`, only `job`
   * does.
   */
  private mayHold({ initializer }: { readonly initializer?: ts.Expression }, element: ts.BindingElement): boolean {
    const all = initializer !== undefined && ts.isAwaitExpression(initializer) ? initializer.expression : undefined;
    const [list] = all !== undefined && ts.isCallExpression(all) && methodOf(all) === 'all' ? all.arguments : [];
    if (list === undefined || !ts.isArrayLiteralExpression(list) || list.elements.some(ts.isSpreadElement)) return true;
    const promise = list.elements[element.parent.elements.indexOf(element)];
    return promise !== undefined && this.seen.has(promise);
  }

  /** Follows a value into a local variable. Any other target, such as a field, cannot be followed and is doubtful. */
  private followAssignment(target: ts.Expression, at: TraceFrame, position: ResultPosition): void {
    const declaration = ts.isIdentifier(target) ? findVariable(target, target.text) : null;
    if (declaration !== null && ts.isVariableDeclaration(declaration) && enclosingFunction(declaration) !== null)
      this.followVariable(declaration, at, position);
    else this.markDoubtful(target);
  }

  /** Handles `if (result)`. A stand-in of `undefined` would change the branch, and an invented value might. */
  private checkTruthiness(node: ts.Node, position: ResultPosition): void {
    if (position.lists > 0 || position.as !== 'answer') return;
    if (this.standIn.kind === 'nothing') this.markNeedsAnswer(node);
    if (this.standIn.kind === 'invented') this.markDoubtful(node);
  }

  private followReturn(node: ts.Node, at: TraceFrame, position: ResultPosition): void {
    let returning: TraceFrame | null = at;
    while (returning !== null && returning.fn !== enclosingFunction(node)) returning = returning.parent;
    // `new Promise` ignores what its callback, the executor, returns.
    if (returning?.kind !== 'executor') this.followToCaller(returning ?? rootAt(node, at), node, position);
  }

  /** Follows what a frame's function returns, or its executor resolves to. */
  followToCaller(frame: TraceFrame, node: ts.Node, position: ResultPosition): void {
    const { fn, kind, site, parent } = frame;
    if (kind === 'listener' || kind === 'awaited-listener') return;
    // The method that `fn` is a callback of. Some drop what it returns, and `map` puts it into a list.
    const host = ts.isCallExpression(fn.parent) && kind !== 'call' ? methodOf(fn.parent) : '';
    if (/^(?:forEach|finally|subscribe|setTimeout|setImmediate|nextTick)$/.test(host)) return;
    // Bluebird waits for these callbacks, and drops their results.
    if (kind !== 'call' && site !== null && /^(?:tap|tapCatch|each)$/.test(readMethodCall(site)?.name ?? '')) return;
    const outer = /map/i.test(host) ? { ...position, lists: position.lists + 1 } : position;
    if (site !== null && parent !== null) return this.follow(site, parent, outer);
    if (
      OUTBOX_SCOPE_NAMES.includes(host) ||
      isInboxName(host) ||
      /^(?:map|then|catch|sendAs|\$?transaction)$/.test(host)
    )
      return this.follow(fn.parent, rootAt(fn.parent, frame), outer);
    this.uses.isReturned = true;
    const decorators = decoratorNames(fn);
    const callers = this.code.callersOf(fn).filter((call) => !isTestFile(fileOf(call)));
    const isUnknown = callers.length === 0 && !decorators.some((name) => IGNORES_RESULT.test(name));
    if (isUnknown || decorators.some((name) => ANSWERS_CLIENT.test(name))) this.markDoubtful(node);
    for (const call of callers) this.follow(call, rootAt(call, frame), position);
  }

  private followArgument(node: ts.Node, call: ts.CallExpression, at: TraceFrame, position: ResultPosition): void {
    const { expression: callee } = call;
    const text = callee.getText();
    if (settlerOf(callee, at) === 'resolve') return this.followToCaller(at, node, position);
    if (/^(?:last|first)ValueFrom$/.test(methodOf(call)))
      return position.as === 'observable' ? this.follow(call, at, WHOLE_RESULT) : this.markNeedsAnswer(node);
    if (/^waitFor$|(?:Promise|Bluebird)\.(?:all|resolve)$/.test(text)) return this.follow(call, at, position);
    if (isSettledForLog(this.code, call)) return;
    if (/Promise\.(?:allSettled|race|any)$/.test(text)) return this.follow(call, at, CONTAINER);
    if (onlyObserves(this.code, call)) return this.markLogged();
    const resolved = this.code.resolved(call)?.callee;
    if (resolved?.kind !== 'project') {
      const isPush = ts.isPropertyAccessExpression(callee) && callee.name.text === 'push';
      if (!isPush) return this.markDoubtful(node);
      return this.followAssignment(callee.expression, at, { ...position, lists: position.lists + 1 });
    }
    for (const { span } of resolved.functions) {
      const fn = this.code.functionAt(span);
      const parameter = fn?.parameters[call.arguments.findIndex((each) => each === node)];
      if (fn === null || parameter === undefined || parameter.dotDotDotToken || call.arguments.some(ts.isSpreadElement))
        this.markDoubtful(node);
      else this.followVariable(parameter, { parent: at, site: call, kind: 'call', fn }, position);
    }
  }

  /** Handles `value.name` and `value.name(…)`: a promise's, an array's or an observable's method, or a field. */
  private followMember(member: ts.PropertyAccessExpression, at: TraceFrame, position: ResultPosition): void {
    const name = member.name.text;
    const call = callOf(member);
    if (call === null) return this.checkPropertyRead(name, member, at, position);
    const [first] = call.arguments;
    if (name === 'then' && !isNullish(first))
      return canFollowSettling(call, at)
        ? this.followIntoCallback(first, call, 'then', at, position)
        : this.markNeedsAnswer(call);
    if (/^(?:then|catch|finally|promise|tapCatch)$/.test(name)) return this.follow(call, at, position);
    if (/^(?:return|thenReturn)$/.test(name) && isBluebirdLink(call)) return;
    if (name === 'tap' && isBluebirdLink(call)) {
      this.followIntoCallback(first, call, 'then', at, position);
      return this.follow(call, at, position);
    }
    if (position.lists > 0) return this.followListMethod(call, at, position);
    if (position.as === 'container')
      return JOB_METHODS.test(name) ? this.markNeedsAnswer(call) : this.markDoubtful(call);
    if (position.as !== 'observable') return this.markNeedsAnswer(call);
    if (name === 'toPromise') return this.follow(call, at, WHOLE_RESULT);
    if (name === 'subscribe') return this.followSubscribe(call, at);
    if (name !== 'pipe' || !call.arguments.every((each) => PASSING_OPERATORS.test(each.getText())))
      return this.markNeedsAnswer(call);
    this.markDoubtful(call);
    this.follow(call, at, position);
  }

  private followListMethod(call: ts.CallExpression, at: TraceFrame, position: ResultPosition): void {
    const name = methodOf(call);
    if (name === 'push') return;
    if (name === 'flat') return this.follow(call, at, { ...position, lists: Math.max(1, position.lists - 1) });
    if (!/^(?:map|forEach|filter|some|every)$/.test(name)) return this.markDoubtful(call);
    if (call.arguments[0]?.getText() === 'Boolean') this.checkTruthiness(call, elementOf(position));
    else this.followIntoCallback(call.arguments[0], call, 'map', at, elementOf(position));
    if (name === 'filter') this.follow(call, at, position);
  }

  /** Follows a value into the first parameter of the callback `fn`, which the call `site` runs. */
  private followIntoCallback(
    fn: ts.Node | undefined,
    site: ts.CallExpression,
    kind: FrameKind,
    at: TraceFrame,
    position: ResultPosition,
  ): void {
    if (fn === undefined || isNullish(fn)) return;
    if (settlerOf(fn, at) === 'resolve') return this.followToCaller(at, fn, position);
    if (!isFunctionNode(fn)) return /^console\.\w+$/.test(fn.getText()) ? this.markLogged() : this.markDoubtful(fn);
    const [parameter] = fn.parameters;
    // In an executor the frame stays, so that its `resolve` is recognised.
    const frame = at.kind === 'executor' ? at : { parent: at, site, kind, fn };
    if (parameter !== undefined) this.followVariable(parameter, frame, parameter.dotDotDotToken ? CONTAINER : position);
  }

  private followSubscribe(subscribe: ts.CallExpression, at: TraceFrame): void {
    const observer = observerOf(subscribe);
    if (observer === null || !canFollowSettling(subscribe, at)) return this.markNeedsAnswer(subscribe);
    if (!isDiscarded(subscribe) && !(subscribe.parent === at.fn && /^(?:executor|for-each)$/.test(at.kind)))
      this.markDoubtful(subscribe);
    const { next, error, complete } = observer;
    if (![next, complete].every((each) => each === undefined || onlyReports(this.code, each, at)))
      return this.markNeedsAnswer(subscribe);
    if (error !== undefined && !isNullish(error)) {
      if (!onlyReports(this.code, error, at)) this.markDoubtful(error);
      this.uses.observesError = true;
      this.uses.swallowsError ||= identifiersIn(error).every((name) => settlerOf(name, at) !== 'reject');
    }
    this.followIntoCallback(next, subscribe, 'for-each', at, WHOLE_RESULT);
  }

  /** Handles a read of the property `name`, which is '' for a computed one. */
  private checkPropertyRead(name: string, field: ts.Node, at: TraceFrame, position: ResultPosition): void {
    const { kind, fields } = this.standIn;
    if (position.lists > 0) {
      if (name !== 'length') this.markNeedsAnswer(field);
      return;
    }
    if (position.as === 'container') {
      const mayThrow = position.isField === true && !(ts.isPropertyAccessExpression(field) && field.questionDotToken);
      if (mayThrow || !doesNothingButLog(this.code, ts.findAncestor(field, ts.isStatement))) this.markDoubtful(field);
      return this.follow(field, at, { ...position, isField: true });
    }
    // Reading a property of `undefined` would throw.
    if (kind === 'nothing' && !ts.isOptionalChain(field)) return this.markNeedsAnswer(field);
    if (isLogArgumentViaOptionalChain(this.code, field)) return this.markLogged();
    // These fields come from the arguments of the publish, not from the broker.
    if (kind === 'job' && /^(?:name|data|opts)$/.test(name)) return;
    if (kind === 'job' && name === 'id' && !isUsedAsNumber(field)) return void this.uses.jobIdReads.push(field);
    // The stand-in has these fields, but not with the broker's values.
    if (fields?.test(name) === true) this.markDoubtful(field);
    else this.markNeedsAnswer(field);
  }

  private markLogged(): void {
    this.uses.isLogged = true;
  }

  private markDoubtful(node: ts.Node): void {
    this.uses.doubtfulUses.push(node);
  }

  private markNeedsAnswer(node: ts.Node): void {
    this.uses.realAnswerUses.push(node);
  }
}

/** Whether a statement only logs, perhaps under a condition or through one helper. */
function doesNothingButLog(code: Code, node: ts.Node | undefined, isInHelper = false): boolean {
  if (node === undefined) return false;
  const logs = (each: ts.Node): boolean => doesNothingButLog(code, each, isInHelper);
  if (ts.isBlock(node)) return node.statements.every(logs);
  if (ts.isIfStatement(node))
    return (
      !/\w\(| = /.test(node.expression.getText()) && [node.thenStatement, node.elseStatement ?? []].flat().every(logs)
    );
  if (!ts.isExpressionStatement(node) || !ts.isCallExpression(node.expression)) return false;
  const helpers = isInHelper ? [] : calleeFunctions(code, node.expression).filter(isFunctionNode);
  return (
    onlyObserves(code, node.expression) ||
    (helpers.length > 0 && helpers.every(({ body }) => doesNothingButLog(code, body, true)))
  );
}

/** True if a value initializes a variable whose every use is a log argument. */
export function isOnlyLogged(code: Code, { parent }: ts.Node): boolean {
  return (
    ts.isVariableDeclaration(parent) &&
    ts.isIdentifier(parent.name) &&
    referencesOf(parent, parent.name.text).every((each) => isLogArgument(code, each))
  );
}

function elementOf(position: ResultPosition): ResultPosition {
  return { ...position, lists: position.lists - 1 };
}

/** Returns where a variable is read. */
function referencesOf(declaration: ts.Node, name: string): readonly ts.Identifier[] {
  return identifiersIn(enclosingFunction(declaration) ?? declaration.getSourceFile()).filter(
    (each) =>
      each.text === name &&
      !(ts.isBinaryExpression(each.parent) && each.parent.left === each && isAssigned(each.parent.right)) &&
      findVariable(each, name) === declaration,
  );
}

function isAssigned(node: ts.Node): boolean {
  const { parent } = node;
  return (
    ts.isBinaryExpression(parent) && parent.right === node && parent.operatorToken.kind === ts.SyntaxKind.EqualsToken
  );
}

function isWrapping(node: ts.Node): boolean {
  return ts.isParenthesizedExpression(node) || ts.isAsExpression(node) || ts.isNonNullExpression(node);
}

/** Whether the expression around a node can have that node's value. */
function isPassedOn(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isConditionalExpression(parent)) return parent.condition !== node;
  if (!ts.isBinaryExpression(parent)) return isWrapping(parent) || ts.isAwaitExpression(parent);
  const operator = parent.operatorToken.getText();
  return operator === '??' || operator === '||' || (operator === '&&' && parent.right === node);
}

/** Like `isLogArgument`, and also for `job.opts` in `log(job.opts?.delay)`, which cannot throw if it is missing. */
function isLogArgumentViaOptionalChain(code: Code, field: ts.Node): boolean {
  const { parent } = field;
  const isGuarded =
    ts.isOptionalChain(parent) && !ts.isNonNullExpression(parent) && parent.questionDotToken !== undefined;
  return isGuarded ? isLogArgumentViaOptionalChain(code, parent) : isLogArgument(code, field);
}

function callOf(callee: ts.Node): ts.CallExpression | null {
  if (!ts.isCallExpression(callee.parent)) return null;
  if (callee.parent.expression !== callee) return null;
  return callee.parent;
}

/** Returns a frame without a caller for the function around `node`, for code outside the traced call stack. */
function rootAt(node: ts.Node, fallback: TraceFrame): TraceFrame {
  return { parent: null, site: null, kind: 'root', fn: enclosingFunction(node) ?? fallback.fn };
}

/** True if a value is only tested, as in `if (value)`, `!value` or `value === null`. */
function isTested(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isPrefixUnaryExpression(parent)) return parent.operator === ts.SyntaxKind.ExclamationToken;
  if (ts.isCallExpression(parent)) return parent.expression.getText() === 'Boolean';
  if (ts.isBinaryExpression(parent))
    return (
      parent.left === node &&
      /^(?:&& |[!=]==? (?:null|undefined|true|false)$|instanceof Error$)/.test(
        `${parent.operatorToken.getText()} ${parent.right.getText()}`,
      )
    );
  return (
    ts.isIfStatement(parent) ||
    ts.isWhileStatement(parent) ||
    (ts.isConditionalExpression(parent) && parent.condition === node)
  );
}

function isUsedAsNumber({ parent }: ts.Node): boolean {
  if (isWrapping(parent)) return isUsedAsNumber(parent);
  return /^(?:\+|(?:Number|Number\.parseInt|parseInt|BigInt)\()/.test(parent.getText());
}

/** True if a value is an argument of a log call, or a part of one: `job` in `logger.info('queued', { job })`. */
function isLogArgument(code: Code, node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isCallExpression(parent))
    return (
      onlyObserves(code, parent) || (parent.expression.getText() === 'JSON.stringify' && isLogArgument(code, parent))
    );
  const isPart =
    isWrapping(parent) ||
    ts.isTemplateSpan(parent) ||
    ts.isTemplateExpression(parent) ||
    ts.isPropertyAssignment(parent) ||
    ts.isShorthandPropertyAssignment(parent) ||
    ts.isObjectLiteralExpression(parent) ||
    (ts.isBinaryExpression(parent) && parent.operatorToken.kind === ts.SyntaxKind.PlusToken);
  return isPart && isLogArgument(code, parent);
}
