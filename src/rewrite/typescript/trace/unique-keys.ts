/** What the migrations and models of a service say about the keys of its tables. */
import type { Analysis } from '../../../analysis/analysis.js';
import { oncePerObject } from '../../../core/memo.js';
import { isInFolder } from '../../../workspace/paths.js';
import { toTableKey } from '../../engine/shared-transaction.js';
import type { Code } from './code.js';
import type { RowChange } from './row-changes.js';
import { oncePerService } from './sources.js';
import { fileOf } from './trace.js';

/** `unique`: a unique column or index. `natural`: a primary key that the code chooses. `generated`: no two inserts can collide. */
export type KeyKind = 'unique' | 'natural' | 'generated' | 'unknown';

const IN_SQL =
  /\b(?:(?:create|alter)\s+table|create\s+unique\s+index\b[^;(]*?\bon)\s+(?:if\s+(?:not\s+)?exists\s+|only\s+)*([\w."`\\]+)/;
const IN_CALL =
  /\b(?:(?:create|alter|pg|mysql)?Table|define|(?:add|change|create)(?:Index|Column|(?:Unique)?Constraint))(?:<[^()]*>)?\(\s*(?:\{\s*name:\s*)?['"`]([\w.]+)/;
const IN_MODEL = /^model (\w+) \{|\b(\w+)\.init\(\s*\{|@(?:Entity|Table)\b|\bnew EntitySchema\b/;
const START = new RegExp([IN_SQL, IN_CALL, IN_MODEL].map(({ source }) => source).join('|'), 'gim');
const OTHER_NAME = /(?:@Entity\((?:\{\s*name:\s*)?|@@map\(|\.on\(|\b(?:table|model)Name:\s*)['"](\w+)|\bclass (\w+)/g;
const UNIQUE = /\b(?:is|add|create)?unique(?:Index|Constraint|s)?\b(?!:\s*false)/i;
const PRIMARY = /primary|@id\b/i;
const GENERATED = /serial\b|auto_?increment|increments\(|generated|identity|nextval|[uc]uid/i;

interface Definition {
  /** The table's name and that of its model, as `RowChange.table` has them. */
  readonly names: readonly string[];
  readonly text: string;
}

const findDefinitions = oncePerService(({ context: { workspace, service } }, _: null): readonly Definition[] =>
  workspace
    .files()
    // A Prisma schema is often in a package of its own.
    .filter(
      (file) => file.endsWith('.prisma') || (/\.(?:sql|[cm]?[jt]s)$/.test(file) && isInFolder(file, service.root)),
    )
    .filter((file) => !isInFolder(file, service.outbox))
    .flatMap((file) => splitDefinitions(workspace.read(file) ?? '')),
);

function splitDefinitions(source: string): readonly Definition[] {
  return [...source.matchAll(START)].map((start, at, starts) => {
    // The decorators of a class can precede its `@Entity`.
    const text = source.slice(at === 0 && start[0].startsWith('@') ? 0 : start.index, starts[at + 1]?.index);
    const names = [start, ...text.matchAll(OTHER_NAME)].flatMap(
      (match) => match.slice(1).join('').match(/\w+/g)?.at(-1) ?? [],
    );
    return { text, names: names.map(toName) };
  });
}

/** Returns the table's key kind. If the query names no table, as in `this.repository.insert(…)`, uses the analysis's write target. */
export function keyKindOf(code: Code, { step, table }: RowChange): KeyKind {
  const kind = keyKindOfTable(code, table);
  const target =
    kind === 'unknown' ? targetsOf(code.context.analysis).get(`${fileOf(step.node)}:${step.node.getStart()}`) : null;
  return typeof target === 'string' ? keyKindOfTable(code, toName(target)) : kind;
}

const targetsOf = oncePerObject(
  ({ result }: Analysis) =>
    new Map(
      result.findings.flatMap(({ writes }) => writes).map(({ span, target }) => [`${span.file}:${span.start}`, target]),
    ),
);

function toName(name: string): string {
  return toTableKey(name.replace(/(?<=.)(?:Model|Entity)$/, ''));
}

const definitionOf = oncePerService((code: Code, table: string): string => {
  const definitionsOf = (wanted: readonly string[]): readonly Definition[] =>
    findDefinitions(code, null).filter(({ names }) => names.some((name) => wanted.includes(name)));
  return definitionsOf(definitionsOf([table]).flatMap(({ names }) => names))
    .map((each) => each.text)
    .join('\n');
});

/** Whether a table may have a foreign key to another. Only the migration that creates it can show that it has none. */
export function mayReferTo(code: Code, child: string, parent: string): boolean {
  const text = definitionOf(code, child).toLowerCase().replaceAll('_', '');
  return !/create ?table/.test(text) || /references|foreign|toone/.test(text) || text.includes(parent);
}

const keyKindOfTable = oncePerService((code: Code, table: string): KeyKind => {
  const text = definitionOf(code, table);
  if (UNIQUE.test(text)) return 'unique';
  if (/primary\s+key\s*\([^)]*,|@@id\b|\.primary\(\[/i.test(text)) return 'natural';
  return GENERATED.test(text) ? 'generated' : PRIMARY.test(text) ? 'natural' : 'unknown';
});
