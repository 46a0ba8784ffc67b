import { analyseState } from '../../analysis/recent.js';
import type { Handler } from '../../core/finding.js';
import { invocation, shellWord } from '../../core/invocation.js';
import { note } from '../../core/note.js';
import type { ServiceConfig } from '../../core/config.js';
import { readServiceRecovery } from '../../set-up/relay/service-recovery.js';
import { planRelaySettings, readRepeat } from '../../set-up/relay/settings.js';
import { isRepeated, listServiceCopies, needsKnownSubscriber } from '../../plan/copies.js';
import { hasConnector } from '../../plan/connector.js';
import { hasRelay, serviceFacts } from '../../plan/facts.js';
import { findMissingInboxes, findUnknownSubscribers } from '../../plan/repeat-gate.js';
import type { Prepared } from '../../rewrite/execute.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import { lintChanges } from '../../editing/format.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { CommandContext } from '../context.js';
import { projectFacts } from '../facts.js';

/** A rewrite to dual-publish onto a route that is repeated has to meet the gate of `relay --repeat`. */
export function checkAgainstRepeats(
  context: CommandContext,
  prepared: Prepared,
  { handler, isForced }: { readonly handler: Handler; readonly isForced: boolean },
): Prepared {
  const config = serviceOf(resolveServices(context.workspace, context.config), handler.file);
  if (config == null || prepared.changes.length === 0) return prepared;
  const workspace = withChanges(context.workspace, prepared.changes);
  if (!repeatsAny(workspace, config)) return prepared;
  // Only the rewritten code tells its routes and job names.
  const facts = projectFacts({ ...context, workspace }, analyseState('proposed', workspace, context.config));
  const service = serviceFacts(facts, config.name);
  if (service === null) return prepared;
  const copies = listServiceCopies(service, facts)
    .filter((copy) => isRepeated(copy, service))
    .filter(({ handlers }) => handlers.some(({ file, name }) => file === handler.file && name === handler.name));
  if (copies.length === 0) return prepared;
  const missing = findMissingInboxes(copies, facts);
  const reasons = [...findUnknownSubscribers(copies), ...missing];
  // A relay without a list repeats every event already, so this only warns.
  const repeatsAll = readRepeat(workspace, config, service.hasRelay) === 'all';
  const blocking = repeatsAll ? [] : [...findUnknownSubscribers(copies.filter(needsKnownSubscriber)), ...missing];
  const sender = service.connectorTypes === undefined ? 'the relay' : "Debezium's connector";
  const twice = `Subscribers get ${copies.map(({ name }) => `'${name}'`).join(', ')} twice, from the handler and from ${sender}.`;
  if (blocking.length > 0 && !isForced) {
    const canStop = service.recovery !== null && service.connectorTypes === undefined;
    const stop = canStop
      ? ` '${invocation} relay --no-repeat --service ${shellWord(config.name)} --write' stops that for the events that recovery covers.`
      : '';
    const hint = { code: 'gate-not-met', message: `${twice}${stop} '--force <why>' overrides this gate.` };
    return { changes: [], reasons: [...blocking, hint], codemod: null, followUps: [], typesChecked: false };
  }
  const notes = [
    ...(service.repeat === 'all' ? [] : [`${twice} Their inboxes must be live first.`]),
    ...reasons.map(({ message }) => `Before this goes live: ${message}`),
  ];
  return { ...prepared, followUps: [...notes.map((text) => note('deploy', text)), ...prepared.followUps] };
}

/** An undo is never refused for that gate. Instead, it ends the trial of each event that would reach a subscriber without an inbox. */
export async function endUnsafeTrials(
  context: CommandContext,
  changes: readonly Change[],
): Promise<{ readonly changes: readonly Change[]; readonly notes: readonly string[] }> {
  const workspace = withChanges(context.workspace, changes);
  const result = { changes, notes: [] as string[] };
  if (!resolveServices(workspace, context.config).some((each) => repeatsAny(workspace, each))) return result;
  const facts = projectFacts({ ...context, workspace }, analyseState('proposed', workspace, context.config));
  for (const service of facts.services.filter(({ config }) => repeatsAny(workspace, config))) {
    const { config, recovery, repeat: listed } = service;
    const unsafe = listServiceCopies(service, facts).filter(
      (copy) => isRepeated(copy, service) && findMissingInboxes([copy], facts).length > 0,
    );
    const isSafe = (entry: string): boolean =>
      !unsafe.some((copy) => isRepeated(copy, { repeat: [entry], recovery: null }));
    const repeat = listed === 'all' ? listed : listed.filter(isSafe);
    const left = unsafe.filter((copy) => isRepeated(copy, { repeat, recovery }));
    const ended = unsafe.filter((copy) => !left.includes(copy)).map(({ name }) => `'${name}'`);
    result.notes.push(...findMissingInboxes(left, facts).map(({ message }) => `Before this goes live: ${message}`));
    if (ended.length === 0) continue;
    const relay = recovery?.relay === 'inside' ? 'inside' : 'process';
    const settings = await planRelaySettings(withChanges(context.workspace, result.changes), config, { relay, repeat });
    result.changes = chain(result.changes, await lintChanges(workspace, settings));
    result.notes.push(
      `The relay no longer repeats ${ended.join(', ')}, because a subscriber has no inbox. Deploy '${config.name}' first.`,
    );
  }
  return result;
}

function repeatsAny(workspace: Workspace, service: ServiceConfig): boolean {
  if (hasConnector(workspace, service)) return true;
  if (!hasRelay(workspace, service)) return false;
  const repeat = readRepeat(workspace, service, true);
  if (repeat === 'all' || repeat.length > 0) return true;
  const recovery = readServiceRecovery(workspace, service);
  return recovery?.relay === 'process' && recovery.unrecoveredTypes.length > 0;
}
