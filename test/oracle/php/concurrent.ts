import { isDeepStrictEqual } from 'node:util';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { renderProject, SCHEMA, shapes, type ConcurrentProgram } from './concurrent-programs.js';
import type { Host } from './host.js';
import type { Pair } from './pair.js';
import { rewriteAll, toRewrite, withOutbox, type Form, type Rewrite } from './project.js';
import { controllerOf, folderOf, type Files } from './render.js';

/** What two requests leave behind. In the legacy code it is the same however their statements interleave. */
interface Outcome {
  readonly errors: readonly string[];
  readonly rows: readonly string[];
  /** Each once. */
  readonly messages: readonly string[];
  /** Whether no transaction stayed open, and the outbox has exactly the messages that were sent after their write. */
  readonly isSound: boolean;
}

export interface Verdict extends Rewrite, Pick<ConcurrentProgram, 'shape' | 'work'> {
  /** Whether the rewrite has the form that the program is meant to try. */
  readonly hasShape: boolean;
  /** For each kind of difference, the question that tells of it; the outcomes, if there is no such question. */
  readonly differences: readonly string[];
}

/** Runs two requests at once through each program, before and after its rewrite, once for each lead of the first. */
export async function runConcurrently(
  host: Host,
  kinds: readonly Pick<ConcurrentProgram, 'shape' | 'work'>[],
  leads: readonly number[],
  form: Form,
): Promise<Verdict[]> {
  await loadPhpParser();
  // With an odd seed each question after `close` gets its last choice: `keep`, `commit-before`, `each-batch`.
  const programs = kinds.map((kind, at): ConcurrentProgram => ({ ...kind, seed: 2 * at + 1, callers: [], body: [] }));
  const rewrites = new Map(programs.map((each) => [each, toRewrite(form)]));
  const legacy = renderProject(programs);
  const rewritten = rewriteAll(withOutbox(legacy), 'dual-publish', rewrites);
  const runAll = async (files: Files): Promise<Outcome[]> => {
    const pair = await host.startPair(files);
    try {
      await pair.database.query(SCHEMA);
      const outcomes: Outcome[] = [];
      for (const program of programs)
        for (const lead of leads) {
          const unstored = form === 'closed' ? [] : listUnstored(files[`${folderOf(program)}/Controller.php`] ?? '');
          outcomes.push(await race(pair, program, { lead, unstored }));
        }
      return outcomes;
    } finally {
      await pair.close();
    }
  };
  const [before, after] = [await runAll(legacy), await runAll(rewritten)];
  return [...rewrites].map(([program, rewrite]) => ({
    ...rewrite,
    shape: program.shape,
    work: program.work,
    hasShape: Object.entries(rewritten).some(
      ([file, text]) =>
        file.startsWith(`${folderOf(program)}/`) &&
        (form === 'closed' ? shapes[program.shape].sign : /->scope\(/).test(text),
    ),
    differences: [...new Set(leads.flatMap(() => compare(before.shift() as Outcome, after.shift() as Outcome) ?? []))],
  }));
}

/**
 * Returns the first words of the messages that get no row in a default scope. A `next` precedes its write, so it gets one
 * only if it waits for that flush. Another message lacks it only where its scope states that gap.
 */
function listUnstored(patch: string): readonly string[] {
  const withGap = patch.match(/(?<=beforeFlush: \[Placed::class\], protection: 'gap'\)[^"]*")\w+/g) ?? [];
  return /afterFlush: true[^"]*"next/.test(patch) ? withGap : ['next', ...withGap];
}

async function race(
  pair: Pair,
  program: ConcurrentProgram,
  { lead, unstored }: { lead: number; unstored: readonly string[] },
): Promise<Outcome> {
  const column = async (sql: string): Promise<string[]> =>
    (await pair.database.query({ text: sql, rowMode: 'array' })).rows.map(String).sort();
  await pair.database.query(
    "SELECT start_case(''); DELETE FROM tag; DELETE FROM messenger_messages; DELETE FROM tally; INSERT INTO tally VALUES (1, 0), (2, 0)",
  );
  const responses = await pair.race(controllerOf(program), lead);
  const sent = responses.flatMap((each) => each.sent);
  const steps = sent.map(({ step }) => step).sort();
  const stored = steps.filter((step) => !unstored.some((word) => step.startsWith(word)));
  const queued = await column("SELECT substring(body FROM '(?:both|done) [a-z0-9 ]+') FROM messenger_messages");
  return {
    errors: responses.flatMap(({ error }) => error ?? []),
    rows: await column(
      "SELECT label FROM item WHERE label <> 'seed' UNION ALL SELECT name FROM tag UNION ALL SELECT tally::text FROM tally",
    ),
    messages: [...new Set([...steps, ...queued])],
    isSound:
      responses.every(({ isOpen }) => !isOpen) &&
      sent.every(({ isInTransaction }) => !isInTransaction) &&
      isDeepStrictEqual(stored, await column("SELECT payload -> 'message' ->> 'step' FROM outbox")),
  };
}

function compare(old: Outcome, rewritten: Outcome): string | null {
  const unexplained = JSON.stringify({ old, rewritten });
  if (!rewritten.isSound || old.errors.some((error) => error !== 'refused')) return unexplained;
  if (rewritten.errors.filter((error) => error.includes('40P01')).length === 1) return 'deadlock';
  if (!isDeepStrictEqual([old.errors, old.rows], [rewritten.errors, rewritten.rows])) return unexplained;
  if (isDeepStrictEqual(old.messages, rewritten.messages)) return null;
  const isExpected = (step: string): boolean => !step.startsWith('both') || rewritten.messages.includes(step);
  return isDeepStrictEqual(old.messages.filter(isExpected), rewritten.messages) ? 'visibility' : unexplained;
}
