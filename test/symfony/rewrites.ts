import path from 'node:path';
import { analyseState } from '../../src/analysis/recent.js';
import type { Config } from '../../src/core/config.js';
import { toSentence } from '../../src/core/note.js';
import { prepareInbox, prepareRewrite, type Prepared } from '../../src/rewrite/execute.js';
import { findingsOfHandler } from '../../src/rewrite/planner.js';
import { recordUndo } from '../../src/rewrite/engine/undo-records.js';
import { prepareUndo, verifyUndo } from '../../src/rewrite/undo.js';
import { renderSymfonyFiles } from '../../src/outbox-code/symfony/place.js';
import { completeConfig, defaultConfig, readConfig } from '../../src/workspace/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { resolveServices } from '../../src/workspace/services.js';
import { diskSink, type Change } from '../../src/workspace/sink.js';
import { memoryWorkspace, type Workspace } from '../../src/workspace/workspace.js';
import { analysingOnce } from '../analyse-once.js';
import { readTree, root } from '../codemods/harness.js';
import { temporaryProject } from '../project.js';
import type { RewriteWishes } from '../../src/rewrite/engine/context.js';
import { toFirstOptions } from '../../src/set-up/bundle/options.js';
import { planConfiguration } from '../../src/set-up/bundle/install.js';
import { usualWiring } from '../../src/outbox-code/symfony/wiring.js';

export const fixtures = path.join(root, 'fixtures/symfony-rewrites');

const app = readTree(path.join(fixtures, 'app'));

/** Leaves the form to the tool. */
export const anyForm = { form: undefined };

/** With an implementation that lacks `storeForRelay`, as with an earlier runtime, the explicit form passes envelopes on. */
export const ownOutbox = { 'src/Testing/OwnOutbox.php': '<?php // class OwnOutbox implements OutboxInterface' };

export type Target = 'dual-publish' | 'outbox-only' | 'inbox';

/** The shop's files. Of its services only those that are named, and always the two that consume its events. */
export function shopFiles(services: readonly string[] | 'all'): Record<string, string> {
  const isWanted = (file: string): boolean =>
    !file.startsWith('src/Service/') ||
    services === 'all' ||
    [...services, 'PlainConsumer', 'PublishingConsumer'].includes(path.basename(file, '.php'));
  return Object.fromEntries([...app].filter(([file]) => isWanted(file)));
}

/**
 * A Symfony project with the generated code, and the commands that rewrite it. Most tests are about verdicts, so the project stays in
 * memory until it is undone, or someone asks for its folder.
 */
export class Shop {
  private place: Map<string, string> | string;

  constructor(files: Readonly<Record<string, string>>, roles: readonly ('outbox' | 'inbox')[] = ['outbox', 'inbox']) {
    this.place = 'outboxify.json' in files ? temporaryProject(files) : new Map(Object.entries(files));
    const { workspace, config } = this.open();
    const generated = resolveServices(workspace, config).flatMap((service) => {
      const target = { workspace, service, tables: config.tables };
      const code = roles.flatMap((role) => renderSymfonyFiles(target, role));
      if (roles.length === 0) return code;
      const options = Object.assign(
        {},
        ...roles.map((role) => toFirstOptions(target, role, { stated: {}, hasTable: false })),
      );
      const configuration = planConfiguration(workspace, service, [usualWiring(workspace, service)], options);
      return [...code, ...configuration.map(({ file, after }) => ({ file, content: after ?? '' }))];
    });
    const contents = new Map(generated.map(({ file, content }) => [file, content]));
    this.write([...contents].map(([file, after]) => ({ file, before: null, after })));
  }

  get folder(): string {
    if (typeof this.place !== 'string') this.place = temporaryProject(Object.fromEntries(this.place));
    return this.place;
  }

  files(): ReadonlyMap<string, string> {
    return typeof this.place === 'string' ? readTree(this.place) : new Map(this.place);
  }

  read(service: string): string {
    return this.files().get(`src/Service/${service}.php`) ?? '';
  }

  /** Gives the project the stamp of a set-up before 0.13.0, which travels with its messages. */
  withSendableStamp(): this {
    const file = 'src/Outbox/EventIdStamp.php';
    const before = this.files().get(file) ?? '';
    this.write([{ file, before, after: before.replaceAll('NonSendableStampInterface', 'StampInterface') }]);
    return this;
  }

  /** Plans and verifies a rewrite, and writes it with its undo record. It is a scope, unless `wishes` has another form. */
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
        : findings && (await prepareRewrite(input, findings, to, { gate: [], form: 'captured', ...wishes }));
    const file = (to === 'inbox' ? subscriber : finding?.handler)?.file;
    if (prepared == null || file === undefined) throw new Error(`the scan has nothing called '${name}' for ${to}`);
    const subject = {
      name,
      file,
      destination: null,
      stage: to,
      id: null,
      form: wishes.form === 'explicit' ? wishes.form : undefined,
    };
    if (prepared.changes.length > 0)
      this.write([...prepared.changes, recordUndo(workspace, subject, prepared.changes)]);
    return { ...prepared, followUps: prepared.followUps.map(toSentence) };
  }

  undo(name: string, stage: Target): Promise<void> {
    return analysingOnce(() => {
      const { workspace, config } = this.open(this.folder);
      const plan = prepareUndo(workspace, config, name, [stage]);
      const [reason] = verifyUndo(workspace, config, plan).reasons;
      if (reason !== undefined) throw new Error(reason.message);
      this.write(plan.changes);
    });
  }

  write(changes: readonly Change[]): void {
    const { place } = this;
    if (typeof place === 'string') return void diskSink(place).apply(changes);
    for (const { file, before, after } of changes) {
      if ((place.get(file) ?? null) !== before) throw new Error(`'${file}' is not as the change expects`);
      if (after === null) place.delete(file);
      else place.set(file, after);
    }
  }

  private open(place = this.place): { readonly workspace: Workspace; readonly config: Config } {
    const draft = typeof place === 'string' ? readConfig(place, undefined) : defaultConfig;
    const workspace = typeof place === 'string' ? openWorkspace(place, draft) : inMemory(place);
    return { workspace, config: completeConfig(draft, workspace) };
  }
}

/** As on disk, hidden files can be read but are not listed, except the record of the generated code. */
function inMemory(texts: ReadonlyMap<string, string>): Workspace {
  const workspace = memoryWorkspace(Object.fromEntries(texts));
  const listed = workspace.files().filter((file) => !/(?:^|\/)\.(?!generated\.json$)/.test(file));
  return { ...workspace, files: () => listed };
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
