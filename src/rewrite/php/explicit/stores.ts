/** Splits the statements of a run in two: those that build and store its messages, and those that dispatch them. */
import type { Edit } from '../../../core/edit.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { shortName } from '../../../ir/php.js';
import { refuse } from '../../engine/refusal.js';
import { statementsOf } from '../reading/source/flow.js';
import type { Imports } from '../reading/source/imports.js';
import {
  deleteStatement,
  indentAt,
  indentUnit,
  LITERALS,
  quote,
  replace,
  withComments,
} from '../reading/source/layout.js';
import {
  ancestorsOf,
  contains,
  describe,
  findAll,
  isCall,
  isLoop,
  ofType,
  type PhpFile,
} from '../reading/source/nodes.js';
import { createdClass } from '../reading/source/project.js';
import type { PhpCode } from '../reading/trace/code.js';
import { assignedValues, parameterOf } from '../reading/trace/types.js';
import { POSTPONING_STAMP, type Dispatch } from './dispatches.js';
import { isLocalAssignment, type Run } from './runs.js';

/** What the runs of one handler share. */
export interface Writer {
  readonly code: PhpCode;
  readonly file: PhpFile;
  readonly imports: Imports;
  /** Such as `$this->outbox`. */
  readonly outbox: string;
  /** The variables that are in use, with the `$`. */
  readonly names: Set<string>;
}

export interface Split {
  /** The lines that go into the transaction, without indentation. */
  readonly stores: readonly string[];
  /** The edits that leave only the dispatches and the logging behind. */
  readonly edits: readonly Edit[];
  /** The variables that `stores` adds, each with its type if that is known. */
  readonly added: ReadonlyMap<string, string>;
}

export function splitRun(writer: Writer, { statements, dispatches }: Run): Split {
  const split = new Splitter(writer, statements);
  const flat = statements.flatMap((each) =>
    each.type === 'try_statement' ? statementsOf(fieldOf(each, 'body') ?? each) : each,
  );
  for (const statement of flat) {
    const own = dispatches.filter((each) => contains(statement, each.statement));
    if (own[0]?.statement === statement) split.addDispatch(own[0]);
    else if (own.length > 0) split.addCompound(statement, own);
    else if (isLocalAssignment(statement)) split.move(statement);
  }
  return split;
}

/** Returns the edits that store a message directly before its dispatch. The runtime lets the send wait for the commit. */
export function storeInPlace(writer: Writer, dispatch: Dispatch): readonly Edit[] {
  const { file } = writer;
  const { start } = dispatch.statement;
  const split = new Splitter(writer, []);
  split.addDispatch(dispatch);
  const lead = split.stores.map((line) => `${line}\n${indentAt(file.text, start)}`).join('');
  return [replace(file, { start, end: start }, lead), ...split.edits];
}

class Splitter implements Split {
  readonly stores: string[] = [];
  readonly edits: Edit[] = [];
  readonly added = new Map<string, string>();
  private readonly file: PhpFile;
  private readonly unit: string;

  constructor(
    private readonly writer: Writer,
    private readonly statements: readonly PhpNode[],
  ) {
    this.file = writer.file;
    this.unit = indentUnit(writer.file);
  }

  move(statement: PhpNode): void {
    const range = withComments(this.file, statement);
    this.stores.push(...this.linesOf(statement, range));
    this.edits.push(deleteStatement(this.file, range));
  }

  addDispatch(dispatch: Dispatch): void {
    const { message, statement, isList } = dispatch;
    const [value = '', ...more] = this.linesOf(statement, message);
    const text = [value, ...more].join('\n');
    const isKept = this.isStable(message) && (!isList || this.isArray(message));
    const name = isKept ? text : this.addVariable(dispatch, isList ? 'array' : undefined);
    if (!isKept)
      this.stores.push(...`${name} = ${isList && !this.isArray(message) ? `[...${text}]` : text};`.split('\n'));
    if (!isKept) this.edits.push(this.replaceMessage(dispatch, name));
    const item = isList ? this.takeName('event') : name;
    const store = `${this.store(dispatch, item)};`.split('\n');
    this.stores.push(...(isList ? this.block(`foreach (${name} as ${item})`, store) : store));
  }

