import type { Protection } from '../../src/core/outcome.js';
import { createDatabase, type Engine } from '../drivers/server.js';
import { compare, type Difference } from './compare.js';
import { compareContended, type ContendedDifference } from './compare-contended.js';
import { compareSubscribers, type SubscriberDifference } from './compare-subscribers.js';
import { generateContended } from './contention.js';
import { generate, generateSubscriber, simplifications, type Program } from './grammar.js';
import { createHost } from './host.js';
import { orms, type OrmName, type OrmSyntax } from './orms.js';
import { baseFiles, byHand, byTool, filesOf, type Rewrite } from './project.js';
import { prove } from './prove.js';
import type { RenamingDifference } from './renaming/judge.js';
import { checkRenaming } from './renaming/node.js';
import { folderOf, type Files } from './render.js';
import { shapesOf } from './shapes.js';
import { withTenants, type Tenancy } from './tenants.js';
import { hasTimeouts, withPoolTimeout, type PoolTimeout } from './timeouts.js';
import { toldNothing, toTold } from './told.js';
import { findTriggers } from './triggers.js';

export { generate, orms };

/** Programs that share one project, one analysis and one database. */
export interface Batch {
  readonly orm: OrmName;
  readonly engine: Engine;
  readonly serverUrl: string;
  /** The folder of `service('prisma')`, for that ORM. */
  readonly prisma?: string;
  readonly isJavaScript?: boolean;
  /** Whether set-up has joined the pool. */
  readonly isJoined?: boolean;
  readonly form?: 'explicit';
  /** Gives the pool hooks that set and reset a tenant, on PostgreSQL. */
  readonly tenancy?: Tenancy;
  readonly poolTimeout?: PoolTimeout;
  /** The runtime's `OUTBOX_NODE_HOOKS`. The default is that of this process. */
  readonly nodeHooks?: string;
  readonly programs: readonly Program[];
  /** Who rewrites: the tool, or the renderer, which puts the whole handler in a scope. */
  readonly by: 'tool' | 'hand';
  /** Whether the tool also plans each program with everything renamed. */
  readonly renames?: boolean;
  /** How many failing programs are shrunk. */
  readonly shrink?: number;
  /** Changes each rewritten file and the runtime's build, to show that the oracle notices. */
  readonly sabotage?: (text: string) => string;
  /** Allows no difference for a question that was answered, to show that the question is needed. */
  readonly ignoresAnswers?: boolean;
}

export interface Failure {
  readonly program: Program;
  /** A string if the rewritten code does not load. */
  readonly difference:
    | { readonly rule: 'prove'; readonly summary: string }
    | Difference
    | SubscriberDifference
    | ContendedDifference
    | RenamingDifference
    | string;
  readonly before: Files;
  readonly after: Files;
}

export interface Report {
  /** The codemod of each rewritten program. */
  readonly codemods: string[];
  /** The reason for each other program. */
  readonly refusals: string[];
  /** The shapes and answers of the rewritten programs, and the shapes of the others. */
  readonly covered: string[];
  readonly uncovered: string[];
  /** The verdict of `prove` on each sound handler with a joined pool. */
  readonly proofs: string[];
  readonly failures: Failure[];
}

export const ruleOf = ({ difference }: Failure): string =>
  typeof difference === 'string' ? 'does-not-load' : difference.rule;

