import { readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type * as Outboxify from '../../src/index.js';
import { loadBuilt, run, runOk, upgradeFor } from '../command-line.js';
import { copyProject, firstRelease, readCutOver, readOriginals, type Release } from './fixture.js';
import { editFile, readJson, readText } from '../files.js';

const service = 'src/parcels/parcels.service.ts';

/** Declares the tests that open the files which a release stored in the Node project. */
export function describeStoredFiles(release: Release): void {
  describe(`the configuration of ${release.version}`, () => {
    it('opens with every setting', () => {
      const { completeConfig, openWorkspace, readConfig } = loadBuilt<typeof Outboxify>('dist/src/index.js');
      const project = copyProject({ release });
      const { $schema, schemaVersion, ...settings } = readJson<Record<string, unknown>>(project, 'outboxify.json');
      const draft = readConfig(project);
      expect(draft).toMatchObject(settings);
      expect(completeConfig(draft, openWorkspace(project, draft))).toMatchObject(settings);
    });
  });

  describe(`the baseline of ${release.version}`, () => {
    it('has the ids and stages that scan finds', async () => {
      const project = copyProject({ release });
      const { handlers } = readJson<{ handlers: { id: string; stage: string }[] }>(project, '.outboxify/baseline.json');
      const { findings } = JSON.parse((await run(project, ['scan'])).stdout) as Outboxify.ScanResult;
      const toKey = ({ id, stage }: { id: string; stage: string }): string => `${id} ${stage}`;
      expect(findings.map(toKey).sort()).toEqual(handlers.map(toKey).sort());
    });

    it('passes check', async () => {
      const hasScopes = release.version === '0.2.0' && !release.folder.endsWith('symfony');
      const problems = [...(hasScopes ? ['pool-not-joined'] : []), 'runtime-outdated'].map((rule) => ({
        rule,
        severity: 'warning',
      }));
      expect(await runOk(copyProject({ release }), ['check'])).toMatchObject({ problems });
    });

    it('fails check on a new dual write and on a handler that went back a stage', async () => {
      const project = copyProject({ release });
      editFile(project, service, () =>
        readText((release.base ?? release).folder, `originals/${service}`).replace(
          'remind(id: string): void {',
          "async remind(id: string): Promise<void> {\n    await this.parcels.update({ id }, { status: 'reminded' });",
        ),
      );
      const { exitCode, stdout } = await run(project, ['check']);
      const { problems } = JSON.parse(stdout) as { problems: Outboxify.Problem[] };
      const errors = problems.filter(({ severity }) => severity === 'error');
      expect(errors.map(({ rule }) => rule).sort()).toEqual(['new-dual-write', 'stage-regression']);
      expect(exitCode).toBe(1);
    });
  });

  describe(`the evidence of ${release.version}`, () => {
    const toOutboxOnly = ['rewrite', 'ParcelsService.pack', '--to', 'outbox-only'];

    it('meets the gate of outbox-only while it is recent', async () => {
      expect(await runOk(copyProject({ release, ageInHours: 6 * 24 }), toOutboxOnly)).toMatchObject({
        outcome: 'dry-run',
      });
    });

    it('loses its figures after a week and keeps its cut-over, if it needed one', async () => {
      const project = copyProject({ release, ageInHours: 8 * 24 });
      const cutOver = readCutOver(project) || null;
      const gates = expect.arrayContaining([
        ...(cutOver === null ? [] : [expect.objectContaining({ id: 'cut-over', met: true })]),
        expect.objectContaining({ id: 'relay-stable', met: false }),
      ]);
      expect(await runOk(project, ['status'])).toMatchObject({
        services: [{ cutOver }],
        handlers: expect.arrayContaining([expect.objectContaining({ name: 'ParcelsService.pack', gates })]),
      });
    });
  });

  describe(`the plan of ${release.version}`, () => {
    it("keeps the user's notes and ticks when it is updated", async () => {
      const project = copyProject({ release });
      const rewrite = ['rewrite', 'ParcelsService.ship', '--to', 'dual-publish'];
      if (release === firstRelease) await upgradeFor(project, rewrite);
      await runOk(project, [...rewrite, '--write']);
      await runOk(project, ['plan']);
      const plan = readText(project, 'OUTBOX-MIGRATION.md');
      expect(plan).toMatch(/^- \[x\] .*ParcelsService\.ship --to dual-publish/m);
      expect(plan).toContain('\n> Ask the warehouse team before this one.\n');
      expect(plan).toContain('\n## Our notes\n\nDeploy on Tuesdays only.\n');
      // The wording of a step may change, so the steps that the user ticked are matched by a keyword.
      expect(plan.match(/^- \[x\] .*by hand.*$/gm)).toEqual([
        expect.stringMatching(/outbox migration/i),
        expect.stringMatching(/relay/i),
        expect.stringMatching(/\bCI\b/),
      ]);
    });
  });

  describe(`the undo records of ${release.version}`, () => {
    it('give the original files back', async () => {
      const project = copyProject({ release });
      await runOk(project, ['rewrite', 'ParcelsService.pack', '--undo', '--write']);
      await runOk(project, ['inbox', 'LabelsController.onParcelPacked', '--undo', '--write']);
      if (release !== firstRelease) await runOk(project, ['rewrite', 'ReturnsService.accept', '--undo', '--write']);
      for (const [file, original] of readOriginals(release)) expect(readText(project, file), file).toBe(original);
      const left = readdirSync(path.join(project, '.outboxify'), { recursive: true, encoding: 'utf8' });
      // The relay imports the route of each captured handler, so a record keeps track of that file.
      const kept = release !== firstRelease ? ['ParcelsService', 'ReturnsService'] : [];
      expect(left.filter((file) => /^undo.+\.json$/.test(file)).sort()).toEqual(
        kept.map((name) => expect.stringMatching(`${name}.*\\.kept-`)),
      );
    });

    it('keep an edit that was made after the rewrite', async () => {
      const project = copyProject({ release });
      const edit = (text: string): string => text.replace('parcel.reminder', 'parcel.overdue');
      editFile(project, service, edit);
      await runOk(project, ['rewrite', 'ParcelsService.pack', '--undo', '--write']);
      expect(readText(project, service)).toBe(edit(readText((release.base ?? release).folder, `originals/${service}`)));
    });
  });
}
