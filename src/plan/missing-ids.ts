/** Messages that reach a subscriber without an event id. Its inbox takes each of them for a first delivery. */
import { isNotification, isStorable, otherPublishes, type Finding, type Subscriber } from '../core/finding.js';
import type { Reason } from '../core/outcome.js';
import type { Place, Span } from '../core/place.js';
import type { ScanResult } from '../core/report.js';
import { findBareBody, hasOnlyBody } from '../rewrite/typescript/rules/bare-body.js';
import { projectOf } from '../editing/project.js';
import type { Workspace } from '../workspace/workspace.js';
import { goesToExchange } from './handlers.js';
import { gateReason } from './reasons.js';
import { isNamed, subscribersOf } from './subscriptions.js';
import { findUnstampedMessages, type UnstampedMessage } from '../rewrite/php/unstamped-messages.js';
import { mayHaveIdOnlyInHeader, hasIdInBody } from '../rewrite/typescript/rules/id-place.js';
import { findUnreadIds, type Checkout, type UnreadCause } from './unread-ids.js';
import { isPhp } from '../rewrite/engine/languages.js';

export interface MissingId extends Place {
  readonly subscriber: Subscriber;
  readonly destination: string | null;
  /** `no-room`: the body is no JSON object. `legacy`: the handler is not rewritten yet. `no-write`: it never will be. */
  readonly cause: 'no-room' | 'legacy' | 'no-write' | UnstampedMessage['cause'] | UnreadCause;
  /** Whether the message is stored, so that a relay would deliver it a second time. */
  readonly isStored: boolean;
}

/** On these buses, the inbox falls back on the broker's own id of a message. */
const HAS_BROKER_ID = /^(?:bullmq|aws-|azure-)/;

/** Returns the publishes of this repository that give a subscriber no id. */
export function findMissingIds(
  checkout: Checkout,
  result: ScanResult,
  subscribers: readonly Subscriber[],
): readonly MissingId[] {
  const { workspace } = checkout;
  const relying = subscribers.filter(({ idempotent }) => idempotent === undefined);
  const ofSymfony = findUnstampedMessages(
    workspace,
    result,
    relying.filter(({ file }) => isPhp(file)),
  );
  return [
    ...findInJavaScript(
      workspace,
      result,
      relying.filter(({ file }) => !isPhp(file)),
    ),
    ...findUnreadIds(checkout, result, relying).map((each) => ({ ...each, isStored: true })),
    ...ofSymfony.map((each) => ({ ...each, isStored: false })),
  ];
}

function findInJavaScript(
  workspace: Workspace,
  result: ScanResult,
  relying: readonly Subscriber[],
): readonly MissingId[] {
  if (relying.length === 0) return [];
  const textOf = ({ file, start, end }: Span): string => workspace.read(file)?.slice(start, end) ?? '';
  const withoutId = (
    publish: Place & { readonly bus: string; readonly destination: string | null },
    around: Span,
    cause: MissingId['cause'],
  ): readonly MissingId[] => {
    const { file, line, bus, destination } = publish;
    const named = isPhp(file) || HAS_BROKER_ID.test(bus) ? [] : relying.filter((each) => isNamed([destination], each));
    if (named.length === 0 || /\b(?:eventId|integrationEvent|messageId)\b/.test(textOf(around))) return [];
    return named.map((subscriber) => ({ subscriber, file, line, destination, cause, isStored: false }));
  };
  const ofFinding = (finding: Finding): readonly MissingId[] => {
    const { publish, handler, stage } = finding;
    const { file, line } = publish.path[0] ?? publish;
    const { destination } = publish;
    const project = projectOf(workspace);
    if (!isPhp(file) && mayHaveIdOnlyInHeader(project, finding) && !hasIdInBody(project, publish)) return [];
    if (isPhp(file) || findBareBody(project, publish) === null)
      return stage === 'legacy' ? withoutId({ ...publish, file, line }, handler.span, 'legacy') : [];
    // A wrapper that passes on only the body loses a header's id.
    const losesHeader = ({ via }: Subscriber): boolean =>
      via !== undefined && /\.(?:content|value|data)\b|toString|parse|decode/.test(textOf(via));
    return subscribersOf({ names: [destination], jobs: publish.jobs, goesToExchange: goesToExchange(finding) }, relying)
      .filter((subscriber) =>
        hasOnlyBody(publish)
          ? subscriber.destination !== null || subscriber.bus === publish.bus
          : losesHeader(subscriber),
      )
      .map((subscriber) => ({ subscriber, file, line, destination, cause: 'no-room', isStored: stage !== 'legacy' }));
  };
  return [
    ...result.findings.filter(isStorable).flatMap(ofFinding),
    ...otherPublishes(result)
      .filter((each) => each.reason === 'no-write' && !isNotification(each))
      .flatMap((each) => withoutId(each, each.handler?.span ?? each.span, 'no-write')),
  ];
}

const remedies: Readonly<Record<MissingId['cause'], string>> = {
  'no-room':
    "Its body is not a JSON object, so it has no place for one. Send an object, or mark the subscriber with '--idempotent <reason>'.",
  'no-scope':
    "The id travels beside the body, and only a 'withInbox' in the subscriber reads it there. Take its inbox back with '--undo --write', run 'outboxify update --join --write', remove the service's 'form' from outboxify.json, and run 'outboxify inbox' again. Keep its consumer name.",
  'body-only':
    "The id travels beside the body, and 'withInbox' is given only the body. Give it the client's whole message; in Nest, '{ payload, context }' with the parameter of '@Ctx()' or '@RabbitRequest()'.",
  wrapper:
    "The id travels beside the body, and the subscriber's wrapper passes only the body. Let it pass 'fromMessage(message, body)', which 'runtime/with-inbox' exports.",
  'no-attributes':
    'The id is an attribute, which SQS returns only on request. Give the consumer "messageAttributeNames: [\'All\']".',
  'php-inbox':
    "The id travels beside the body, where Symfony's inbox does not look. Send 'integrationEvent(message)', which has the id in the body too.",
  elsewhere:
    "The id travels beside the body, and the subscriber's scan does not say that its inbox reads it there. Update outboxify in its project, give 'withInbox' the client's whole message, deploy that, and scan it again.",
  legacy: 'It gets one when its handler is at dual-publish.',
  'no-write':
    "Its publisher writes nothing and is never rewritten: send 'integrationEvent(message)' there, or add a UUID as 'eventId'.",
  'not-updated':
    "The generated code gives an id only to messages that a rewritten handler stores. Run 'outboxify update --write' to give every message one.",
  'skipped-transport':
    "Its transport is in 'outboxify.skipped_transports'. Remove it there. If your EventIdStamp implements only 'StampInterface', every consumer needs that class first.",
};

export function describeMissingId({ subscriber, destination, file, line, cause }: MissingId): string {
  return `${destination === null ? 'The message' : `'${destination}'`} (${file}:${line}) reaches '${subscriber.name}' without an event id, so the inbox cannot drop a copy of it. ${remedies[cause]}`;
}

export function toMissingIdReason(missing: MissingId): Reason {
  return gateReason('message-without-id', describeMissingId(missing));
}
