import { lineAt } from '../../core/place.js';
import type { CallFact, Expression } from '../../ir/facts.js';
import { classesOf } from './classes.js';
import { ofFiles, placeOf, urlOf } from './files.js';
import { ofLanguage } from './language.js';
import { call, closureOf, runSteps, type ScriptFrame, type Module, type Runner } from './run.js';
import { chainOf, unknown, type Chain, type Closure, type Link, type Scope, type Value } from './values.js';

/** What a CommonJS module gives as a whole. */
const WHOLE = 'module.exports';
const words: Readonly<Record<string, Value>> = {
  true: { kind: 'plain', value: true },
  false: { kind: 'plain', value: false },
  null: { kind: 'plain', value: null },
  undefined: { kind: 'plain', value: null },
};

/** What an expression comes to. Calls on the tool are performed where their chain ends. */
export function evaluate(runner: Runner, e: Expression, frame: ScriptFrame): Value {
  const value = (part: Expression): Value => evaluate(runner, part, frame);
  const { module } = frame;
  const place =
    e.kind === 'name' || e.kind === 'member' || e.kind === 'other' ? placeOf(module, sourceOf(module, e)) : null;
  if (place !== null) return textValue(module, e, place);
  switch (e.kind) {
    case 'string':
      return textValue(module, e, e.value);
    case 'template':
      return textValue(module, e, e.parts.map((part) => inText(value(part), sourceOf(module, part))).join(''));
    case 'number':
      return { kind: 'plain', value: e.value };
    case 'name':
      return nameValue(runner, e.name, frame);
    case 'array':
      return { kind: 'list', items: e.items.flatMap((item) => spread(item, value)) };
    case 'object':
      return fieldsOf(e.properties.map(({ name, value: of }) => [name, value(of)]));
    case 'function':
      return closureOf(module.facts.functions[e.id] as Closure['fact'], frame);
    case 'await':
    case 'spread':
    case 'cast':
      return value(e.of);
    case 'new': {
      const args = e.args.map(value);
      const name = sourceOf(module, e.callee).split('.').at(-1) ?? '';
      return (
        (name === 'URL' ? urlOf(args, { file: module.facts.file, line: e.line }) : null) ?? {
          kind: 'made',
          name,
          args,
          line: e.line,
        }
      );
    }
    case 'assign':
      return assign(e, value(e.value), frame);
    case 'choice':
      return choose(runner, e, frame);
    case 'call': {
      const called = callValue(runner, e, frame);
      runner.shared.here = module.facts.file;
      return perform(runner, called);
    }
    case 'this':
    case 'super':
      return chainOf(e.kind);
    case 'member':
      return (
        ownField(runner, value(e.object), e.name, frame) ??
        memberValue(value(e.object), e.name, {
          line: lineAt(module.facts.lineStarts, e.start),
          text: sourceOf(module, e),
        })
      );
    default:
      return otherValue(runner, e, frame);
  }
}

/** `sql += 'DROP …'`, `const isPostgres = client === 'pg'`, and the words of the language. */
function otherValue(runner: Runner, e: Expression, frame: ScriptFrame): Value {
  const { module } = frame;
  const parts = e.kind === 'other' ? e.parts.map((part) => evaluate(runner, part, frame)) : [];
  const operator = e.kind === 'other' ? e.operator : undefined;
  if (operator === '+' && parts.some(({ kind }) => kind === 'text'))
    return textValue(module, e, parts.map((part) => inText(part, 'value')).join(''));
  const answer = /^[!=]==?$/.test(operator ?? '') ? runner.ask(e, module) : null;
  return typeof answer === 'boolean'
    ? { kind: 'plain', value: answer }
    : (words[sourceOf(module, e)] ?? unknown(sourceOf(module, e)));
}

const sourceOf = ({ text }: Module, { start, end }: { readonly start: number; readonly end: number }): string =>
  text.slice(start, end);

function textValue(module: Module, e: Expression, text: string): Value {
  return {
    kind: 'text',
    text,
    file: module.facts.file,
    line: lineAt(module.facts.lineStarts, e.start),
    isOneLine: !sourceOf(module, e).includes('\n'),
  };
}

