import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { scratchFolder } from '../../scripts/scratch-folder.mjs';
import { analyse } from '../../src/analysis/analyse.js';
import type { Finding, Subscriber } from '../../src/core/finding.js';
import { prepareInbox, prepareRewrite, type Prepared } from '../../src/rewrite/execute.js';
import { findingsOfHandler, planInbox, planRewrite } from '../../src/rewrite/planner.js';
import { planUndo } from '../../src/rewrite/typescript/undo/plan-undo.js';
import { findRecord, recordUndo } from '../../src/rewrite/engine/undo-records.js';
import { completeConfig, defaultConfig, readConfig } from '../../src/workspace/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { diskSink } from '../../src/workspace/sink.js';
import { contextFor, type RewriteInput } from '../../src/rewrite/engine/context.js';
import type { Planned } from '../../src/rewrite/engine/codemod.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { temporaryProject } from '../project.js';

export const root = fileURLToPath(new URL('../..', import.meta.url));
export const fixtures = path.join(root, 'fixtures/explicit-form');

/** What `case.json` says of a fixture. */
export interface CaseFile {
  /** Handler or subscriber that is rewritten. */
  readonly handler?: string;
  readonly subscriber?: string;
  /** Kind that the scan gives the handler. */
  readonly kind?: 'lost-event' | 'phantom-event';
  /** Stage to reach; `dual-publish` when missing. */
  readonly to?: 'dual-publish' | 'outbox-only';
  readonly event?: string;
  readonly force?: string;
  /** Reason id of a skip. */
  readonly reason?: string;
  /** What the message of a skip says, or what is left to do after a rewrite, in part. */
  readonly says?: string;
  /** The refusal of a skip comes from the compiler. */
  readonly types?: boolean;
  /** What a user gets who names no form: a codemod's id, `asks: …` or `refused: …`. */
  readonly byDefault?: string;
}

export interface Case extends CaseFile {
  readonly codemod: string;
  readonly name: string;
  readonly folder: string;
}

export function readCases(top = fixtures): readonly Case[] {
  return readdirSync(top)
    .filter((codemod) => !codemod.startsWith('_'))
    .flatMap((codemod) =>
      readdirSync(path.join(top, codemod)).map((name) => {
        const folder = path.join(top, codemod, name);
        return {
          codemod,
          name,
          folder,
          ...(JSON.parse(readFileSync(path.join(folder, 'case.json'), 'utf8')) as CaseFile),
        };
      }),
    );
}

/** How the files of a case are written: as they stand, with CRLF, with tabs. */
export const variants = {
  plain: (text: string): string => text,
  crlf: (text: string): string => text.replaceAll('\n', '\r\n'),
  tabs: (text: string): string => text.replace(/^(?: {2})+/gm, (spaces) => '\t'.repeat(spaces.length / 2)),
  'crlf and tabs': (text: string): string => variants.crlf(variants.tabs(text)),
} as const;

export type Variant = keyof typeof variants;

export type Tree = ReadonlyMap<string, string>;

export function readTree(folder: string, prefix = ''): Map<string, string> {
  const tree = new Map<string, string>();
  if (!existsSync(folder)) return tree;
  for (const name of readdirSync(folder)) {
    const file = path.join(folder, name);
    if (name === 'node_modules') continue;
    if (statSync(file).isDirectory())
      for (const [key, value] of readTree(file, `${prefix}${name}/`)) tree.set(key, value);
    else tree.set(`${prefix}${name}`, readFileSync(file, 'utf8'));
  }
  return tree;
}

const base: Tree = readTree(path.join(fixtures, '_base'));

/** A copy of a case's project in a folder of its own. Types can be had only where `withTypes` says so: they take seconds. */
export function createProject(
  fixture: Case,
  variant: Variant,
  withTypes: boolean,
): { readonly folder: string; readonly input: Tree; remove(): void } {
  const folder = mkdtempSync(path.join(scratchFolder(), 'outboxify-codemod-'));
  const input = new Map([...base, ...readTree(path.join(fixture.folder, 'input'))]);
  const written = new Map(
    [...input].map(([file, text]) => [file, file.endsWith('.ts') ? variants[variant](text) : text]),
  );
  for (const [file, text] of written) {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    writeFileSync(path.join(folder, file), text);
  }
  if (withTypes) symlinkSync(path.join(root, 'node_modules'), path.join(folder, 'node_modules'), 'junction');
  return { folder, input: written, remove: () => rmSync(folder, { recursive: true, force: true }) };
}

export function openProject(folder: string): RewriteInput {
  const draft = readConfig(folder, undefined);
  const workspace = openWorkspace(folder, draft);
  const config = completeConfig(draft, workspace);
  return { workspace, config, analysis: analyse(workspace, config) };
}

