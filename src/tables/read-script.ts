import type { Expression, FileFacts, FunctionFact } from '../ir/facts.js';
import type { Dialect } from '../sql/tables.js';
import type { Builder, Call } from './builders/builder.js';
import type { MigrationStep, PlacedChange } from './changes.js';
import { NotRead } from './sql/cursor.js';
import { readSql } from './sql/read.js';
import { lineage } from './script/classes.js';
import { moduleOf } from './script/evaluate.js';
import type { ProjectFiles } from './script/files.js';
import { call, newShared, type Module, type Runner, type Shared } from './script/run.js';
import { chainOf, rawTexts, textsIn, type Chain, type Closure, type Link, type Value } from './script/values.js';

export interface Script {
  readonly facts: FileFacts;
  readonly text: string;
}

export interface ScriptOptions {
  readonly dialect: Dialect;
  readonly builder: Builder;
  /** The file of the project that an import leads to; null: it is somebody else's. */
  readonly load: (from: string, specifier: string) => Script | null;
  readonly files: ProjectFiles;
  /** Whether calls outside any function count too. */
  readonly withTopLevel?: boolean;
}

const DDL = /\b(?:create|alter|drop|rename)\b/i;
/** Calls that make or change a table, of whatever tool. */
const CHANGES =
  /^(?:(?:create|alter|drop|rename|change|remove|add|replace)_?\w*(?:index|indices|key|column|constraint|table|unique|primary)\w*|alter|rename)$/i;
/** Calls that send SQL. */
const SENDS = /^(?:\$?(?:query|execute)\w*|raw|sql|exec|runSql|addSql|unprepared|statement|unsafe)$/i;
const SPEAKS = /^(?:log|info|debug|warn|error|trace|write|push|includes|test|match)$/;

/** What the way up of a migration changes, in the order in which it runs. */
export function readScript(script: Script, options: ScriptOptions): readonly MigrationStep[] {
  const reader = new ScriptReader(options, script.facts.file);
  const module = moduleOf(reader, script.facts, script.text, options.withTopLevel);
  reader.shared.self = module.facts.classes.flatMap((fact) => lineage(reader, { fact, module }));
  for (const { fact, module: from } of waysUp(reader, module))
    call(
      reader,
      { kind: 'closure', fact, module: from, scope: from.scope },
      fact.parameters.map((_, index) => chainOf(`argument ${index + 1}`)),
    );
  return reader.steps;
}

/** The functions that take the database forwards, also that of a class that the migration extends; where none is called so, those that do not take it back. */
function waysUp(
  { shared }: ScriptReader,
  module: Module,
): readonly { readonly fact: FunctionFact; readonly module: Module }[] {
  const own = module.facts.functions.filter(({ parent, hasBody }) => parent === null && hasBody);
  const up = own.filter(({ name }) => name === 'up' || name === 'change');
  if (up.length > 0) return up.map((fact) => ({ fact, module }));
  const inherited = shared.self
    .flatMap((each) =>
      each.fact.methods.flatMap(({ name, id }) =>
        name === 'up' ? [{ fact: each.module.facts.functions[id] as FunctionFact, module: each.module }] : [],
      ),
    )
    .slice(0, 1);
  return inherited.length > 0
    ? inherited
    : own
        .filter(({ name }) => !/^(?:down|rollback|revert|undo|constructor|isTransactional)$/i.test(name ?? ''))
        .map((fact) => ({ fact, module }));
}

const dialects: Readonly<Record<string, RegExp>> = {
  postgresql: /^(?:postgres\w*|pg|cockroach\w*)$/i,
  mysql: /^(?:mysql2?|mariadb)$/i,
  mariadb: /^(?:mysql2?|mariadb)$/i,
  sqlite: /^(?:better-)?sqlite3?$/i,
};
const GUARD =
  /\b(?:has|is|exists?|find|get|describe|show|some|includes|length|table|index|column|constraint|rows?)\w*|exists?\b/i;

class ScriptReader implements Runner {
  readonly steps: MigrationStep[] = [];
  depth = 0;
  readonly shared: Shared;
  doubt: Runner['doubt'] = 'none';

  constructor(
    private readonly options: ScriptOptions,
    main: string,
  ) {
    this.shared = newShared(options.files, main);
  }

  load(from: string, specifier: string): Module | null {
    const script = this.options.load(from, specifier);
    return script === null ? null : moduleOf(this, script.facts, script.text);
  }

  /** A question for the database in use is answered; one for what is there may go either way, and comes to the same; others are not guessed. */
  ask(test: Expression, { text }: Module, got = ''): ReturnType<Runner['ask']> {
    const source = text.slice(test.start, test.end);
    const [, operator, name] =
      /([!=]==?)\s*['"`]([\w-]+)['"`]/.exec(source) ?? /^()['"`]([\w-]+)['"`]$/.exec(source) ?? [];
    if (name !== undefined && Object.values(dialects).some((names) => names.test(name)))
      return dialects[this.options.dialect]?.test(name) === (operator !== '!=' && operator !== '!==');
    return GUARD.test(`${source} ${got}`) ? 'either' : 'unknown';
  }

  perform(chain: Chain, from: number): void {
    // What stands behind a call of the builder belongs to it: only callbacks may have more to do.
    let isKnown = false;
    const { here } = this.shared;
    chain.links.forEach((link, at) => {
      this.shared.here = here;
      if (at >= from) isKnown = this.performLink(chain, at, isKnown) || isKnown;
    });
  }