/** What a template gets of a value; what is not known stays a hole. */
export function inText(value: Value, source: string): string {
  if (value.kind === 'text') return value.text;
  if (value.kind === 'plain') return String(value.value);
  if (value.kind === 'list' && value.items.every((item) => item.kind === 'text'))
    return value.items.map((item) => inText(item, '')).join(',');
  const raw = rawText(value);
  return raw ?? `\${${source.replace(/[{}]/g, ' ')}}`;
}

/** SQL as a tool wraps it: `knex.raw('…')`, `sql.ref('…')`, `Sequelize.literal('…')`. */
export function rawText(value: Value): string | null {
  const last = value.kind === 'chain' ? value.links.findLast(({ args }) => args !== null) : undefined;
  const [text] = last?.args ?? [];
  return last !== undefined &&
    /^(?:raw|literal|func|ref|table|id|identifier|lit|sql|fn|unsafe|expr)$/.test(last.name) &&
    text?.kind === 'text'
    ? text.text
    : null;
}

function spread(item: Expression, value: (e: Expression) => Value): readonly Value[] {
  const found = value(item);
  return item.kind === 'spread' && found.kind === 'list' ? found.items : [found];
}

function fieldsOf(entries: readonly (readonly [string | null, Value])[]): Value {
  const fields = new Map<string, Value>();
  let isOpen = false;
  for (const [name, value] of entries) {
    if (name !== null) fields.set(name, value);
    else if (value.kind === 'fields') for (const [key, inner] of value.fields) fields.set(key, inner);
    else isOpen = true;
  }
  return { kind: 'fields', fields, isOpen };
}

function assign(
  e: Extract<Expression, { readonly kind: 'assign' }>,
  value: Value,
  { module, scope }: ScriptFrame,
): Value {
  const name =
    e.target.kind === 'name' ? e.target.name : sourceOf(module, e.target).replace(/^module\.(?=exports\.)/, '');
  if (e.target.kind === 'name' || name === WHOLE || /^exports\.\w+$/.test(name)) setName(scope, name, value);
  return value;
}

function setName(scope: Scope, name: string, value: Value): void {
  let holder: Scope = scope;
  while (!holder.names.has(name) && holder.parent !== null) holder = holder.parent;
  holder.names.set(name, value);
}

function choose(runner: Runner, e: Extract<Expression, { readonly kind: 'choice' }>, frame: ScriptFrame): Value {
  const first = evaluate(runner, e.first, frame);
  const answer = e.arms.length === 2 ? runner.ask(e.first, frame.module) : null;
  if (typeof answer === 'boolean') return evaluate(runner, e.arms[answer ? 0 : 1] as Expression, frame);
  const arms = e.arms.map((arm) => evaluate(runner, arm, frame));
  // `name ?? 'outbox'`: what is known decides.
  return e.yieldsFirst
    ? first.kind === 'chain' || first.kind === 'unknown'
      ? unknown(sourceOf(frame.module, e))
      : first.kind === 'plain' && first.value === null
        ? (arms[0] ?? first)
        : first
    : unknown(sourceOf(frame.module, e));
}

function nameValue(runner: Runner, name: string, { module, scope }: ScriptFrame): Value {
  for (let around: Scope | null = scope; around !== null; around = around.parent) {
    const known = around.names.get(name);
    if (known !== undefined) return known;
  }
  const declared = module.facts.declarations[name];
  if (declared?.kind === 'function')
    return { kind: 'closure', fact: module.facts.functions[declared.id] as Closure['fact'], module, scope };
  const members = module.facts.enums.find((each) => each.name === name)?.members;
  if (members !== undefined)
    return fieldsOf(
      members.flatMap((member): [string, Value][] =>
        member.value === null ? [] : [[member.name, { kind: 'text', text: member.value, line: 1 }]],
      ),
    );
  const imported = module.facts.imports.find(({ local }) => local === name);
  const from = imported === undefined ? null : runner.load(module.facts.file, imported.module);
  if (imported === undefined || from === null) return words[name] ?? chainOf(name);
  return imported.name === '*' ? wholeOf(runner, from) : exported(runner, from, imported.name);
}