/** Returns the stated protection of a rewrite with default scopes. */
function protectionOf({ changes, protection }: Exclude<Rewrite, { refusal: string }>): Protection | undefined {
  const isQuiet = Object.entries(changes).some(
    ([file, text]) => file.startsWith('src/case-') && /\b(?:[dD]ualPublish\(|outboxEvent[(<])/.test(text),
  );
  return isQuiet ? protection : undefined;
}

export function programsFrom(first: number, count: number): Program[] {
  return Array.from({ length: count }, (_, at) => generate(first + at));
}

export function subscribersFrom(first: number, count: number): Program[] {
  return Array.from({ length: count }, (_, at) => generateSubscriber(first + at));
}

export function contendedFrom(
  first: number,
  count: number,
  orm: OrmName,
  isJoined = false,
  tenancy?: Tenancy,
): Program[] {
  return Array.from({ length: count }, (_, at) =>
    generateContended(first + at, orms[orm].orm, isJoined, tenancy !== undefined),
  );
}

function toSyntax({ orm, tenancy, poolTimeout }: Batch): OrmSyntax {
  if (tenancy !== undefined) return withTenants(orms[orm], tenancy);
  return poolTimeout === undefined ? orms[orm] : withPoolTimeout(orms[orm], poolTimeout);
}

export async function runBatch(batch: Batch): Promise<Report> {
  const { engine, sabotage = (text) => text, isJavaScript = false, prisma = '', shrink = 0 } = batch;
  const programs = batch.programs.map((each) => ({ ...each, triggers: findTriggers(engine, each.triggers) }));
  const syntax = toSyntax(batch);
  const setting = { syntax, engine, isJavaScript, isJoined: batch.isJoined === true, form: batch.form };
  const intact = baseFiles(setting, programs[0]?.subscription !== undefined);
  // A joined pool is made once, with the runtime of the shared files.
  const base = setting.isJoined
    ? Object.fromEntries(Object.entries(intact).map(([file, text]) => [file, sabotage(text)]))
    : intact;
  const rewriter = batch.by === 'tool' ? byTool : byHand;
  const allowances = { hasSavepoints: engine !== 'mongodb', keepsSendErrors: batch.by === 'tool' };
  const database = await createDatabase(engine, batch.serverUrl);
  const { nodeHooks = process.env['OUTBOX_NODE_HOOKS'] } = batch;
  const host = await createHost(setting, base, { database, prisma, programs, nodeHooks, sabotage });

  const check = async (program: Program, rewrite: Rewrite): Promise<Failure | null> => {
    if ('refusal' in rewrite) return null;
    await host.prepare(program);
    const protection = protectionOf(rewrite);
    const told =
      protection !== undefined
        ? toldNothing
        : batch.ignoresAnswers === true
          ? toTold({})
          : toTold(rewrite.answers, rewrite.notes);
    const before = filesOf(program, setting);
    const changes = Object.entries(rewrite.changes).map(([file, text]) => [file, sabotage(text)] as const);
    const after = Object.fromEntries(changes.filter(([file]) => file.startsWith(`${folderOf(program)}/`)));
    const files = { ...base, ...before, ...Object.fromEntries(changes) };
    if (program.subscription !== undefined && program.contentions === undefined) {
      const old = await host.listen({ ...base, ...before }, program);
      const rewritten = await host.listen(files, program).catch(String);
      const isAtMostOnce = Object.values(after).some((text) => text.includes("record: 'before'"));
      const difference =
        typeof rewritten === 'string'
          ? rewritten
          : await compareSubscribers(program, { old, rewritten }, isAtMostOnce, told);
      return difference === null ? null : { program, difference, before, after };
    }
    if (program.contentions !== undefined) {
      const handlers = {
        old: await host.loadForMany({ ...base, ...before }, program, 1),
        rewritten: await host.loadForMany(files, program, 2),
        leftovers: host.leftovers,
      };
      const difference = await compareContended(database, handlers, told, program.subscription === undefined ? 1 : 2);
      return difference === null ? null : { program, difference, before, after };
    }
    const old = host.load({ ...base, ...before }, program);
    let rewritten;
    try {
      rewritten = host.load(files, program);
    } catch (error) {
      return { program, difference: String(error), before, after };
    }
    // This answer says that a caught failure may fail the handler, as it does without savepoints.
    const mayFail = told.answered('failure', 'roll-back');
    const hasSavepoints = allowances.hasSavepoints && !mayFail;
    // This note says that a send follows the commit of a caller, who cannot get its error any more.
    const logsSendErrors = rewrite.notes?.some((note) => note.includes('A send that fails is then logged')) === true;
    const keepsSendErrors = allowances.keepsSendErrors && !logsSendErrors;
    const difference = await compare(
      program,
      { old, rewritten },
      {
        hasSavepoints,
        keepsSendErrors,
        told,
        protection,
        claims: rewrite.claims,
        withdraws: Object.values(after).some((text) =>
          /\b(?:withdraw|recover): |\b[dD]ualPublish\(|\boutboxEvent\b/.test(text),
        ),
        hasTransactions: syntax.own !== undefined,
        hasTimeouts: hasTimeouts(syntax),
      },
    );
    if (difference !== null) return { program, difference, before, after };
    if (!setting.isJoined) return null;
    const { verdict, summary } = await prove(host.env, () => rewritten(null));
    report.proofs.push(verdict === 'not-proved' ? summary : verdict);
    const isAlarm = verdict === 'differs' || (verdict === 'loses' && protection !== 'gap');
    return isAlarm ? { program, difference: { rule: 'prove', summary }, before, after } : null;
  };
  const shrunk = async (failure: Failure): Promise<Failure> => {
    const candidates = simplifications(failure.program.body).map((body, seed) => ({ ...failure.program, seed, body }));
    const rewrite = rewriter(setting, intact, candidates);
    for (const candidate of candidates) {
      const smaller = await check(candidate, rewrite(candidate));
      if (smaller !== null && ruleOf(smaller) === ruleOf(failure)) return shrunk(smaller);
    }
    return failure;
  };

  const report: Report = { codemods: [], refusals: [], covered: [], uncovered: [], proofs: [], failures: [] };
  try {
    const rewriteOf = rewriter(setting, intact, programs);
    for (const program of programs) {
      const rewrite = rewriteOf(program);
      if ('refusal' in rewrite) report.refusals.push(rewrite.refusal);
      else report.codemods.push(rewrite.codemod);
      if ('refusal' in rewrite)
        report.uncovered.push(...shapesOf(program, setting.syntax).map((shape) => `${shape}/${rewrite.refusal}`));
      else
        report.covered.push(
          ...shapesOf(program, setting.syntax),
          ...program.triggers.map((name) => `${name}-trigger`),
          ...(program.contentions === undefined ? [] : ['concurrent']),
          ...[batch.poolTimeout ?? []].flat(),
          ...[protectionOf(rewrite) ?? []].flat(),
          ...(rewrite.notes?.some((note) => note.startsWith('Default:')) === true ? ['default'] : []),
          ...(toTold(rewrite.answers, rewrite.notes).keeps ? ['keep'] : []),
          ...new Set(Object.entries(rewrite.answers).map(([id, value]) => `${id.split(':')[0]}=${value}`)),
        );
      const failure = await check(program, rewrite);
      if (failure === null) continue;
      const smallest = report.failures.length < shrink ? await shrunk(failure) : failure;
      report.failures.push({ ...smallest, program: { ...smallest.program, seed: program.seed } });
      // The pool is still taken, so every later program would stall, too.
      if (ruleOf(failure) === 'stalled' && program.contentions !== undefined) break;
    }
    if (batch.renames === true) report.failures.push(...checkRenaming(setting, programs, rewriteOf));
  } finally {
    await host.close().catch(() => undefined);
    await database.drop();
  }
  return report;
}
