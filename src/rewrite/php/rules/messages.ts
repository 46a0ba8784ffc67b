/**
 * Rules for a message that is to be stored. They add questions and notes: whether it holds a Doctrine entity, whether
 * it has secrets that would lie in the outbox in plain text, whether its own `eventId` identifies it, and whether
 * another application consumes it.
 */
import { fieldOf, sourceOf } from '../../../frontends/php/syntax.js';
import { SEND_EMAIL_MESSAGE, shortName } from '../../../ir/php.js';
import { hasSendableStamp } from '../../../outbox-code/symfony/sendable-stamp.js';
import { isInService } from '../../../workspace/services.js';
import { consumerQuestion, entityQuestion, eventIdQuestion, MAIL_DUPLICATES } from '../../engine/questions/messages.js';
import { describeSecrets, describeUnseenFields, isIdName } from '../../engine/secrets.js';
import { questionId } from '../../engine/verdict.js';
import { describe, enclosingFunction, findAll, nameOf, ofType, type Located } from '../reading/source/nodes.js';
import { findMethod, propertiesOf, type PhpClass } from '../reading/source/project.js';
import type { PhpCode } from '../reading/trace/code.js';
import { isEntity } from '../reading/trace/entities.js';
import { listTransportNames, transportsOf } from '../reading/trace/routing.js';
import { isInOwnDatabase } from './own-database.js';
import type { Plan } from './plan-state.js';

/** Checks that messages of a class can be stored. */
export function checkMessage(plan: Plan, message: string): void {
  const { code, verdict } = plan;
  if (message === SEND_EMAIL_MESSAGE) return checkMail(plan);
  const held = findHeldEntity(code, message);
  const isLazy = held !== undefined || listPropertyTypes(code, message).some((type) => COLLECTIONS.test(type));
  const { transports } = code.settings.messenger;
  const serializing = listTransportNames(code, message).find((name) => transports.get(name)?.serializer != null);
  if (isLazy && serializing !== undefined)
    verdict.refuse(
      'message-shape-unknown',
      `'${shortName(message)}' holds entities, whose relations the serializer of '${serializing}' loads. A stored copy would lack them. Give the message ids or plain values.`,
    );
  else if (held !== undefined)
    verdict.decide({ id: questionId('entity', message), ...entityQuestion(shortName(message), shortName(held.name)) });
  checkSerializer(plan, message);
  noteFields(plan, message);
  checkEventId(plan, message);
}

const OF_REQUEST = /\\(?:TokenStorageInterface|RequestStack|Security)$/;

/** A message is encoded at its send, which may now follow a commit, or be made by recovery in another process. */
function checkSerializer({ code, verdict }: Plan, message: string): void {
  const { project, settings } = code;
  const changes = (type: string): boolean =>
    [project.findClass(type) ?? [], ...project.descendants(type)]
      .flat()
      .some(({ file, node }) =>
        findAll([node], ofType('method_declaration')).some(
          (method) => nameOf(file, method) !== '__construct' && /\$this->\w+\s*=[^=]/.test(sourceOf(file, method)),
        ),
      );
  for (const name of listTransportNames(code, message)) {
    const id = settings.messenger.transports.get(name)?.serializer ?? '';
    const target = settings.aliases.get(id) ?? id;
    const serializer = settings.services.get(target)?.className ?? target;
    const context = listPropertyTypes(code, serializer).find((type) => OF_REQUEST.test(type) || changes(type));
    if (context !== undefined)
      verdict.refuse(
        'publisher-does-more',
        `The serializer of '${name}' can read '${shortName(context)}', which may differ when a stored message is sent. Put that value into a stamp, in a middleware.`,
      );
  }
}

const COLLECTIONS = /^Doctrine\\(?:Common\\Collections\\(?:Readable)?|ORM\\Persistent)Collection$/;

function listPropertyTypes(code: PhpCode, message: string): readonly string[] {
  return familyOf(code, message)
    .flatMap(propertiesOf)
    .flatMap(({ type }) => type ?? []);
}

export function findHeldEntity(code: PhpCode, message: string): PhpClass | undefined {
  return listPropertyTypes(code, message)
    .flatMap((type) => code.project.findClass(type) ?? [])
    .find((each) => isEntity(code, each));
}

const STORED_MAIL =
  'The whole mail is in the outbox until it is sent, with its attachments, its context and any link or token in it.';

function checkMail({ code, verdict }: Plan): void {
  verdict.notes.add(STORED_MAIL);
  const transports = transportsOf(code, SEND_EMAIL_MESSAGE);
  if (transports.length > 0 && transports.every((each) => isInOwnDatabase(code, each))) return;
  verdict.decide({ id: questionId('duplicates', SEND_EMAIL_MESSAGE), ...MAIL_DUPLICATES });
}

