// Opens the files that each release stored in a project: its configuration, answers, baseline, evidence, plan and undo records.
import { cpSync, rmSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { beforeAll, describe, expect, it } from 'vitest';
import { completeConfig, openWorkspace, readConfig, type Problem, type ScanResult } from '../../src/index.js';
import { readKeptAnswers } from '../../src/workspace/answers.js';
import { readGenerated } from '../../src/workspace/generated.js';
import { run, runOk } from '../command-line.js';
import { editFile, readJson, readText } from '../files.js';
import { copyOfProject } from '../project.js';
import {
  copyApplication,
  copyProject,
  evidenceFile,
  getStored,
  hasFile,
  readCutOver,
  readOriginal,
  removeGeneratedRecords,
  storedProjects,
  type StoredProject,
} from './fixture.js';

const parcels = storedProjects.filter(({ name }) => name === 'parcels');
const parcelsService = 'src/parcels/parcels.service.ts';

async function listBaselineErrors(project: string): Promise<string[]> {
  const { problems } = JSON.parse((await run(project, ['check'])).stdout) as { problems: Problem[] };
  const rules = problems.filter(({ severity }) => severity === 'error').map(({ rule }) => rule);
  return rules.filter((rule) => /^(?:new-|stage-|baseline-|protection-)/.test(rule)).sort();
}

/** Returns the command that takes back each rewrite and inbox of a project. */
function listUndoCommands(project: string): string[][] {
  return globSync('*.json', { cwd: path.join(project, '.outboxify/undo') }).flatMap((file) => {
    const [, name, stage] = /^(.+)-\w+\.(dual-publish|inbox)\.json$/.exec(file) ?? [];
    return name === undefined ? [] : [[stage === 'inbox' ? 'inbox' : 'rewrite', name, '--undo', '--write']];
  });
}

it('has the files of all twelve releases', () => {
  expect(parcels.map(({ version }) => version)).toEqual(Array.from({ length: 12 }, (_, at) => `0.${at + 1}.0`));
});

describe.each(storedProjects)('$name of $version', (stored) => {
  it('has a configuration that opens with every setting and answer, and a record of its generated code', () => {
    const project = copyProject(stored);
    const { $schema, schemaVersion, services, ...settings } = readJson(project, 'outboxify.json');
    const draft = readConfig(project);
    const workspace = openWorkspace(project, draft);
    const config = completeConfig(draft, workspace);
    // Where the runtime is, is the tool's decision.
    const placedServices = services.map(({ runtime, runtimeImport, ...service }) => service);
    expect(config).toMatchObject({ ...settings, services: placedServices });
    for (const service of config.services)
      expect(readGenerated(workspace, service)).toMatchObject({ tables: { outbox: 'outbox' } });
  });

  it('has evidence that status reads', async () => {
    const project = removeGeneratedRecords(copyProject(stored));
    const { services } = await runOk(project, ['status']);
    expect(services.map(({ cutOver }) => cutOver)).toContain(readCutOver(project));
  });

  it('has undo records that give the original code back, and a baseline with the ids of that code', async () => {
    const project = copyProject(stored);
    const { handlers } = readJson<{ handlers: { id: string }[] }>(project, '.outboxify/baseline.json');
    const sources = globSync('**/src/**/*.{ts,js,php}', { cwd: project, ignore: ['**/{outbox,Outbox}'] });
    const before = new Map(sources.map((file) => [file, readText(project, file)]));
    for (const command of listUndoCommands(project)) await runOk(project, command);
    const changed = sources.filter((file) => readText(project, file) !== before.get(file));
    expect(changed).not.toEqual([]);
    // The orders service opens its pool above its functions, and the pool stays registered.
    const withoutSetUp = (text: string) => (stored.name === 'orders' ? text.replace(/^[^]*?(?=function )/, '') : text);
    // Some releases have no record of their originals, and `offer.js` keeps its patch by hand.
    const hasOriginals = hasFile(stored, 'originals') || ['parcels', 'hotel'].includes(stored.name);
    for (const file of changed.filter((file) => hasOriginals && file !== 'src/offer.js'))
      expect(withoutSetUp(readText(project, file)), file).toBe(withoutSetUp(readOriginal(stored, file)));
    expect(listUndoCommands(project)).toEqual([]);

    // These get their pool from a copy of the runtime, which is not here.
    if (['shop', 'orders-copy'].includes(stored.name)) return;
    const { findings } = JSON.parse((await run(removeGeneratedRecords(project), ['scan'])).stdout) as ScanResult;
    expect(findings.map(({ id }) => id)).toEqual(expect.arrayContaining(handlers.map(({ id }) => id)));
  });
});

let migrated: string;

beforeAll(async () => {
  migrated = copyApplication('parcels');
  for (const command of [
    'migration outbox',
    'migration inbox',
    'rewrite ParcelsService.pack --to dual-publish',
    'rewrite ReturnsService.accept --to dual-publish',
    'inbox LabelsController.onParcelPacked --answer early-ack=accept-loss',
    'relay',
  ])
    await runOk(migrated, [...command.split(' '), '--write']);
});

/** Returns the service with today's generated code and patches, and with the records of a release. */
function copyMigrated(stored: StoredProject, ageInHours?: number): string {
  const [project, released] = [copyOfProject(migrated), copyProject(stored, ageInHours)];
  for (const file of ['.outboxify/baseline.json', evidenceFile, 'OUTBOX-MIGRATION.md'])
    cpSync(path.join(released, file), path.join(project, file));
  return project;
}

describe.each(parcels)('the NestJS service of $version', (stored) => {
  it('passes check, but not with a new dual write and a handler that went back a stage', async () => {
    const project = copyMigrated(stored);
    // 0.1.0 did not have this handler.
    if (stored.version === '0.1.0') rmSync(path.join(project, 'src/returns'), { recursive: true });
    expect(await listBaselineErrors(project)).toEqual([]);
    editFile(project, parcelsService, () =>
      readOriginal(stored, parcelsService).replace(
        'remind(id: string): void {',
        "async remind(id: string): Promise<void> {\n    await this.parcels.update({ id }, { status: 'reminded' });",
      ),
    );
    expect(await listBaselineErrors(project)).toEqual(['new-dual-write', 'stage-regression']);
  });

  it.each([
    { days: 6, isExpired: false },
    { days: 8, isExpired: true },
  ])('has figures that count for a week: $days days', async ({ days, isExpired }) => {
    const { handlers } = await runOk(copyMigrated(stored, days * 24), ['status']);
    const { gates } = handlers.find(({ name }) => name === 'ParcelsService.pack');
    const { reasons } = gates.find(({ id }) => id === 'relay-stable');
    expect(reasons.some(({ code }) => code === 'no-figures')).toBe(isExpired);
  });

  it("keeps the user's notes and ticks when its plan is updated", async () => {
    const project = copyMigrated(stored);
    await runOk(project, ['plan']);
    const plan = readText(project, 'OUTBOX-MIGRATION.md');
    expect(plan).toMatch(/^- \[x\] .*ParcelsService\.pack --to dual-publish/m);
    expect(plan).toContain('\n> Ask the warehouse team before this one.\n');
    expect(plan).toContain('\n## Our notes\n\nDeploy on Tuesdays only.\n');
    // The wording of a step may change, so the steps that the user ticked are matched by a keyword.
    expect(plan.match(/^- \[x\] .*by hand.*$/gm)).toEqual([
      expect.stringMatching(/outbox migration/i),
      expect.stringMatching(/relay/i),
      expect.stringMatching(/\bCI\b/),
    ]);
  });

  it('keeps an edit that was made after the rewrite, when that is undone', async () => {
    const project = copyProject(stored);
    const edit = (text: string): string => text.replace('parcel.reminder', 'parcel.overdue');
    editFile(project, parcelsService, edit);
    for (const command of listUndoCommands(project)) if (/^Parcels/.test(command[1])) await runOk(project, command);
    expect(readText(project, parcelsService)).toBe(edit(readOriginal(stored, parcelsService)));
  });
});

it('opens the proof of 0.4.0', async () => {
  const project = copyProject(getStored('0.4.0', 'orders'));
  expect(await runOk(project, ['status'])).toMatchObject({ handlers: [{ proof: { verdict: 'proved' } }] });
});

it('opens an answer that a branch of 0.12.0 kept in a file of its own', () => {
  const project = copyProject(getStored('0.12.0', 'parcels'));
  expect(readKeptAnswers(openWorkspace(project, readConfig(project)))).toEqual({
    'early-ack:src/labels/tracking.controller.ts:TrackingController.onParcelShipped': 'accept-loss',
  });
});

it('applies the answers that 0.6.0 kept', async () => {
  const project = copyProject(getStored('0.6.0', 'orders'));
  const readProtection = async (): Promise<string | undefined> => {
    const { findings } = JSON.parse((await run(project, ['scan'])).stdout);
    return findings.find(({ handler }) => handler.name === 'giveOrder').rewrite.protection;
  };
  expect(await readProtection()).toBe('all-writes');
  editFile(project, 'outboxify.json', (text) => JSON.stringify({ ...JSON.parse(text), answers: {} }));
  expect(await readProtection()).not.toBe('all-writes');
});
