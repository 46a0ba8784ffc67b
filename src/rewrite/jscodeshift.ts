/**
 * Wraps a codemod as a jscodeshift transform, for the entry points in `codemods/`:
 *
 *     npx --no-install jscodeshift -t dist/codemods/<id>/index.js src/orders.service.ts
 *
 * jscodeshift only supplies the file and writes the result. The project is analysed, and each rewrite is planned and
 * verified, as by `outboxify rewrite`.
 */
import path from 'node:path';
import type { API, FileInfo, Options } from 'jscodeshift';
import { isLeftOut } from '../core/stake.js';
import { shellWord } from '../core/invocation.js';
import type { HandlerCodemod, SubscriberCodemod } from './engine/codemod.js';
import type { Prepared } from './execute.js';
import type { RewriteInput, RewriteWishes } from './engine/context.js';

/** A transform of jscodeshift. `undefined` leaves the file alone. */
export type Transform = (file: FileInfo, api: API, options: Options) => Promise<string | undefined>;

/** Gives the subscribers of some buses the inbox that `outboxify inbox` chooses: a claim, or a transaction. */
export interface BusInbox {
  readonly id: string;
  readonly buses: readonly string[];
}

/**
 * Returns a transform that rewrites each handler or subscriber of a file to which the codemod applies. The project is
 * the package around the file, or `--project <dir>`. A rewrite that would also change another of the user's files is
 * reported and skipped.
 */
export function standalone(codemod: HandlerCodemod | SubscriberCodemod | BusInbox): Transform {
  let previous: Promise<unknown> = Promise.resolve();
  // A worker of jscodeshift starts all of its files at once, but each has to see the generated code that the last one left.
  return (file, api, options) => {
    const result = previous.then(() => transform(codemod, file, api, options));
    previous = result.catch(() => undefined);
    return result;
  };
}

async function transform(
  codemod: Selection['codemod'],
  file: FileInfo,
  api: API,
  options: Options,
): ReturnType<Transform> {
  const { analyse } = await import('../analysis/analyse.js');
  const { completeConfig, readConfig } = await import('../workspace/config.js');
  const { openWorkspace } = await import('../workspace/disk.js');
  const { overlay } = await import('../workspace/workspace.js');
  const absolute = path.resolve(file.path);
  const root = typeof options['project'] === 'string' ? path.resolve(options['project']) : await projectRoot(absolute);
  const draft = readConfig(root, undefined);
  const disk = openWorkspace(root, draft);
  const relative = path.relative(disk.root, absolute).split(path.sep).join('/');
  if (file.source.includes('\uFFFD') && disk.read(relative)?.includes('\uFFFD') === false) {
    api.report("jscodeshift would damage this file, which is not UTF-8. Use 'outboxify rewrite' or 'outboxify inbox'.");
    return undefined;
  }
  const { planAdditions } = await import('./runtime-additions.js');
  const { diskSink } = await import('../workspace/sink.js');
  const added = new Map<string, string | null>();
  let text = file.source;
  const refused = new Set<string>();
  // One rewrite in each round, because the next has to be planned on a new analysis of the changed text.
  for (;;) {
    const workspace = overlay(disk, new Map([...added, [relative, text]]));
    const config = completeConfig(draft, workspace);
    const input = { workspace, config, analysis: analyse(workspace, config) };
    const next = await prepareNext(input, { codemod, file: relative, refused, options });
    if (next === null) return text === file.source ? undefined : text;
    const { changes, reasons, followUps } = next.prepared;
    const after = changes.find((change) => change.file === relative)?.after;
    const additions = planAdditions(
      input,
      relative,
      changes.filter((change) => change.file !== relative),
    );
    const [reason] = reasons;
    if (reason !== undefined) api.report(`${next.name}: ${reason.message} (${reason.code})`);
    else if ('foreign' in additions)
      api.report(`${next.name}: '${additions.foreign}' would change, too. Run 'outboxify ${next.command}'.`);
    else if (after != null) {
      if (!options['dry']) diskSink(disk.root).apply(additions.changes);
      for (const change of additions.changes) added.set(change.file, change.after);
      for (const note of followUps.filter(({ kind }) => kind === 'deploy')) api.report(`${next.name}: ${note.text}`);
      text = after;
      continue;
    }
    refused.add(next.name);
  }
}

/** Which rewrites a transform looks for. `refused` has the names of those that it has already given up on. */
interface Selection {
  readonly codemod: HandlerCodemod | SubscriberCodemod | BusInbox;
  readonly file: string;
  readonly refused: ReadonlySet<string>;
  readonly options: Options;
}

interface NextRewrite {
  readonly name: string;
  readonly command: string;
  readonly prepared: Prepared;
}

/** Prepares the next handler or subscriber of the file that this codemod applies to. Null if none is left. */
async function prepareNext(input: RewriteInput, selection: Selection): Promise<NextRewrite | null> {
  const { contextFor } = await import('./engine/context.js');
  const { prepareInbox, prepareRewrite } = await import('./execute.js');
  const { findingsOfHandler, planInbox, planRewrite } = await import('./planner.js');
  const isAmbient = selection.codemod.id === 'join-ambient';
  const codemod = isAmbient ? 'dual-publish-scope' : selection.codemod.id;
  const buses = 'buses' in selection.codemod ? selection.codemod.buses : null;
  const wishes: RewriteWishes = {
    form: codemod.endsWith('-scope') ? 'captured' : 'explicit',
    ...(buses === null ? { transaction: true } : {}),
    ...(typeof selection.options['force'] === 'string' ? { force: selection.options['force'] } : {}),
  };
  const context = contextFor(input, selection.file, wishes);
  for (const finding of input.analysis.result.findings) {
    const { name, file } = finding.handler;
    const findings = findingsOfHandler(input.analysis, finding);
    if (file !== selection.file || selection.refused.has(name) || findings === null) continue;
    if (findings.every(isLeftOut)) continue;
    const to = finding.stage === 'legacy' ? 'dual-publish' : 'outbox-only';
    if (isAmbient && finding.writes.every(({ transaction }) => transaction?.style !== 'ambient')) continue;
    if (planRewrite(findings, to, context).codemod !== codemod) continue;
    return {
      name,
      command: `rewrite ${shellWord(name)} --to ${to}`,
      prepared: await prepareRewrite(input, findings, to, wishes),
    };
  }
  for (const subscriber of input.analysis.result.subscribers) {
    const { name, file, inbox } = subscriber;
    if (file !== selection.file) continue;
    if (inbox) continue;
    if (selection.refused.has(name)) continue;
    const applies = buses?.includes(subscriber.bus) ?? planInbox(subscriber, context).codemod === codemod;
    if (!applies) continue;
    return { name, command: `inbox ${shellWord(name)}`, prepared: await prepareInbox(input, subscriber, wishes) };
  }
  return null;
}

/** The nearest folder with a package.json. */
async function projectRoot(file: string): Promise<string> {
  const { openWorkspace } = await import('../workspace/disk.js');
  for (let folder = path.dirname(file); folder !== path.dirname(folder); folder = path.dirname(folder)) {
    if (openWorkspace(folder, { exclude: [] }).read('package.json') !== null) return folder;
  }
  return path.dirname(file);
}
