import { factsOf } from '../../adapters/orms.js';
import type { Analysis } from '../../analysis/analysis.js';
import type { Finding } from '../../core/finding.js';
import type { Reason } from '../../core/outcome.js';
import { bearsStoredCopies, describeSubscriber, gateFor, repeatsAll, uncountedNote } from '../../plan/gates.js';
import { serviceFacts, type ProjectFacts } from '../../plan/facts.js';
import type { HandlerState } from '../../plan/handlers.js';
import { describeContradiction, describeMeasured, measureProtection } from '../../plan/measured.js';
import { findUnusedRoutes } from '../../plan/unused-drivers.js';
import type { Prepared } from '../../rewrite/execute.js';
import { printable } from '../../report/text.js';
import type { CommandContext } from '../context.js';
import { projectFacts } from '../facts.js';
import { liveFigures } from '../figures.js';
import type { RewriteOptions } from '../options.js';
import type { RewriteStage } from '../../rewrite/engine/codemod.js';

export interface GateQuestion {
  readonly analysis: Analysis;
  readonly finding: Finding;
  readonly to: RewriteStage;
}

/**
 * What stands against taking the legacy publish away. Dual-publish needs no gate here: the rewrite itself refuses without
 * the outbox's code, and until the table is migrated `store` fails where nothing is lost.
 */
export async function gateReasons(
  context: CommandContext,
  options: RewriteOptions,
  { analysis, finding, to }: GateQuestion,
): Promise<readonly Reason[]> {
  if (to !== 'outbox-only' || finding.stage !== 'dual-publish') return [];
  const handlerOf = (facts: ReturnType<typeof projectFacts>) =>
    facts.handlers.find(({ file, findings }) => file === finding.handler.file && findings.includes(finding));
  const service = handlerOf(projectFacts(context, analysis))?.service;
  const { figures } = await liveFigures(context, {
    ...options,
    ...(service === undefined || service === '' ? {} : { service }),
  });
  const facts = projectFacts(context, analysis, figures);
  const handler = handlerOf(facts);
  if (handler === undefined) return [];
  for (const note of [...describeProtection(handler, facts), ...listAdvice(handler, facts)])
    context.out.note(printable(note));
  return gateFor(to, handler, facts);
}

/** The share closes no gate, because a handler has the same one at both stages. */
function describeProtection(handler: HandlerState, facts: ProjectFacts): readonly string[] {
  const measured = measureProtection(facts).byHandler.get(handler);
  const contradiction = measured === undefined ? null : describeContradiction(handler, measured);
  if (contradiction !== null) return [`Warning: ${contradiction} Outbox-only does not change that.`];
  if (measured !== undefined) return [`Measured protection of '${handler.label}': ${describeMeasured(measured)}.`];
  if (handler.protection !== 'conditional') return [];
  const cause =
    facts.figures.size === 0 ? "'--db <url>' reads it from the rows" : 'none of the newest rows tells of it';
  return [`The protection of '${handler.label}' is conditional, and not measured: ${cause}.`];
}

/** Returns what the gate does not check. */
function listAdvice(handler: HandlerState, facts: ProjectFacts): readonly string[] {
  const { service: name, subscribers } = handler;
  const service = serviceFacts(facts, name);
  if (repeatsAll(service)) return [uncountedNote(subscribers) ?? []].flat();
  const open = subscribers.filter((each) => !bearsStoredCopies(each, facts)).map(describeSubscriber);
  const sender =
    factsOf(service?.config.orm).platform === 'symfony' ? "a Messenger worker or 'app:outbox:dispatch'" : 'the service';
  const cutOver = service?.recovery?.needsCutOver === true ? ' and OUTBOX_CUT_OVER_AT set' : '';
  return [
    ...findUnusedRoutes(handler, facts).map(
      ({ type, transport }) =>
        `The route '${type}' is untried: this database shows no row for ${transport}, so that driver counts as unused. Try it in each installation that uses it.`,
    ),
    ...(open.length === 0
      ? []
      : [`An inbox is advised for ${open.join(', ')}: after a crash, the relay can send an event again.`]),
    ...(service?.recovery?.relay === 'inside'
      ? [`At outbox-only, events are sent only while ${sender} runs with recovery on${cutOver}.`]
      : []),
  ];
}

/** The answer of a rewrite whose gate is closed. */
export function refusedBy(reasons: readonly Reason[]): Prepared {
  const hint: Reason = {
    code: 'gate-not-met',
    message:
      "The gate before outbox-only is not met. '--force <why>' overrides it and records the reason in the commit.",
  };
  return { changes: [], reasons: [...reasons, hint], codemod: null, followUps: [], typesChecked: false };
}
