import { toNote } from '../../../src/core/note.js';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { analyse } from '../../../src/analysis/analyse.js';
import { isForOutbox, type Finding } from '../../../src/core/finding.js';
import type { Protection } from '../../../src/core/outcome.js';
import { questionId } from '../../../src/rewrite/engine/verdict.js';
import { parsePhp } from '../../../src/frontends/php/parse.js';
import { findingsOfHandler, planRewrite } from '../../../src/rewrite/planner.js';
import { renderSymfonyRelay } from '../../../src/outbox-code/symfony/place.js';
import { symfonyRuntimeChanges } from '../../../src/outbox-code/symfony/whitelist.js';
import { defaultConfig } from '../../../src/workspace/config.js';
import { resolveServices } from '../../../src/workspace/services.js';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';
import { repository } from '../../drivers/runtime.js';
import { readStated, type Stated } from '../renaming/judge.js';
import { all, type Program } from './grammar.js';
import { folderOf, render, type Files } from './render.js';
import { contextFor, type RewriteInput } from '../../../src/rewrite/engine/context.js';
import type { RewriteStage } from '../../../src/rewrite/engine/codemod.js';
import { toChanges } from '../../../src/rewrite/engine/verification.js';
import { planPhpSetup } from '../../../src/cli/explain/php-setup.js';

/** What became of one program. */
export interface Rewrite {
  readonly codemods: string[];
  /** The kinds of the questions that were answered. */
  readonly questions: string[];
  /** What the tool has stated for each handler. */
  readonly protections: Protection[];
  readonly form: Form;
  refusal: string | null;
  /** What the last plan has stated. */
  stated?: Stated;
}

/**
 * `default` is a default scope that leaves a gap as it is, and `closed` answers `close`. `explicit` is a default scope
 * where that form does not fit. With `chosen`, the tool decides.
 */
export type Form = 'default' | 'closed' | 'explicit' | 'chosen';

export function toRewrite(form: Form): Rewrite {
  return { codemods: [], questions: [], protections: [], form, refusal: null };
}

/** A project with many programs, at each stage. */
export interface Rewritten {
  readonly files: Readonly<Record<RewriteStage, Files>>;
  readonly rewrites: ReadonlyMap<Program, Rewrite>;
}

/** The files that all programs share. */
export function baseFiles(): Files {
  const cwd = path.join(repository, 'test/oracle/php/project');
  return Object.fromEntries(
    globSync('**', { cwd, dot: true }).map((file) => [file, readFileSync(path.join(cwd, file), 'utf8')]),
  );
}

function serviceOf(files: Files): ReturnType<typeof resolveServices>[number] {
  const [service] = resolveServices(memoryWorkspace(files), defaultConfig);
  if (service === undefined) throw new Error('The generated project has no service.');
  return service;
}

/** Adds what `migration outbox` and `relay` write. */
export function withOutbox(files: Files, database: 'postgresql' | 'mysql' | 'mariadb' = 'postgresql'): Files {
  const target = { workspace: memoryWorkspace(files), service: serviceOf(files), tables: defaultConfig.tables };
  const { changes } = planPhpSetup(target.workspace, defaultConfig, { ...target.service, database }, 'outbox');
  return {
    ...files,
    ...Object.fromEntries(changes.map(({ file, after }) => [file, after ?? ''])),
    ...Object.fromEntries(renderSymfonyRelay(target).map(({ file, content }) => [file, content])),
  };
}

export function withPrograms(base: Files, programs: readonly Program[], scope?: Parameters<typeof render>[1]): Files {
  return { ...base, ...Object.fromEntries(programs.flatMap((program) => Object.entries(render(program, scope)))) };
}

/** Puts each whole handler in a scope, without the tool. This tests the runtime on programs that the tool refuses. */
export function byHand(base: Files, programs: readonly Program[]): Rewritten {
  const { newFiles } = symfonyRuntimeChanges(memoryWorkspace(base), serviceOf(base), {
    messages: ['App\\Message\\Event'],
    ports: [],
  });
  const routed = { ...base, ...Object.fromEntries(newFiles.map(({ file, content }) => [file, content])) };
  const rewriteOf = (program: Program): Rewrite => ({
    ...toRewrite('closed'),
    codemods: ['by-hand'],
    questions: ['throw', 'send', 'by-hand'],
    refusal: changesPostponedMessage(program) ? 'changes-message' : mayMissFlush(program) ? 'misses-flush' : null,
  });
  return {
    files: {
      'dual-publish': withPrograms(routed, programs, 'dualPublish'),
      'outbox-only': withPrograms(routed, programs, 'storeOnly'),
    },
    rewrites: new Map(programs.map((program) => [program, rewriteOf(program)])),
  };
}

/** No scope in the handler helps if the flush comes after it, or if its failure is caught. */
function mayMissFlush({ body, callers }: Program): boolean {
  const statements = all(body);
  const isCaught = statements.some((each) => each.kind === 'try' && each.ending === 'swallow');
  return (
    statements.some((each) => each.kind === 'write' && each.path === 'pending') &&
    (isCaught || callers.includes('flushing'))
  );
}

/** A scope stores a message at its dispatch, where Messenger would have sent it later, with the change. */
function changesPostponedMessage({ body }: Program): boolean {
  return all(body).some(
    (each) => each.kind === 'publish' && each.stamp === 'after-current-bus' && each.style === 'changed-after',
  );
}