  /** Conditions and loops run once, in the transaction. Their dispatches then send what they have collected. */
  addCompound(statement: PhpNode, dispatches: readonly Dispatch[]): void {
    const { file } = this;
    const [first] = dispatches;
    if (first === undefined || this.addPlainLoop(statement, first)) return;
    const locals = findAll([statement], isSet).map((each) => sourceOf(file, each));
    const isInLoop = dispatches.some((each) => ancestorsOf(each.call, statement.parent).some(isLoop));
    const callWith = (each: Dispatch, name: string): string =>
      this.linesOf(each.statement, each.statement, [this.replaceMessage(each, name)]).join('\n');
    const odd = dispatches.find(
      (each) =>
        each.isList ||
        (isInLoop && callWith(each, '') !== callWith(first, '')) ||
        (callWith(each, '').match(/\$\w+/g) ?? []).some((name) => locals.includes(name)),
    );
    if (odd !== undefined)
      refuse(
        'transaction-shape',
        `${describe({ file, node: odd.call })} cannot be repeated outside its loop or branch.`,
      );
    const list = isInLoop ? this.takeName('messages') : null;
    if (list !== null) this.added.set(list, 'array');
    const item = list === null ? null : this.takeName('message');
    const names = dispatches.map((each) => item ?? this.addVariable(each, ''));
    const inner = dispatches.map((each, at) => {
      const [name = '', indent] = [names[at], indentAt(file.text, each.statement.start)];
      const text = this.linesOf(each.statement, each.message).join('\n');
      const lines = [
        `${name} = ${text};`,
        `${this.store(each, name)};`,
        ...(list === null ? [] : [`${list}[] = ${name};`]),
      ];
      return replace(file, each.statement, lines.join('\n').replaceAll('\n', `\n${indent}`));
    });
    this.stores.push(...(list === null ? names.map((name) => `${name} = null;`) : [`${list} = [];`]));
    this.stores.push(...this.linesOf(statement, statement, inner));
    const sends =
      list === null
        ? dispatches.flatMap((each, at) =>
            this.block(`if (null !== ${names[at]})`, callWith(each, names[at] ?? '').split('\n')),
          )
        : this.block(`foreach (${list} as ${item})`, callWith(first, item ?? '').split('\n'));
    this.edits.push(replace(file, statement, sends.join(`\n${indentAt(file.text, statement.start)}`)));
  }

  /** Takes `foreach ($order->releaseEvents() as $event) { $bus->dispatch($event); }`, whose array can be walked twice. */
  private addPlainLoop(loop: PhpNode, dispatch: Dispatch): boolean {
    const { file } = this;
    const [list, item] = loop.children;
    const body = fieldOf(loop, 'body');
    if (loop.type !== 'foreach_statement' || list === undefined || body === undefined) return false;
    const isPlain =
      statementsOf(body).length === 1 &&
      dispatch.statement.parent === body &&
      sourceOf(file, item) === sourceOf(file, dispatch.message);
    if (!isPlain || dispatch.isList || !this.isArray(list)) return false;
    const name = this.isStable(list) ? sourceOf(file, list) : this.takeName('events');
    if (!this.isStable(list)) {
      this.added.set(name, 'array');
      this.stores.push(...`${name} = ${this.linesOf(loop, list).join('\n')};`.split('\n'));
      this.edits.push(replace(file, list, name));
    }
    const store = `${this.store(dispatch, sourceOf(file, item))};`.split('\n');
    this.stores.push(...this.block(`foreach (${name} as ${sourceOf(file, item)})`, store));
    return true;
  }

  private store({ stamps, statement, isPostponedByWrapper, bus }: Dispatch, message: string): string {
    const { outbox, imports } = this.writer;
    const all = [
      message,
      ...(stamps === undefined ? [] : [this.linesOf(statement, stamps).join('\n')]),
      ...(isPostponedByWrapper ? [`[new ${imports.nameFor(POSTPONING_STAMP)}()]`] : []),
      ...(bus === null ? [] : [`bus: ${quote(bus)}`]),
      'alsoSends: true',
    ];
    return `${outbox}->store(${all.join(', ')})`;
  }

