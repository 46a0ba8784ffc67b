// Turns the results of a crash test into one proof for each handler.
import type { HandlerProof } from '../../core/proof.js';
import type { HandlerState } from '../../plan/handlers.js';
import { isFault, type Report, type Result } from './report.js';

export function toProofs({ results }: Report): readonly HandlerProof[] {
  return [...Map.groupBy(results, ({ handler }) => handler)].flatMap(([handler, own]) =>
    handler === null ? [] : [toProof(handler, own)],
  );
}

function toProof(handler: HandlerState, results: readonly Result[]): HandlerProof {
  const { name, file, line } = handler;
  const faults = results.filter(isFault);
  const open = results.filter(({ verdict }) => verdict === 'cannot-tell');
  const shown = [faults, open].find((each) => each.length > 0) ?? results;
  const lines = shown.map(({ message, verdict, reason }) =>
    [message ?? 'a message', verdict === 'cannot-tell' ? '' : `: ${verdict}`, `, ${reason}`].join(''),
  );
  return {
    name,
    file,
    line,
    verdict: faults.length > 0 ? 'loses' : open.length > 0 ? 'not-proved' : 'proved',
    summary: [...new Set(lines)].slice(0, 3).join('. '),
    observed: { calls: results.length, maxTransactionMs: null, outsideCalls: null, earlyCommits: 0 },
    kill: { disproves: faults.some((fault) => contradicts(fault, handler)) },
  };
}

/** A gap allows any loss, and `last-write` one behind an earlier write. So does a caller's write, which the handler never sees. */
function contradicts(
  { verdict, isLastWrite, hasWritten }: Result,
  { stage, protection = 'all-writes' }: HandlerState,
): boolean {
  if (stage === 'legacy' || protection === 'gap' || protection === 'conditional') return false;
  if (verdict === 'phantom') return protection === 'all-writes' && hasWritten;
  return isLastWrite || (protection === 'all-writes' && hasWritten);
}