/** Plans with the tool. Each analysis serves all programs, and shows whether the previous rewrite has taken effect. */
export function byTool(base: Files, programs: readonly Program[], form: Form): Rewritten {
  const rewrites = new Map(programs.map((program) => [program, toRewrite(form)]));
  const dual = rewriteAll(withPrograms(base, programs), 'dual-publish', rewrites);
  for (const rewrite of rewrites.values()) if (rewrite.codemods.length === 0) rewrite.refusal ??= 'no-finding';
  return { files: { 'dual-publish': dual, 'outbox-only': rewriteAll(dual, 'outbox-only', rewrites) }, rewrites };
}

/** A program may have several handlers. Each round rewrites one of them. */
const MAX_ROUNDS = 4;

export function rewriteAll(start: Files, to: RewriteStage, rewrites: Rewritten['rewrites']): Files {
  const from = to === 'dual-publish' ? 'legacy' : 'dual-publish';
  const files = { ...start };
  for (let round = 0; ; round += 1) {
    const workspace = memoryWorkspace({ ...files });
    const input = { workspace, config: defaultConfig, analysis: analyse(workspace, defaultConfig) };
    const open = input.analysis.result.findings.filter((finding) => isForOutbox(finding) && finding.stage === from);
    let hasChanged = false;
    for (const [program, rewrite] of rewrites) {
      // An inner scope decides the stage, so the handler goes to outbox-only before its controller.
      const finding = (to === 'dual-publish' ? open : open.toReversed()).find(({ handler }) =>
        handler.file.startsWith(`${folderOf(program)}/`),
      );
      if (finding === undefined || rewrite.refusal !== null) continue;
      const choice = rewrite.form === 'closed' && program.seed % 2 === 1 ? -1 : 0;
      const gap = questionId('gap', finding.handler.file, finding.handler.name);
      const changes =
        round < MAX_ROUNDS
          ? plan(
              { input, finding, to, rewrite, choice, mayWait: program.mayWait },
              rewrite.form === 'closed' ? { [gap]: 'close' } : {},
            )
          : 'still-reported';
      if (typeof changes === 'string') rewrite.refusal = to === 'dual-publish' ? changes : `${changes} (${to})`;
      else Object.assign(files, changes);
      hasChanged ||= typeof changes !== 'string';
    }
    if (!hasChanged) return files;
  }
}

interface Step {
  readonly input: RewriteInput;
  readonly finding: Finding;
  readonly to: RewriteStage;
  readonly rewrite: Rewrite;
  /** The position of the choice that each question gets. */
  readonly choice: number;
  readonly mayWait?: boolean | undefined;
}

/** What a result may hold besides edits. */
interface Obstacles {
  readonly reason?: { readonly code: string };
  readonly reasons?: readonly { readonly code: string }[];
  readonly questions?: readonly { readonly id: string; readonly choices: readonly { readonly value: string }[] }[];
}

/** Returns the changed files, or the reason for a refusal. */
export function plan(step: Step, answers: Readonly<Record<string, string>>): Files | string {
  const { input, finding, to, rewrite } = step;
  const findings = findingsOfHandler(input.analysis, finding) ?? [finding];
  const context = contextFor(input, finding.handler.file, { answers, gate: [] });
  const explicit = rewrite.form === 'explicit' ? planRewrite(findings, to, { ...context, form: 'explicit' }) : null;
  const form = rewrite.form === 'chosen' ? null : 'captured';
  const { codemod, result } =
    explicit?.result.kind === 'edits' ? explicit : planRewrite(findings, to, { ...context, form });
  if (result.kind === 'edits') {
    const changes = toChanges(input.workspace, result.edits, result.newFiles).map(
      ({ file, after }) => [file, after ?? ''] as const,
    );
    if (changes.some(([file, text]) => file.endsWith('.php') && parsePhp(text).errors.length > 0))
      return 'does-not-parse';
    if (to === 'dual-publish') rewrite.codemods.push(codemod ?? '');
    if (to === 'dual-publish' && result.protection !== undefined) rewrite.protections.push(result.protection);
    rewrite.stated = readStated(input.analysis, result);
    rewrite.questions.push(
      ...Object.entries(answers).map(([id, value]) =>
        value === 'keep' || value === 'after-flush' ? value : id.replace(/:.*/, ''),
      ),
    );
    if (
      result.followUps
        .slice(1)
        .some((note) =>
          /still leaves that write without its event|leaves the (?:first|earlier) writes/.test(toNote(note).text),
        )
    )
      rewrite.questions.push('in-parts');
    return Object.fromEntries(changes);
  }
  const { reason, reasons = [], questions = [] } = result as Obstacles;
  const unanswered = questions.filter(({ id }) => !(id in answers));
  if (unanswered.length === 0 || reasons.length > 0) return (reasons[0] ?? reason)?.code ?? 'unanswered';
  const choose = ({ id, choices }: (typeof questions)[number]): string => {
    if (!id.startsWith('gap:')) return choices.at(step.choice)?.value ?? '';
    return step.mayWait === true && choices.some(({ value }) => value === 'after-flush') ? 'after-flush' : 'as-is';
  };
  return plan(step, { ...answers, ...Object.fromEntries(unanswered.map((each) => [each.id, choose(each)])) });
}
