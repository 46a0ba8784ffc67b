/** Rules for the effects that last although the transaction in which they happen does not commit. */
import { sourceOf } from '../../../frontends/php/syntax.js';
import { shortName } from '../../../ir/php.js';
import { secondLevelCacheQuestion } from '../../engine/questions/messages.js';
import { questionId } from '../../engine/verdict.js';
import { describe } from '../reading/source/nodes.js';
import { findRowChanges } from '../reading/trace/row-changes.js';
import { levelsOf, type TraceStep } from '../reading/trace/steps.js';
import type { ScopePlan } from './plan-state.js';

const IS_CACHED = /(?:#\[|@|,)\s*(?:\w+\\)*Cache\b\s*[(\],]/;

/** Doctrine fills its second-level cache at the end of a flush, which a rewrite puts before the commit. */
export function checkSecondLevelCache({ code, verdict, steps, isAlwaysInTransaction }: ScopePlan): void {
  const { settings, context } = code;
  const isOn = settings.files.some((file) => /second_?level_?cache/i.test(context.workspace.read(file) ?? ''));
  if (!isOn || isAlwaysInTransaction) return;
  for (const { entity, step } of findRowChanges(code, steps, []))
    if (entity !== null && step.transactions.length === 0 && IS_CACHED.test(entity.file.text))
      verdict.decide({ id: questionId('cache', entity.name), ...secondLevelCacheQuestion(shortName(entity.name)) });
}

/** For a send that is to wait for a commit. Messenger drops its duplicates meanwhile, and a rollback drops it too. */
export function checkDeduplication({ verdict }: ScopePlan, publish: TraceStep): void {
  if (!levelsOf(publish).some(({ file, frame }) => sourceOf(file, frame.fn).includes('DeduplicateStamp'))) return;
  verdict.refuse(
    'publisher-does-more',
    `${describe(publish)} would wait for a commit, while its 'DeduplicateStamp' drops the messages of other requests. A rollback would lose them all. Dispatch it after the commit.`,
  );
}