/** What `require` and `import *` give. */
function wholeOf(runner: Runner, from: Module): Value {
  const own = from.scope.names.get(WHOLE);
  const named = from.facts.exports.find(({ name }) => name === '*default');
  const whole =
    own ?? (named === undefined ? undefined : nameValue(runner, named.local, { module: from, scope: from.scope }));
  if (whole !== undefined && whole.kind !== 'fields' && whole.kind !== 'chain') return whole;
  return fieldsOf([
    ...(whole?.kind === 'fields' ? whole.fields : []),
    ...from.facts.exports
      .filter(({ name }) => !name.startsWith('*'))
      .map(({ name }): [string, Value] => [name, exported(runner, from, name)]),
  ]);
}

/** How many files may hand a name on. */
const HANDS = 5;

function exported(runner: Runner, from: Module, name: string, hands = 0): Value {
  const found = from.facts.exports.find((each) => each.name === name);
  if (found === undefined || found.module !== null) {
    for (const { module, local } of hands > HANDS
      ? []
      : from.facts.exports.filter((each) => each === found || (each.name === '*' && found === undefined))) {
      const next = module === null ? null : runner.load(from.facts.file, module);
      const value = next === null ? null : exported(runner, next, local === '*' ? name : local, hands + 1);
      if (value !== null && value.kind !== 'chain') return value;
    }
  }
  // A name that a file only imports is none of its exports, and may lead back to the index that has asked for it.
  const isOnlyImported = found?.module !== null && from.facts.imports.some(({ local }) => local === name);
  const value = isOnlyImported
    ? chainOf(name)
    : nameValue(runner, found?.local ?? name, { module: from, scope: from.scope });
  if (value.kind !== 'chain') return value;
  const whole = from.scope.names.get(WHOLE);
  return whole?.kind === 'fields' ? (whole.fields.get(name) ?? value) : value;
}

/** What a class keeps: `this.table`, `self::TABLE`, `CreateOutbox.table`. */
function ownField(runner: Runner, object: Value, name: string, { module }: ScriptFrame): Value | null {
  if (object.kind !== 'chain' || object.links.length > 0) return null;
  for (const own of classesOf(runner, object.root, module)) {
    const value = own.fact.fields.find((each) => each.name === name)?.value;
    if (value != null) return evaluate(runner, value, { module: own.module, scope: own.module.scope });
  }
  return null;
}

function memberValue(object: Value, name: string, at: Pick<Link, 'line' | 'text'>): Value {
  if (object.kind === 'fields') return object.fields.get(name) ?? unknown(name);
  if (object.kind === 'chain') return { ...object, links: [...object.links, { name, args: null, ...at }] };
  return unknown(name);
}

/** A value that a call gives, and how many links of it are new. */
type Called = { readonly value: Value; readonly from: number };

function callValue(runner: Runner, e: CallFact, frame: ScriptFrame): Called {
  const { module } = frame;
  const { callee } = e;
  const value = (part: Expression): Value => evaluate(runner, part, frame);
  const link = (name: string, args: readonly Value[]): Link => ({
    name,
    args,
    line: e.line,
    text: sourceOf(module, e),
  });
  if (callee.kind !== 'member') {
    const target = value(callee);
    const args = e.args.flatMap((arg) => spread(arg, value));
    if (module.facts.file === runner.shared.main) runner.shared.line = e.line;
    if (target.kind === 'closure') return { value: call(runner, target, args), from: -1 };
    const known =
      target.kind !== 'chain' || target.links.length > 0
        ? null
        : (required(runner, target.root, args, module) ??
          filledIn(target.root, args) ??
          ofFiles(runner, { name: target.root, args, file: module.facts.file, line: e.line }));
    if (known !== null) return { value: known, from: -1 };
    const root = target.kind === 'chain' ? target : chainOf('');
    return {
      value: {
        ...root,
        links: [
          ...root.links,
          link(callee.kind === 'name' ? callee.name : (root.links.at(-1)?.name ?? root.root), args),
        ],
      },
      from: root.links.length,
    };
  }
  // A call inside of a chain is performed with the whole of it.
  const object =
    callee.object.kind === 'call'
      ? callValue(runner, callee.object, frame)
      : { value: value(callee.object), from: null };
  const args = e.args.flatMap((arg) => spread(arg, value));
  if (module.facts.file === runner.shared.main) runner.shared.line = e.line;
  if (callee.name === 'push' && callee.object.kind === 'name' && object.value.kind === 'list') {
    setName(frame.scope, callee.object.name, { kind: 'list', items: [...object.value.items, ...args] });
    return { value: unknown(), from: -1 };
  }
  const method = ownMethod(runner, object.value, callee.name, frame);
  const known =
    method === null
      ? (ofLanguage(runner, object.value, callee.name, args) ??
        (isLibrary(object.value)
          ? (filledIn(callee.name, args) ??
            ofFiles(runner, { name: callee.name, args, file: module.facts.file, line: e.line }))
          : null))
      : call(runner, method, args);
  if (known !== null) return { value: known, from: -1 };
  const chain: Chain = object.value.kind === 'chain' ? object.value : { kind: 'chain', root: '', links: [] };
  return {
    value: { ...chain, links: [...chain.links, link(callee.name, args)] },
    from: object.from !== null && object.from >= 0 ? object.from : chain.links.length,
  };
}

