import type { Problem } from '../../core/problem.js';
import type { HandlerProof } from '../../core/proof.js';
import { findSideEffects, judge, notProved, observe, type Surroundings } from '../../prove/judge.js';
import type { Pass, PassKind } from '../../prove/passes.js';
import type { StubbedScope } from '../../prove/preload.js';
import type { TraceRecord } from '../../prove/record.js';
import { getProofRule, type ProofRuleId } from '../../prove/rules.js';
import type { Subject } from './subjects.js';

export interface HandlerResult {
  readonly label: string;
  readonly proof: HandlerProof;
  /** What to do about a handler that is not proved. */
  readonly remedy?: string | undefined;
  /** Further differences and side effects. */
  readonly remarks: readonly string[];
  readonly problems: readonly Problem[];
}

export interface Evidence extends Surroundings {
  readonly passes: readonly Pass[];
  readonly subjectOf: (record: TraceRecord) => Subject;
  /** Whether a record comes from a build that is older than its handler's source. */
  readonly isStale: (record: TraceRecord) => boolean;
  readonly stubbedScopes: readonly StubbedScope[];
  /** A handler that the user has named has to be proved. */
  readonly isNamed: boolean;
}

/** What it means if the command fails in a pass. The first that applies counts. In a crash pass, tests are expected to fail. */
const failures: readonly { readonly kind: PassKind; readonly rule: ProofRuleId; readonly text: string }[] = [
  { kind: 'off', rule: 'command-unreliable', text: 'fails already with scopes off' },
  {
    kind: 'off-again',
    rule: 'command-unreliable',
    text: 'differs from itself: with scopes off it passed, then failed',
  },
  { kind: 'on', rule: 'behaviour-differs', text: 'passes with scopes off and fails with them on' },
];

const checkSetUp =
  "The cause may be the set-up, not the tests: the generated files, 'joinPool' and the migration are in use with scopes off too. Read the first error above. If the command also fails on the commit before 'outboxify migration', choose tests that pass.";

export function findFailure(
  passes: readonly Pass[],
): ((typeof failures)[number] & { readonly pass: Pass }) | undefined {
  return failures.flatMap((failure) =>
    passes
      .filter(({ kind, exitCode }) => kind === failure.kind && exitCode !== 0)
      .map((pass) => ({ ...failure, pass })),
  )[0];
}

export function concludeHandler(subject: Subject, evidence: Evidence): HandlerResult {
  const { passes, subjectOf, isNamed } = evidence;
  const callsIn = (wanted: PassKind): readonly TraceRecord[] =>
    passes.flatMap(({ kind, records }) =>
      kind === wanted ? records.filter((each) => subjectOf(each) === subject) : [],
    );
  const [off, on] = [callsIn('off'), callsIn('on')];
  const offAgain = passes.some(({ kind }) => kind === 'off-again') ? callsIn('off-again') : null;
  const failure = findFailure(passes);
  const surroundings = { ...evidence, protection: subject.protection, hasEvent: subject.hasEvent };
  let judgement = judge({ off, on, offAgain, crash: callsIn('crash') }, surroundings);
  const stub = evidence.stubbedScopes.find(({ name }) => name === subject.name.split('.').at(-1));
  if (off.length + on.length === 0 && stub !== undefined)
    judgement = notProved(
      `a test stubs '${stub.name}' itself${evidence.cite(stub.site)}`,
      'Add a test that lets it run.',
    );
  if (off.length === 0 && subject.isExplicit)
    judgement = notProved(
      "it stores its event with 'store' alone, which cannot be switched off",
      'Undo it, and rewrite it again.',
    );
  // A handler that the failing command never got to is not the cause.
  else if (
    failure !== undefined &&
    (failure.kind !== 'on' || (off.length > 0 && (judgement.verdict !== 'differs' || on.length === 0)))
  )
    judgement = notProved(`the command ${failure.text}`);
  if (judgement.verdict === 'proved' && on.some(evidence.isStale))
    judgement = notProved('the command ran a build that is older than the source', 'Delete it and build again.');
  const { verdict, rule, summary, details, remedy } = judgement;
  const { name, file, line, label } = subject;
  const effects = findSideEffects(on, surroundings);
  const main = rule === null ? [] : [toProblem(rule, [`${label}: ${summary}`, ...details].join('\n'), subject)];
  return {
    label,
    proof: { name, file, line, verdict, summary, observed: observe(on) },
    remedy,
    remarks: [...effects, ...details],
    problems: [
      ...main.map((problem): Problem => ({
        ...problem,
        fix: remedy ?? problem.fix,
        severity: isNamed ? 'error' : problem.severity,
      })),
      ...effects.map((effect) => toProblem('scope-side-effect', `${label}: ${effect}`, subject)),
    ],
  };
}

/** Returns what is wrong with the run as a whole. */
export function findCommandProblems(passes: readonly Pass[], results: readonly HandlerResult[]): readonly Problem[] {
  const failure = findFailure(passes);
  if (failure !== undefined) {
    const problem = toProblem(failure.rule, `The command ${failure.text} (${failure.pass.ending}).`);
    return [failure.kind === 'off' ? { ...problem, fix: checkSetUp } : problem];
  }
  if (
    results.some(
      ({ proof, problems }) => proof.verdict === 'proved' || (proof.observed.calls > 0 && problems.some(isError)),
    )
  )
    return [];
  const problem: Problem = { ...toProblem('not-proved', 'No handler is proved.'), severity: 'error' };
  if (passes.some(({ records }) => records.length > 0))
    return [{ ...problem, fix: 'Apply the fix that is given for a handler with calls.' }];
  const fix =
    'If a test does get as far as one: the command has to build and start the rewritten code, and pass OUTBOX_SCOPES and OUTBOX_TRACE on to it. A server that is running already does not get them.';
  return [{ ...problem, message: 'The command entered no scope of these handlers.', fix }];
}

export function isError({ severity }: Problem): boolean {
  return severity === 'error';
}

function toProblem(id: ProofRuleId, message: string, subject?: Subject): Problem {
  const { severity, solution } = getProofRule(id);
  const { label = 'command', file = '', line = 0 } = subject ?? {};
  return {
    rule: id,
    severity,
    subject: 'code',
    object: label,
    file,
    line,
    message,
    fix: solution.replaceAll('`', "'"),
  };
}