  /** A call that had its only argument on lines of its own now fits on one. */
  private replaceMessage({ call, message, isList }: Dispatch, name: string): Edit {
    const list = fieldOf(call, 'arguments');
    const isAlone =
      list !== undefined &&
      !isList &&
      /^\(\s*,?\s*\)$/.test(sourceOf(this.file, list).replace(sourceOf(this.file, message), ''));
    return isAlone
      ? replace(this.file, { start: list.start + 1, end: list.end - 1 }, name)
      : replace(this.file, message, name);
  }

  /** Whether an expression is a variable that no later statement of the run assigns. */
  private isStable(node: PhpNode): boolean {
    const name = sourceOf(this.file, node);
    const isLaterSet = (each: PhpNode): boolean =>
      each.start > node.start && isSet(each) && sourceOf(this.file, each) === name;
    return node.type === 'variable_name' && findAll(this.statements, isLaterSet).length === 0;
  }

  private isArray(node: PhpNode): boolean {
    const { file } = this;
    const { code } = this.writer;
    if (node.type === 'variable_name') {
      const values = assignedValues({ file, node });
      const parameter = parameterOf({ file, node });
      const isDeclared =
        parameter?.type === 'variadic_parameter' || sourceOf(file, parameter && fieldOf(parameter, 'type')) === 'array';
      return (
        (parameter === undefined ? values.length > 0 : isDeclared) &&
        values.every((each) => each.type !== 'variable_name' && this.isArray(each))
      );
    }
    const callee = isCall(node) ? code.resolved({ file, node })?.callee : undefined;
    const functions =
      callee?.kind === 'project' ? callee.functions.map(({ span }) => code.project.functionAt(span)) : [];
    const returnsArray = functions.every(
      (each) => each !== null && sourceOf(each.file, fieldOf(each.node, 'return_type')) === 'array',
    );
    return node.type === 'array_creation_expression' || (functions.length > 0 && returnsArray);
  }

  private addVariable({ message, isList }: Dispatch, type?: string): string {
    const created = createdClass({ file: this.file, node: message });
    const own =
      created === null
        ? 'message'
        : shortName(created).replace(/^[A-Z]+(?![a-z])|^[A-Z]/, (head) => head.toLowerCase());
    const name = this.takeName(isList ? 'events' : own);
    const written = created === null ? '' : sourceOf(this.file, message.children[0]);
    this.added.set(name, type ?? written);
    return name;
  }

  private takeName(wanted: string): string {
    const { names } = this.writer;
    const stored = `$stored${wanted.charAt(0).toUpperCase()}${wanted.slice(1)}`;
    let name = names.has(`$${wanted}`) ? stored : `$${wanted}`;
    for (let count = 2; names.has(name); count += 1) name = `${stored}${count}`;
    names.add(name);
    return name;
  }

  private block(head: string, body: readonly string[]): string[] {
    return [`${head} {`, ...body.map((line) => this.unit + line), '}'];
  }

  /** Returns the lines of a part of a statement after some edits, without the indentation of the line that it begins on. */
  private linesOf(statement: PhpNode, range: { start: number; end: number }, edits: readonly Edit[] = []): string[] {
    const { file } = this;
    const isLongString = (node: PhpNode): boolean => LITERALS.test(node.type) && sourceOf(file, node).includes('\n');
    const [text] = findAll([statement], isLongString);
    if (text !== undefined) refuse('transaction-shape', `${describe({ file, node: text })} cannot be indented.`);
    const indent = indentAt(file.text, range.start);
    const edited = edits
      .toSorted((a, b) => b.start - a.start)
      .reduce(
        (all, edit) => all.slice(0, edit.start - range.start) + edit.text + all.slice(edit.end - range.start),
        sourceOf(file, range),
      );
    return edited.split(/\r?\n/).map((line) => (line.startsWith(indent) ? line.slice(indent.length) : line));
  }
}

/** Whether a node is a variable that an assignment or a `foreach` sets. */
export function isSet(node: PhpNode): boolean {
  if (node.type !== 'variable_name' || node.parent === null) return false;
  const loop = [node.parent, node.parent.parent].find((each) => each?.type === 'foreach_statement');
  const isOfLoop = loop != null && node.start >= (loop.children[0]?.end ?? 0);
  return isOfLoop || (node.field === 'left' && ofType('assignment_expression')(node.parent));
}
