import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { breakRules } from './compare-default-scope.js';
import { faultsOf, findBrokenRule, type Rule, type Runs } from './compare.js';
import { withSurroundings, type Surrounding } from './explicit.js';
import { all, generate, simplifications, type Program } from './grammar.js';
import { createHost, type Case, type Fault, type Host, type Outcome } from './host.js';
import { withMailer } from './mails.js';
import { baseFiles, byHand, byTool, withOutbox, withPrograms, type Form, type Rewrite } from './project.js';
import { folderOf, render, type Files } from './render.js';
import type { RewriteStage } from '../../../src/rewrite/engine/codemod.js';

/** Programs that share one project, its analyses, and one PHP process per stage. */
export interface Batch {
  readonly php: string;
  /** Of PostgreSQL. */
  readonly serverUrl: string;
  readonly programs: readonly Program[];
  /** Who rewrites: the tool, or the renderer, which puts the whole handler in a scope. */
  readonly by: 'tool' | 'hand';
  /** What the tool is asked to write. */
  readonly form?: Form;
  /** Whether statements also time out, and the connection breaks at each. Only for default scopes. */
  readonly hasOutages?: boolean;
  readonly surroundings?: readonly Surrounding[];
  /** How many failing programs are shrunk. */
  readonly shrink?: number;
  /** Changes each file of the rewritten project, to show that the oracle notices. */
  readonly sabotage?: (text: string) => string;
}

export interface Failure {
  readonly rule: Rule;
  readonly runs: Runs;
  readonly rewrite: Rewrite;
  readonly before: Files;
  readonly after: Files;
}

export interface Report {
  /** One for each program, in order. */
  readonly rewrites: readonly Rewrite[];
  /** How many runs of rewritten handlers were compared. */
  readonly comparisons: number;
  /** The first of each program. */
  readonly failures: readonly Failure[];
}

export function programsFrom(first: number, count: number): Program[] {
  return Array.from({ length: count }, (_, at) => generate(first + at));
}

export async function runBatch(batch: Batch): Promise<Report> {
  await loadPhpParser();
  const host = await createHost(batch.php, batch.serverUrl);
  try {
    const report = await check(host, batch);
    const failures: Failure[] = [];
    for (const failure of report.failures)
      failures.push(failures.length < (batch.shrink ?? 0) ? await shrink(host, batch, failure) : failure);
    return { ...report, failures };
  } finally {
    await host.close();
  }
}

async function shrink(host: Host, batch: Batch, failure: Failure): Promise<Failure> {
  const { program } = failure.runs;
  const programs = simplifications(program).map((each, seed) => ({ ...each, seed }));
  const size = ({ runs }: Failure): number => JSON.stringify(runs.program.body).length;
  const { failures } = await check(host, { ...batch, programs });
  const [smaller] = failures.filter(({ rule }) => rule === failure.rule).sort((a, b) => size(a) - size(b));
  if (smaller === undefined) return failure;
  return shrink(host, batch, {
    ...smaller,
    runs: { ...smaller.runs, program: { ...smaller.runs.program, seed: program.seed } },
  });
}

const WEAKEST_FIRST = ['gap', 'last-write'] as const;

/** Rewrites the programs, and runs the old code. No sabotage changes either. */
async function prepare(host: Host, { programs, by, form = 'default', hasOutages = false, surroundings = [] }: Batch) {
  const base = withSurroundings(withMailer(baseFiles(), programs), surroundings);
  // The set-up adds the classes for hooks only to a project that has some.
  const hooks = programs.filter(({ hook }) => hook !== undefined);
  const { files, rewrites } = (by === 'tool' ? byTool : byHand)(withOutbox(withPrograms(base, hooks)), programs, form);
  const accepted = programs.filter((program) => rewrites.get(program)?.refusal === null);
  const runBefore = host.load(withPrograms(base, accepted));
  const baseline = await runOld(runBefore, accepted, hasOutages);
  const oldBreaks = await runWithBreaks(
    runBefore,
    hasOutages ? baseline.map((each) => ({ ...each, outcome: each.old })) : [],
  );
  return { files, rewrites, baseline, oldBreaks };
}

/** ORM 2 hides a failed commit behind its own failed rollback. The explicit form may throw either, in the same class. */
const FAILED_ROLLBACK = 'There is no active transaction';
const FAILED_COMMIT = 'SQLSTATE[P0001]: Raise exception: 7 ERROR:  the commit fails';

/** Several sabotages start from the same batch. */
const sabotaged = new Map<string, ReturnType<typeof prepare>>();