/** Names the secrets in a message, its subclasses and the objects that they hold, and says what cannot be seen. */
function noteFields(plan: Plan, message: string): void {
  const { code, verdict } = plan;
  const subject = `'${shortName(message)}'`;
  if (code.project.findClass(message) === null) return verdict.notes.addAbout(subject, describeUnseenFields);
  const [names, unseen] = [new Set<string>(), new Set<string>()];
  // The loop also visits the classes that it adds.
  const owners = new Set([...familyOf(code, message), ...code.project.descendants(message)]);
  for (const owner of owners) {
    for (const { name, type, node } of propertiesOf(owner)) {
      names.add(name);
      const held = type === null ? null : code.project.findClass(type);
      if (held !== null && isEntity(code, held)) {
        const columns = familyOf(code, held.name).flatMap((each) => propertiesOf(each).map((column) => column.name));
        verdict.notes.add(() => describeSecrets(subject, columns, shortName(held.name)));
      } else if (held !== null && held.node.type !== 'interface_declaration')
        familyOf(code, held.name).forEach((each) => owners.add(each));
      else if (!PLAIN_TYPE.test(sourceOf(owner.file, fieldOf(node, 'type'))) && !isIdName(name))
        unseen.add(`'${name}'`);
    }
  }
  verdict.notes.add(() => describeSecrets(subject, [...names]));
  if (unseen.size > 0)
    verdict.notes.addAbout(`${[...unseen].slice(0, 5).join(', ')} in ${subject}`, describeUnseenFields);
}

/** Types that cannot hide fields of their own: scalars, dates and UUIDs. */
const PLAIN_TYPE = /^(?:[?|\\]*(?:int|float|bool|string|null|DateTime\w*|U[ul]id\w*)\b)+$/i;

/** Names the secrets among the array keys that a call of a client sends, in its arguments or through variables. */
export function noteCallSecrets({ verdict }: Plan, call: Located): void {
  const assignments = findAll([enclosingFunction(call.node) ?? call.node], ofType('assignment_expression'));
  // The loop also visits the texts that it adds.
  const texts = new Set([sourceOf(call.file, call.node)]);
  for (const text of texts)
    for (const each of assignments) {
      const [variable] = /^\$(?!this\b)\w+/.exec(sourceOf(call.file, each)) ?? [];
      if (variable !== undefined && text.match(/\$\w+/g)?.includes(variable) === true && !isIdName(variable.slice(1)))
        texts.add(sourceOf(call.file, each));
    }
  // The keys in `'key' => …` and `$body['key'] = …`.
  const keys = [...texts].flatMap((text) => text.match(/(?<=['"])[\w-]+(?=['"](?:\s*=>|\]\s*=[^=]))/g) ?? []);
  verdict.notes.add(() => describeSecrets(`the message of ${describe(call)}`, keys));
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
    const member = property ?? getter;
    if (member === undefined) return false;
    const type = property === undefined ? fieldOf(member, 'return_type') : fieldOf(member, 'type');
    return !/^\??int$/.test(sourceOf(owner.file, type));
  });
}

/** Asks whether a message's own `eventId` identifies it, as the runtime assumes. It might be the id of a concert. */
export function checkEventId({ code, verdict }: Plan, message: string): void {
  const owner = findEventIdOwner(code, message);
  if (owner === undefined) return;
  const isGenerated = /eventId\b[^;{]*(?:=|\?\?|\?:)[^;]*(?:U[ul]id\w*::|new \S*U[ul]id|uuid_create)/i.test(
    owner.file.text,
  );
  // A generated UUID, or an `occurredOn` beside it, shows that it is the id of a domain event.
  if (isGenerated || /\boccurred(?:On|At)\b/.test(owner.file.text)) return;
  verdict.decide({
    id: questionId('event-id', owner.name),
    ...eventIdQuestion(shortName(owner.name), owner.file.path),
  });
}

/**
 * Asks about a message that this service does not consume, if its `EventIdStamp` is sendable. Messenger cannot decode
 * an envelope with a stamp whose class it lacks, and drops it.
 */
export function checkConsumer({ code, verdict }: Plan, message: string): void {
  const { project, context } = code;
  if (!hasSendableStamp(context.workspace, context.service)) return;
  const names = [...project.lineage(message), ...project.descendants(message).map(({ name }) => name)].map(shortName);
  const isConsumed = context.analysis.result.subscribers.some(
    ({ file, destination }) => isInService(context.service, file) && names.includes(destination ?? ''),
  );
  if (isConsumed) return;
  const transports = listTransportNames(code, message);
  if (transports.length > 0 && transports.every((name) => context.stampedTransports?.includes(name))) return;
  // The messages of Symfony and of its bundles have their handlers there.
  if (message.startsWith('Symfony\\')) return;
  if (/Bundle\\/.test(message) && project.findClass(message) === null) return;
  const stamp = code.generatedClass('EventIdStamp');
  verdict.decide({ id: questionId('consumer', message), ...consumerQuestion(shortName(message), stamp) });
}