/** Opens a case without the disk, which is faster. Each folder of the case is laid over the ones before it. */
export function openInMemory(fixture: Case, ...folders: readonly ('input' | 'expected')[]): RewriteInput {
  const own = folders.flatMap((folder) => [...readTree(path.join(fixture.folder, folder))]);
  const files = Object.fromEntries([...base, ...own]);
  const workspace = memoryWorkspace(files);
  const config = completeConfig({ ...defaultConfig, ...JSON.parse(files['outboxify.json'] ?? '{}') }, workspace);
  return { workspace, config, analysis: analyse(workspace, config) };
}

export function findHandler(input: RewriteInput, fixture: Case): Finding | undefined {
  return input.analysis.result.findings.find(({ handler }) => handler.name === fixture.handler);
}

export function findSubscriber(input: RewriteInput, fixture: Case): Subscriber | undefined {
  return input.analysis.result.subscribers.find(({ name }) => name === fixture.subscriber);
}

/** A case tests its own codemod, without the fallback to the other form. */
function formOf({ codemod }: Case): 'captured' | 'explicit' {
  return codemod === 'dual-publish-scope' ? 'captured' : 'explicit';
}

export async function prepareCase(input: RewriteInput, fixture: Case): Promise<Prepared> {
  const wishes = {
    form: formOf(fixture),
    ...(fixture.event === undefined ? {} : { event: fixture.event }),
    ...(fixture.force === undefined ? {} : { force: fixture.force }),
  };
  if (fixture.subscriber !== undefined) {
    const subscriber = findSubscriber(input, fixture);
    if (subscriber === undefined)
      throw new Error(
        `no subscriber '${fixture.subscriber}'; there are: ${input.analysis.result.subscribers.map(({ name }) => name).join(', ')}`,
      );
    return prepareInbox(input, subscriber, wishes);
  }
  const finding = findHandler(input, fixture);
  const findings = finding === undefined ? null : findingsOfHandler(input.analysis, finding);
  if (findings === null)
    throw new Error(
      `no finding of '${fixture.handler ?? ''}'; there are: ${input.analysis.result.findings.map(({ handler }) => handler.name).join(', ')}`,
    );
  return prepareRewrite(input, findings, fixture.to ?? 'dual-publish', wishes);
}

/** The plan alone, without proof: null when nothing is left to plan. */
export function planCase(input: RewriteInput, fixture: Case): Planned | null {
  if (fixture.subscriber !== undefined) {
    const subscriber = findSubscriber(input, fixture);
    return subscriber === undefined ? null : planInbox(subscriber, contextFor(input, subscriber.file, {}));
  }
  const finding = findHandler(input, fixture);
  const findings = finding === undefined ? null : findingsOfHandler(input.analysis, finding);
  return finding === undefined || findings === null
    ? null
    : planRewrite(
        findings,
        fixture.to ?? 'dual-publish',
        contextFor(input, finding.handler.file, {
          form: formOf(fixture),
          ...(fixture.event === undefined ? {} : { event: fixture.event }),
          ...(fixture.force === undefined ? {} : { force: fixture.force }),
        }),
      );
}

/** Writes what was prepared, with its undo record. */
export function write(
  folder: string,
  input: RewriteInput,
  prepared: Prepared,
  subject = { name: 'case', file: 'case.ts' },
): void {
  diskSink(folder).apply([
    ...prepared.changes,
    recordUndo(
      input.workspace,
      { name: subject.name, file: subject.file, destination: null, stage: 'test', id: null },
      prepared.changes,
    ),
  ]);
}

export function undo(folder: string, name = 'case'): void {
  const draft = readConfig(folder, undefined);
  const workspace = openWorkspace(folder, draft);
  diskSink(folder).apply(
    planUndo(workspace, completeConfig(draft, workspace), findRecord(workspace, name, ['test'])).changes,
  );
}

/** Files that differ from `input` in the tree after a rewrite, without the undo record. */
export function changedFiles(input: Tree, after: Tree): Map<string, string> {
  return new Map([...after].filter(([file, text]) => !file.startsWith('.outboxify/') && input.get(file) !== text));
}

/** Whether the tests store their results in the fixtures, instead of comparing them. */
export function isUpdating(): boolean {
  if (process.env['UPDATE_FIXTURES'] !== '1') return false;
  if (process.env['CI'] === 'true') throw new Error('UPDATE_FIXTURES is refused in CI');
  return true;
}

/** Stores the result of a case as its `expected/`. */
export function updateExpected(fixture: Case, changed: Tree): void {
  const folder = path.join(fixture.folder, 'expected');
  rmSync(folder, { recursive: true, force: true });
  for (const [file, text] of changed) {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    writeFileSync(path.join(folder, file), text);
  }
}

/** Returns the cases that release 0.10.0 has rewritten with `store`. The input of each has that patch. */
export function readReleasedPatches(): readonly Case[] {
  const folder = temporaryProject({});
  execFileSync('tar', ['-xzf', path.join(fixtures, '_0.10.0-patches.tar.gz')], { cwd: folder });
  return readCases(folder);
}
