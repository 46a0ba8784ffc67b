/** The publisher's side of `--integration-event`. */
import type { Edit } from '../../../core/edit.js';
import { note, type GivenNote } from '../../../core/note.js';
import type { CodemodResult } from '../../../core/outcome.js';
import { childOfType } from '../../../frontends/php/syntax.js';
import { shortName } from '../../../ir/php.js';
import { isInFolder, joinPath } from '../../../workspace/paths.js';
import { IS_PUBLISHED, readMappings } from '../../../workspace/symfony-mappings.js';
import type { CodemodContext, HandlerFindings, Planned } from '../../engine/codemod.js';
import { integrationEventQuestion } from '../../engine/questions/messages.js';
import { guarded, refuse } from '../../engine/refusal.js';
import { questionId, Verdict } from '../../engine/verdict.js';
import { describeSubject, type Plan } from '../rules/plan-state.js';
import { PhpCode } from '../reading/trace/code.js';
import { hasOwnMiddleware, transportsOf } from '../reading/trace/routing.js';
import { renderIntegrationEvent } from './classes.js';

/** Adds integration events to the rewrite of a handler. One that is at dual-publish already gets only those. */
export function withIntegrationEvents(planned: Planned, findings: HandlerFindings, context: CodemodContext): Planned {
  const { result } = planned;
  if (result.kind === 'skip' && result.reason.code !== 'already-there') return planned;
  const plan = { code: new PhpCode(context), subject: findings[0].handler, verdict: new Verdict(context.answers) };
  if (result.kind === 'blocked' && result.reasons.length > 0) return planned;
  return {
    codemod: planned.codemod ?? 'symfony-scoped',
    result: guarded(() => addIntegrationEvents(plan, findings, result)),
  };
}

/** Adds the classes and the configuration for the handler's integration events to the `result` of its rewrite. */
function addIntegrationEvents(plan: Plan, findings: HandlerFindings, result: CodemodResult): CodemodResult {
  const { code, verdict } = plan;
  const { workspace, service } = code.context;
  const messages = messagesOf(plan, findings);
  const mappings = readMappings(workspace, service.outbox).filter(({ message }) => messages.includes(message));
  const added = messages.filter((name) => !mappings.some(({ message }) => message === name));
  const classes = added.flatMap((message) => renderIntegrationEvent(code, message));
  const taken = classes.find(({ file }) => workspace.read(file) !== null);
  if (taken !== undefined)
    refuse('message-shape-unknown', `'${taken.file}' exists and belongs to no mapping. Rename or delete it.`);
  for (const message of added) checkConsumers(plan, message);
  const protection = 'protection' in result ? { protection: result.protection, protections: result.protections } : {};
  const asked = result.kind === 'blocked' ? result.questions : [];
  const questions = [...asked, ...verdict.questions];
  const used = { ...('answers' in result ? result.answers : {}), ...verdict.answered };
  if (questions.length > 0)
    return { kind: 'blocked', reasons: [], questions, answers: used, snippet: null, ...protection };
  const edits = [
    ...(added.length > 0 ? [] : mappings.flatMap(({ file }) => switchOn(file, workspace.read(file) ?? ''))),
  ];
  if (edits.length + classes.length === 0) return result;
  const base = result.kind === 'edits' ? result : null;
  return {
    kind: 'edits',
    edits: [...(base?.edits ?? []), ...edits],
    newFiles: [...(base?.newFiles ?? []), ...classes],
    followUps: [...(base?.followUps ?? []), ...describeRelease(plan, messages, added), ...verdict.notes],
    record: base?.record,
    answers: { ...base?.answers, ...verdict.answered },
    ...protection,
  };
}

/** A worker loses a message whose class it lacks. So one release adds the classes, and the next sends them. */
function describeRelease({ code }: Plan, messages: readonly string[], added: readonly string[]): readonly GivenNote[] {
  const folder = joinPath(code.context.service.outbox, 'Events');
  const list = (names: readonly string[]): string => `'${names.map(shortName).join("', '")}'`;
  if (added.length > 0)
    return [
      note(
        'task',
        `The integration event of ${list(added)} is not sent yet. Deploy this change to every worker, and '${folder}' to those of other applications. Then run the same command again to send it.`,
      ),
    ];
  return [
    `The relay now sends each stored ${list(messages)} as its integration event, whichever handler stores it. The service's subscribers get it as before; 'outboxify inbox' moves them to the new class.`,
    note(
      'deploy',
      `Before this goes live, every worker needs the release that added the event to '${folder}': Messenger rejects a message whose class is missing, and it is lost.`,
    ),
  ];
}

/** Returns the classes of which the handler may dispatch an instance. */
function messagesOf(plan: Plan, findings: HandlerFindings): readonly string[] {
  const { project } = plan.code;
  if (findings.some(({ publish }) => publish.bus !== 'messenger' || publish.transport === 'same-database'))
    refuse(
      'no-codemod',
      `${describeSubject(plan)} does not send through Messenger to a broker, so the relay cannot change its format. Leave out '--integration-event'.`,
    );
  const names = findings
    .flatMap(({ publish }) => publish.messageClasses ?? [])
    .flatMap((name) => {
      const isConcrete = (each: string): boolean => {
        const node = project.findClass(each)?.node;
        return (
          node === undefined ||
          (node.type !== 'interface_declaration' && childOfType(node, 'abstract_modifier') === undefined)
        );
      };
      if (isConcrete(name)) return name;
      return project
        .descendants(name)
        .map((each) => each.name)
        .filter(isConcrete);
    });
  if (names.length === 0)
    refuse(
      'message-shape-unknown',
      `The class of what ${describeSubject(plan)} dispatches is not known. Declare its type.`,
    );
  return [...new Set(names)];
}

/** Asks if other code may expect the old class. Only the handlers of this service get the message converted back. */
function checkConsumers({ code, verdict }: Plan, message: string): void {
  const { project, settings, context } = code;
  const subscribers = context.analysis.result.subscribers.filter(
    ({ destination }) => destination === shortName(message),
  );
  const transports = transportsOf(code, message);
  const names = project.lineage(message).map(shortName);
  const isReadElsewhere =
    subscribers.length === 0 || subscribers.some(({ file }) => !isInFolder(file, context.service.root));
  const readers = [
    ...(isReadElsewhere ? ['the consumers in other applications'] : []),
    ...transports
      .filter(({ serializer }) => serializer !== null && !serializer.startsWith('messenger.'))
      .map(({ serializer }) => `the serializer '${serializer}'`),
    ...[...settings.messenger.buses.keys()]
      .filter((bus) => hasOwnMiddleware(code, bus))
      .map((bus) => `the middleware of '${bus}'`),
    ...project
      .sourcesMentioning('WorkerMessage')
      .filter(({ path, text }) => !code.isGenerated(path) && names.some((name) => text.includes(name)))
      .map(({ path }) => `'${path}'`),
  ];
  if (readers.length > 0)
    verdict.decide({
      id: questionId('integration-event', message),
      ...integrationEventQuestion(shortName(message), [...new Set(readers)].join(', ')),
    });
}

/** Returns the edit that makes a mapping's `isPublished()` return true. It begins with false, as after an undo. */
function switchOn(file: string, text: string): readonly Edit[] {
  const found = IS_PUBLISHED.exec(text);
  if (found?.[0] !== 'false') return [];
  return [{ file, start: found.index, end: found.index + found[0].length, text: 'true' }];
}

export function isSwitchOn({ file, text }: Edit): boolean {
  return file.endsWith('Mapping.php') && text === 'true';
}
