import { lineAt } from '../../core/place.js';
import type { Expression, FileFacts } from '../../ir/facts.js';
import { allSteps, visitSteps } from '../../ir/visit.js';
import { eachExpression, type Home } from './homes.js';
import type { DeclaredTable } from './shapes.js';
import { readSql } from './sql-statements.js';
import type { Statement, Use } from './statement.js';
import { tablesInSql } from './shapes.js';

/** Texts that names stand for, in the whole project. */
type Texts = ReadonlyMap<string, Expression>;

/** What names stand for in one file: what it says itself, or else what others hand it. */
interface Constants {
  readonly own: Texts;
  readonly shared: Texts;
}

/** The SQL of a project. */
export interface SqlOfProject {
  readonly statements: readonly Statement[];
  /** Tables that it creates. */
  readonly created: readonly DeclaredTable[];
}

/** The SQL in the files of a project. */
export function sqlIn(files: readonly FileFacts[]): SqlOfProject {
  const shared = sharedTexts(files);
  let mentions: ReadonlyMap<string, readonly Use[]> | null = null;
  const usesElsewhere = (name: string): readonly Use[] => (mentions ??= mentionsIn(files)).get(name) ?? [];
  const found = files.map((facts) => sqlOf(facts, { shared, usesElsewhere }));
  return {
    statements: found.flatMap(({ statements }) => statements),
    created: found.flatMap(({ created }) => created),
  };
}

interface Project {
  /** Texts that files hand to others. */
  readonly shared: Texts;
  readonly usesElsewhere: (name: string) => readonly Use[];
}

function sqlOf(facts: FileFacts, { shared, usesElsewhere: elsewhere }: Project): SqlOfProject {
  const found: Statement[] = [];
  const created: DeclaredTable[] = [];
  const constants: Constants = { own: constantsOf(facts), shared };
  const pieces = new Set<Expression>();
  eachExpression(facts, (home, e) => {
    if (pieces.has(e) || (e.kind !== 'string' && e.kind !== 'template')) return;
    // Literal pieces of a template are no statements of their own.
    if (e.kind === 'template') e.parts.forEach((part) => pieces.add(part));
    const text = render(e, constants);
    const line = lineAt(facts.lineStarts, e.start);
    if (/\bcreate\b/i.test(text))
      created.push(
        ...tablesInSql(text, { file: facts.file, line }).map((table) => ({
          ...table,
          name: named(table.name, facts.file),
        })),
      );
    const statements = readSql(text);
    if (statements.length === 0) return;
    for (const { table, ...statement } of statements) {
      for (const at of usesOf(home, e, { constants, elsewhere }))
        found.push({ ...statement, at, table: named(table, facts.file), file: facts.file, line });
    }
  });
  return { statements: found, created };
}

/** Texts and names that the top of a file, the objects there, or the fields of its classes give. */
function constantsOf({ top, classes }: FileFacts): Map<string, Expression> {
  const found = new Map<string, Expression>();
  const note = (name: string, value: Expression): void => {
    const plain = value.kind === 'cast' ? value.of : value;
    found.set(name, plain);
    if (
      plain.kind === 'call' &&
      plain.callee.kind === 'member' &&
      plain.callee.name === 'freeze' &&
      plain.args[0] !== undefined
    )
      note(name, plain.args[0]);
    if (plain.kind === 'object')
      for (const property of plain.properties)
        if (property.name !== null && !found.has(property.name) && isText(property.value))
          found.set(property.name, property.value);
  };
  for (const step of allSteps(top)) {
    if (step.kind === 'declare' && step.binding.kind === 'name' && step.value !== null)
      note(step.binding.name, step.value);
    // `module.exports = { … }`, `exports.findPending = '…'`
    if (step.kind === 'expression' && step.expression.kind === 'assign' && step.expression.target.kind === 'member')
      note(step.expression.target.name, step.expression.value);
  }
  for (const { fields } of classes) for (const { name, value } of fields) if (value !== null) found.set(name, value);
  return found;
}

const isText = (e: Expression): boolean =>
  e.kind === 'string' || e.kind === 'template' || (e.kind === 'cast' && isText(e.of));