async function check(host: Host, batch: Batch): Promise<Report> {
  const { hasOutages = false, sabotage = (text) => text } = batch;
  const { files, rewrites, baseline, oldBreaks } = await (batch.sabotage === undefined
    ? prepare(host, batch)
    : sabotaged.getOrInsertComputed(JSON.stringify(batch), () => prepare(host, batch)));
  let comparisons = 2 * baseline.length;
  const failures = new Map<Program, Failure>();
  for (const stage of ['dual-publish', 'outbox-only'] satisfies RewriteStage[]) {
    const project = Object.entries(files[stage]).map(([file, text]) => [file, sabotage(text)] as const);
    const runAfter = host.load(Object.fromEntries(project));
    const outcomes = await runAfter(baseline);
    const report = (runs: Runs, rule: Rule | undefined): void => {
      const { program } = runs;
      if (rule === undefined || failures.has(program)) return;
      const before = render(program);
      const after = project.filter(([file, text]) => file.startsWith(`${folderOf(program)}/`) && text !== before[file]);
      failures.set(program, {
        rule,
        runs,
        rewrite: rewrites.get(program) as Rewrite,
        before,
        after: Object.fromEntries(after),
      });
    };
    const compared = baseline.map((expected, at) => {
      const { program } = expected;
      const rewrite = rewrites.get(program) as Rewrite;
      const find = (fault: string | null): number =>
        baseline.findIndex(
          (each) => each.program === program && each.caller === expected.caller && each.fault === fault,
        );
      const patched = ['Handler', 'Controller'].map((name) => files[stage][`${folderOf(program)}/${name}.php`]).join();
      // The explicit form's COMMIT is no longer that of the flush, so Doctrine wraps the database's error differently.
      const isOwnCommit =
        rewrite.codemods.includes('symfony-explicit') && expected.fault?.startsWith('commit') === true;
      const isHidden = expected.old.cause?.endsWith(FAILED_ROLLBACK) === true;
      const toCause = (outcome: Outcome): Outcome => {
        if (!isOwnCommit) return outcome;
        const error = isHidden ? (outcome.error?.replace(FAILED_ROLLBACK, FAILED_COMMIT) ?? null) : outcome.cause;
        return { ...outcome, error };
      };
      const runs: Runs = {
        ...expected,
        old: toCause(expected.old),
        stage,
        questions: rewrite.questions,
        rewritten: toCause(outcomes[at] as Outcome),
        undisturbedRewritten: outcomes[find(null)] as Outcome,
        oldWithFailedSend: baseline[find(expected.fault?.replace(/^outbox/, 'send') ?? null)]?.old,
        isQuiet: rewrite.form !== 'closed',
        protection: WEAKEST_FIRST.find((each) => rewrite.protections.includes(each)) ?? 'all-writes',
        withdraws: patched.includes('withdraw: true'),
        unstored: (patched.match(/(?<=beforeFlush: \[)[^\]]+/g) ?? []).flatMap(
          (list) => list.match(/\w+(?=::)/g) ?? [],
        ),
      };
      report(runs, findBrokenRule(runs));
      return { ...runs, outcome: runs.rewritten };
    });
    // At outbox-only, a store that fails is an error by design.
    const breaks = await runWithBreaks(runAfter, hasOutages && stage === 'dual-publish' ? compared : []);
    comparisons += breaks.length;
    for (const { outcome, ...broken } of breaks) {
      const own = oldBreaks.filter(({ program, caller }) => program === broken.program && caller === broken.caller);
      const runs = { ...broken, rewritten: outcome };
      const oldWithBreaks = own.map((each) => each.outcome);
      const names = Object.keys(breakRules) as (keyof typeof breakRules)[];
      report(
        runs,
        names.find((name) => breakRules[name]({ ...runs, oldWithBreaks })),
      );
    }
  }
  return { rewrites: [...rewrites.values()], comparisons, failures: [...failures.values()] };
}

type Run = ReturnType<Host['load']>;

/** Repeats each undisturbed run once for each of its statements, before which the connection breaks. */
async function runWithBreaks<T extends Case & { readonly outcome: Outcome }>(
  run: Run,
  runs: readonly T[],
): Promise<T[]> {
  const cases = runs
    .filter(({ fault }) => fault === null)
    .flatMap((each) =>
      Array.from({ length: each.outcome.statements }, (_, at) => ({ ...each, fault: `break ${at + 1}` as const })),
    );
  const outcomes = cases.length === 0 ? [] : await run(cases);
  return cases.map((each, at) => ({ ...each, outcome: outcomes[at] as Outcome }));
}

function listTimeouts({ program, old }: Baseline): Fault[] {
  const reads = all(program.body).some(({ kind }) => kind === 'slow-read') ? ['read'] : [];
  return [...reads, ...old.items].map((label) => `timeout ${label}` as const);
}

type Baseline = Case & Pick<Runs, 'old' | 'undisturbed'>;

/** Runs the old handlers undisturbed, and then with a fault at each thing that they did. */
async function runOld(run: Run, programs: readonly Program[], hasTimeouts: boolean): Promise<Baseline[]> {
  const calm = programs.flatMap((program) => program.callers.map((caller): Case => ({ program, caller, fault: null })));
  const undisturbed = (await run(calm)).map((old, at) => ({ ...(calm[at] as Case), old, undisturbed: old }));
  const broken = undisturbed.find(
    ({ old }) =>
      old.error !== null &&
      !/^(?:DomainException|Doctrine\\)/.test(old.error) &&
      old.cause !== 'DomainException: rejected',
  );
  if (broken !== undefined)
    throw new Error(`The program of seed ${broken.program.seed} fails before any rewrite: ${broken.old.error}`);
  const faulty = undisturbed.flatMap((each) =>
    [...faultsOf(each.old), ...(hasTimeouts ? listTimeouts(each) : [])].map((fault) => ({ ...each, fault })),
  );
  const outcomes = await run(faulty);
  return [...undisturbed, ...faulty.map((each, at) => ({ ...each, old: outcomes[at] as Outcome }))];
}
