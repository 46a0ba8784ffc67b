import { shortName } from '../../../ir/php.js';
import { fieldOf, sourceOf } from '../../../frontends/php/syntax.js';
import { isInFolder } from '../../../workspace/paths.js';
import { questionId } from '../../scope/verdict.js';
import type { PhpCode } from '../code.js';
import type { Plan } from '../plan-state.js';
import { describe } from '../source/nodes.js';
import { findMethod, propertiesOf, type PhpClass } from '../source/project.js';

/** Checks that messages of a class can be stored. */
export function checkMessage(plan: Plan, message: string): void {
  const { project } = plan.code;
  for (const owner of familyOf(plan.code, message))
    for (const { name, type, node } of propertiesOf(owner)) {
      const held = type === null ? null : project.findClass(type);
      if (held !== null && isEntity(held) && !findMethod(owner, '__serialize') && !findMethod(owner, '__sleep'))
        plan.verdict.refuse(
          'entity-as-message',
          `'${shortName(owner.name)}' holds the entity '${shortName(held.name)}' in '$${name}' (${describe({ file: owner.file, node }).replace(/^.*\(|\)$/g, '')}), which the outbox cannot store with its relations. Give the message the entity's id.`,
        );
    }
  checkEventId(plan, message);
}

export function isEntity({ file, node }: PhpClass): boolean {
  return /(?:#\[|@|,)\s*(?:[\w\\]*\\)?(?:Entity|MappedSuperclass)\b/.test(
    file.text.slice(0, fieldOf(node, 'name')?.start ?? node.start),
  );
}

/** The class with its parents. */
function familyOf({ project }: PhpCode, message: string): readonly PhpClass[] {
  return project.lineage(message).flatMap((name) => project.findClass(name) ?? []);
}

/** Returns the class that gives a message an `eventId` which may be a UUID. */
export function findEventIdOwner(code: PhpCode, message: string): PhpClass | undefined {
  return familyOf(code, message).find((owner) => {
    const property = propertiesOf(owner).find(({ name }) => name === 'eventId')?.node;
    const getter = findMethod(owner, 'getEventId') ?? findMethod(owner, 'eventId');
    const type = property === undefined ? getter && fieldOf(getter, 'return_type') : fieldOf(property, 'type');
    return (property ?? getter) !== undefined && !/^\??int$/.test(sourceOf(owner.file, type));
  });
}

/** A message's own `eventId` is taken for its identity. It might be the id of a concert. */
export function checkEventId({ code, verdict }: Plan, message: string): void {
  const owner = findEventIdOwner(code, message);
  if (owner === undefined) return;
  const isGenerated = /eventId\b[^;{]*(?:=|\?\?|\?:)[^;]*(?:U[ul]id\w*::|new \S*U[ul]id|uuid_create)/i.test(
    owner.file.text,
  );
  if (isGenerated || /\boccurred(?:On|At)\b/.test(owner.file.text)) return;
  verdict.ask(
    questionId('event-id', owner.name),
    `'${shortName(owner.name)}' (${owner.file.path}) has an 'eventId'. Does that identify the message, and not something that the message is about? If not, rename it.`,
    [{ value: 'yes', text: "An inbox skips a message whose 'eventId' it has seen before." }],
  );
}

/** Messenger cannot decode an envelope with a stamp whose class it lacks, and drops it. */
export function checkConsumer({ code, verdict }: Plan, message: string): void {
  const { project, context } = code;
  const names = [...project.lineage(message), ...project.descendants(message).map(({ name }) => name)].map(shortName);
  const isConsumed = context.analysis.result.subscribers.some(
    ({ file, destination }) => isInFolder(file, context.service.root) && names.includes(destination ?? ''),
  );
  // Symfony's own messages have their handlers in the framework.
  if (isConsumed || message.startsWith('Symfony\\')) return;
  const stamp = code.generatedClass('Outbox').replace(/Outbox$/, 'EventIdStamp');
  verdict.ask(
    questionId('consumer', message),
    `No handler of this service consumes '${shortName(message)}'. It will carry a '${stamp}', and Messenger rejects a message with a stamp whose class is missing. Does each consumer have that class, or ignore stamps?`,
    [{ value: 'yes', text: 'Each message gets the stamp. Deploy the consumers first.' }],
  );
}