/** `fs.promises`, `path.posix`, `require('fs')`. */
function isLibrary(value: Value): boolean {
  return value.kind === 'chain' && /^(?:fs\w*|path\w*|util|url|require|process|promises|format)$/i.test(value.root);
}

/** `require('../helpers')` where it is used. */
function required(runner: Runner, name: string, [file]: readonly Value[], { facts }: Module): Value | null {
  const from = name === 'require' && file?.kind === 'text' ? runner.load(facts.file, file.text) : null;
  return from === null ? null : wholeOf(runner, from);
}

/** `format('DROP INDEX %I', 'relay')`, `sprintf('DROP INDEX %s', 'relay')`. */
function filledIn(name: string, [text, ...values]: readonly Value[]): Value | null {
  if (!/^(?:format|sprintf)$/.test(name) || text?.kind !== 'text') return null;
  const rest = [...values];
  return {
    ...text,
    text: text.text.replace(/%(?:\d+\$)?([sIL])/g, (_, kind: string) => {
      const value = inText(rest.shift() ?? unknown(), 'value');
      return kind === 'I' && !value.includes('${') ? `"${value}"` : kind === 'L' ? `'${value}'` : value;
    }),
  };
}

/** `this.createIndexes(queryRunner)`, `IndexHelper.drop(queryRunner)`, where the class or one that it extends has such a method. */
function ownMethod(runner: Runner, object: Value, name: string, { module }: ScriptFrame): Closure | null {
  if (object.kind !== 'chain' || object.links.length > 0) return null;
  for (const own of classesOf(runner, object.root, module)) {
    const method = own.fact.methods.find((each) => each.name === name);
    const fact = method === undefined ? undefined : own.module.facts.functions[method.id];
    if (fact?.hasBody === true) return { kind: 'closure', fact, module: own.module, scope: own.module.scope };
  }
  return null;
}

function perform(runner: Runner, { value, from }: Called): Value {
  if (value.kind === 'chain' && from >= 0) runner.perform(value, from);
  return value;
}

/** The scope of a module: its constants. Functions are found by their facts. `isHeard`: what it calls at its top counts. */
export function moduleOf(runner: Runner, facts: Module['facts'], text: string, isHeard = false): Module {
  const known = runner.shared.modules.get(facts.file);
  if (known !== undefined) return known;
  const module: Module = { facts, text, scope: { names: new Map(), parent: null } };
  runner.shared.modules.set(facts.file, module);
  runSteps(isHeard ? runner : quiet(runner), facts.top, { module, scope: module.scope });
  return module;
}

/** The same runner, for code that changes nothing yet. */
function quiet(runner: Runner): Runner {
  return {
    depth: runner.depth,
    shared: runner.shared,
    doubt: runner.doubt,
    load: (from, specifier) => runner.load(from, specifier),
    ask: (test, module, got) => runner.ask(test, module, got),
    perform: () => undefined,
  };
}