/** Names of tables that files give to others; one that is given twice with another text says nothing. */
function sharedTexts(files: readonly FileFacts[]): Texts {
  const found = new Map<string, Expression | null>();
  for (const facts of files) {
    for (const [name, value] of constantsOf(facts)) {
      if (value.kind !== 'string' || !/^[\w.]+$/.test(value.value) || !/[A-Z]|_/.test(name)) continue;
      const before = found.get(name);
      found.set(
        name,
        before === undefined || (before?.kind === 'string' && before.value === value.value) ? value : null,
      );
    }
  }
  return new Map(
    [...found].flatMap(([name, value]): [string, Expression][] => (value === null ? [] : [[name, value]])),
  );
}

/** Where a text is used: in the function around it, or where the variable or constant that keeps it is named. */
function usesOf(
  { facts, fact }: Home,
  e: Expression,
  { constants, elsewhere }: { readonly constants: Constants; readonly elsewhere: (name: string) => readonly Use[] },
): readonly Use[] {
  const own: Use = { file: facts.file, functionId: fact?.id ?? null, start: e.start };
  const isKept = (value: Expression | null): boolean =>
    value === e ||
    (value?.kind === 'cast' && value.of === e) ||
    (value?.kind === 'call' && value.tagged && value.args[0] === e);
  const name =
    fact === null
      ? [...constants.own].find(([, value]) => isKept(value))?.[0]
      : allSteps(fact.body).flatMap((step) =>
          step.kind === 'declare' && step.binding.kind === 'name' && isKept(step.value) ? [step.binding.name] : [],
        )[0];
  if (name === undefined) return [own];
  const within =
    fact === null
      ? facts.functions
      : facts.functions.filter(({ start, end }) => start >= fact.start && end <= fact.end);
  const uses = within.flatMap((each) =>
    mentionsOf(each, name)
      .slice(0, 1)
      .map((start): Use => ({ file: facts.file, functionId: each.id, start })),
  );
  if (uses.length > 0) return uses;
  const others = fact === null ? elsewhere(name) : [];
  return others.length > 0 ? others : [own];
}

function mentionsOf({ body }: { readonly body: FileFacts['top'] }, name: string): number[] {
  const found: number[] = [];
  visitSteps(body, (e) => {
    if ((e.kind === 'name' || e.kind === 'member') && e.name === name) found.push(e.start);
  });
  return found.sort((a, b) => a - b);
}

/** The functions that name a text, by its name, where that is one for other files: `const { FIND_PENDING } = require('./queries')`, `queries.findPending`. */
function mentionsIn(files: readonly FileFacts[]): ReadonlyMap<string, readonly Use[]> {
  const found = new Map<string, Use[]>();
  for (const { file, functions } of files) {
    for (const { id, body } of functions) {
      const first = new Map<string, number>();
      visitSteps(body, (e) => {
        if ((e.kind === 'name' || e.kind === 'member') && /[A-Z]|_/.test(e.name))
          first.set(e.name, Math.min(e.start, first.get(e.name) ?? e.start));
      });
      for (const [name, start] of first) {
        const uses = found.get(name) ?? [];
        uses.push({ file, functionId: id, start });
        found.set(name, uses);
      }
    }
  }
  return found;
}

/** SQL with the parts that are known; others are `$name`. */
function render(e: Expression, constants: Constants, depth = 0): string {
  if (e.kind === 'string') return e.value;
  if (e.kind === 'number') return String(e.value);
  if (e.kind === 'template') return e.parts.map((part) => render(part, constants, depth)).join('');
  if (e.kind === 'cast') return render(e.of, constants, depth);
  if (e.kind === 'call' && e.args.length > 0) return render(e.args.at(-1) as Expression, constants, depth);
  if (e.kind !== 'name' && e.kind !== 'member') return '$unknown';
  const known = constants.own.get(e.name) ?? constants.shared.get(e.name);
  return known !== undefined &&
    depth < 4 &&
    (known.kind === 'string' || known.kind === 'template' || known.kind === 'number')
    ? render(known, constants, depth + 1)
    : `$${e.name}`;
}

/** A table whose name is not in the code is another one in each file. */
function named(table: string, file: string): string {
  return table.startsWith('$') ? `${table} of ${file}` : table;
}
