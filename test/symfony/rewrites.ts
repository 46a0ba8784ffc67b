import path from 'node:path';
import { analyseState } from '../../src/analysis/recent.js';
import type { Config } from '../../src/core/config.js';
import { prepareInbox, prepareRewrite, type Prepared } from '../../src/rewrite/execute.js';
import { findingsOfHandler } from '../../src/rewrite/planner.js';
import { recordUndo } from '../../src/rewrite/engine/undo-records.js';
import { prepareUndo, verifyUndo } from '../../src/rewrite/undo.js';
import { renderSymfonyFiles } from '../../src/scaffold/symfony/place.js';
import { completeConfig, readConfig } from '../../src/workspace/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { resolveServices } from '../../src/workspace/services.js';
import { diskSink, type Change } from '../../src/workspace/sink.js';
import type { Workspace } from '../../src/workspace/workspace.js';
import { analysingOnce } from '../analyse-once.js';
import { readTree, root } from '../codemods/harness.js';
import { temporaryProject } from '../project.js';
import type { RewriteWishes } from '../../src/rewrite/engine/context.js';

export const fixtures = path.join(root, 'fixtures/symfony-rewrites');

export type Target = 'dual-publish' | 'outbox-only' | 'inbox';

/** The shop's files. Of its services only those that are named, and always the two that consume its events. */
export function shopFiles(services: readonly string[] | 'all'): Record<string, string> {
  const isWanted = (file: string): boolean =>
    !file.startsWith('src/Service/') ||
    services === 'all' ||
    [...services, 'PlainConsumer', 'PublishingConsumer'].includes(path.basename(file, '.php'));
  return Object.fromEntries([...readTree(path.join(fixtures, 'app'))].filter(([file]) => isWanted(file)));
}

/** A Symfony project on disk with the generated code, and the commands that rewrite it. */
export class Shop {
  readonly folder: string;

  constructor(
    files: Readonly<Record<string, string>>,
    roles: readonly ('outbox' | 'inbox')[] = ['outbox', 'inbox'],
    layout: 'split' | 'flat' = 'split',
  ) {
    this.folder = temporaryProject(files);
    const { workspace, config } = this.open();
    const generated = resolveServices(workspace, config).flatMap((found) => {
      const { runtime: _, ...flat } = found;
      const service = layout === 'flat' ? flat : found;
      return roles.flatMap((role) => renderSymfonyFiles({ workspace, service, tables: config.tables }, role));
    });
    const contents = new Map(generated.map(({ file, content }) => [file, content]));
    this.write([...contents].map(([file, after]) => ({ file, before: null, after })));
  }

  files(): ReadonlyMap<string, string> {
    return readTree(this.folder);
  }

  read(service: string): string {
    return this.files().get(`src/Service/${service}.php`) ?? '';
  }

  /** Plans and verifies a rewrite, and writes it with its undo record. */
  rewrite(name: string, to: Target, wishes: RewriteWishes = {}): Promise<Prepared> {
    return analysingOnce(() => this.rewriteNow(name, to, wishes));
  }

  private async rewriteNow(name: string, to: Target, wishes: RewriteWishes): Promise<Prepared> {
    const { workspace, config } = this.open();
    const analysis = analyseState('current', workspace, config);
    const input = { workspace, config, analysis };
    const subscriber = analysis.result.subscribers.find((each) => each.name === name);
    const finding = analysis.result.findings.find(({ handler }) => handler.name === name);
    const findings = finding && findingsOfHandler(analysis, finding);
    const prepared =
      to === 'inbox'
        ? subscriber && (await prepareInbox(input, subscriber, wishes))
        : findings && (await prepareRewrite(input, findings, to, { gate: [], ...wishes }));
    const file = (to === 'inbox' ? subscriber : finding?.handler)?.file;
    if (prepared == null || file === undefined) throw new Error(`the scan has nothing called '${name}' for ${to}`);
    const subject = { name, file, destination: null, stage: to, id: null };
    if (prepared.changes.length > 0)
      this.write([...prepared.changes, recordUndo(workspace, subject, prepared.changes)]);
    return prepared;
  }

  undo(name: string, stage: Target): Promise<void> {
    return analysingOnce(() => {
      const { workspace, config } = this.open();
      const plan = prepareUndo(workspace, config, name, [stage]);
      const [reason] = verifyUndo(workspace, config, plan).reasons;
      if (reason !== undefined) throw new Error(reason.message);
      this.write(plan.changes);
    });
  }

  write(changes: readonly Change[]): void {
    diskSink(this.folder).apply(changes);
  }

  private open(): { readonly workspace: Workspace; readonly config: Config } {
    const draft = readConfig(this.folder, undefined);
    const { caches: _, ...workspace } = openWorkspace(this.folder, draft);
    return { workspace, config: completeConfig(draft, workspace) };
  }
}

const IN_EXPLICIT_FORM = ['ClassicConstructor.run', 'PositionalArguments.run', 'NoConstructor.run'];

/** Each fixture's handler, the stages that it goes through, and the other services that it needs. */
export const cases: readonly {
  readonly name: string;
  readonly stages: readonly Target[];
  readonly needs: readonly string[];
  readonly wishes?: RewriteWishes;
}[] = [
  ...[
    ['Direct.run'],
    ['ClassicConstructor.run'],
    ['PositionalArguments.run'],
    ['NoConstructor.run'],
    ['Base.run', 'OwnConstructor'],
    ['InheritedConstructor.place', 'Base'],
    ['NameClash.run', 'Outbox'],
    ['EarlyReturn.run'],
    ['EachRound.run'],
    ['CaughtSend.run'],
    ['TwoBranches.run'],
    ['BehindCommandBus.run', 'UnderMiddleware'],
    ['UnderMiddleware.__invoke', 'BehindCommandBus'],
    ['ThroughPort.run'],
    ['PaysOrders.run', 'WithTrait'],
    ['PersistListener.postPersist', 'Direct'],
  ].map(([name = '', ...needs]) => ({
    name,
    needs,
    stages: ['dual-publish', 'outbox-only'] as const,
    wishes: IN_EXPLICIT_FORM.includes(name) ? { form: 'explicit' as const } : {},
  })),
  { name: 'PlainConsumer.__invoke', needs: [], stages: ['inbox'] },
  { name: 'PublishingConsumer.__invoke', needs: [], stages: ['inbox', 'outbox-only'] },
];