  /** Whether what the call does is known. */
  private performLink(chain: Chain, at: number, isBehind: boolean): boolean {
    const { name, args, line: own, text } = chain.links[at] as Link;
    if (args === null) return false;
    const isHere = this.shared.here === this.shared.main;
    const line = isHere ? own : this.shared.line;
    const translate = Object.hasOwn(this.options.builder, name) ? this.options.builder[name] : undefined;
    if (translate !== undefined && (args.length > 0 || name === 'dropPrimaryKey')) {
      const given: Call = {
        args,
        rest: chain.links.slice(at + 1),
        before: chain.links.slice(0, at),
        dialect: this.options.dialect,
        collect: (callback, values) => this.collect(callback, values),
      };
      const changes = readOr(
        () => translate(given),
        [text, ...args.flatMap(textsIn).map((each) => each.text)].join(' '),
      );
      this.add(line, isHere ? changes : changes.map((change) => ({ ...change, line })), text);
      return true;
    }
    const sql = SPEAKS.test(name)
      ? []
      : bound(args)
          .flatMap(rawTexts)
          .filter((each) => DDL.test(each.text));
    for (const each of sql)
      for (const step of readSql(each.text, each.line, this.options.dialect))
        this.add(
          (each.file ?? this.shared.main) !== this.shared.main ? line : each.isOneLine ? each.line : step.line,
          step.changes,
          each.text,
        );
    if (sql.length === 0 && !isBehind && SENDS.test(name)) this.addUnread(args, line, text);
    if (sql.length === 0 && !isBehind && CHANGES.test(name))
      this.add(
        line,
        [
          {
            kind: 'unknown',
            table: null,
            text: args
              .flatMap(textsIn)
              .map((each) => each.text)
              .join(' '),
            why: `what '${name}' does to it is not known`,
          },
        ],
        text,
      );
    for (const arg of args) if (arg.kind === 'closure') call(this, arg, []);
    return sql.length > 0;
  }

  /** SQL that is computed may be about what the call names; that of a file which can't be told, about any table. */
  private addUnread([sql]: readonly Value[], line: number, text: string): void {
    if (sql?.kind === 'unknown' && sql.isFile === true)
      return this.add(
        line,
        [{ kind: 'unknown', table: null, text: null, why: 'it runs the SQL of a file that is chosen at run time' }],
        text,
      );
    const said = sql === undefined ? '' : [text, ...textsIn(sql).map((each) => each.text)].join(' ');
    if (sql?.kind !== 'text' && DDL.test(said))
      this.add(line, [{ kind: 'unknown', table: null, text: said, why: 'its SQL is built at run time' }], text);
  }

  private collect(callback: Closure, values: readonly Value[]): readonly Chain[] {
    const found: Chain[] = [];
    const quiet: Runner = {
      depth: this.depth,
      shared: this.shared,
      doubt: this.doubt,
      load: (from, specifier) => this.load(from, specifier),
      ask: (test, module, got) => this.ask(test, module, got),
      perform: (chain, from) => found.push({ ...chain, links: chain.links.slice(from) }),
    };
    call(quiet, callback, values);
    return found;
  }

  private add(line: number, changes: readonly PlacedChange[], text: string): void {
    if (changes.length === 0) return;
    const sure =
      this.doubt === 'either'
        ? changes.map((change) => ('isLenient' in change ? { ...change, isLenient: true } : change))
        : changes;
    if (this.doubt !== 'unknown' && changes.some((change) => change.line !== undefined)) {
      for (const change of sure) this.steps.push({ line: change.line ?? line, changes: [change] });
      return;
    }
    this.steps.push({
      line,
      changes:
        this.doubt === 'unknown'
          ? changes.map(() => ({
              kind: 'unknown',
              table: null,
              text,
              why: 'whether it is changed is decided at run time',
            }))
          : sure,
    });
  }
}

/** `raw('DROP INDEX ??', ['relay'])`, `raw('DROP INDEX :index:', { index: 'relay' })`, `sql('DROP INDEX {index}', { index: 'relay' })`: names are filled in. */
function bound(args: readonly Value[]): readonly Value[] {
  const [text, names] = args;
  if (text?.kind === 'text' && names?.kind === 'fields') {
    return [
      {
        ...text,
        text: text.text.replace(/\{(\w+)\}|(?<!:):(\w+):(?!:)/g, (mark, one?: string, two?: string) => {
          const value = names.fields.get(one ?? two ?? '');
          return value === undefined ? mark : value.kind === 'text' ? `"${value.text}"` : '${}';
        }),
      },
      ...args.slice(1),
    ];
  }
  if (text?.kind !== 'text' || !text.text.includes('??') || names?.kind !== 'list') return args;
  const rest = [...names.items];
  return [
    {
      ...text,
      text: text.text.replace(/\?\??/g, (mark) => {
        const value = rest.shift();
        return value?.kind !== 'text' ? '${}' : mark === '??' ? `"${value.text}"` : `'${value.text}'`;
      }),
    },
  ];
}

/** What can't be told from the arguments is not known, of the tables that the call names. */
function readOr(read: () => readonly PlacedChange[], text: string): readonly PlacedChange[] {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof NotRead)) throw error;
    return [{ kind: 'unknown', table: null, text, why: 'the call has arguments that are computed' }];
  }
}
