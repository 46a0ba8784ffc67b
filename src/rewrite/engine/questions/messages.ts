/**
 * The wording of the questions about a message and its delivery: whether it can be stored, whether subscribers can
 * recognise a second copy, and how the relay reaches the broker.
 *
 * The rules that ask them are in `typescript/` and `php/`, and kinds.ts has an example for each kind. Parameters such
 * as `call` are quoted code with its place. `position` is an ordinal that precedes the word "argument".
 */
import type { Choice } from '../../../core/outcome.js';
import type { Wording } from '../verdict.js';

export function integrationEventQuestion(message: string, readers: string): Wording {
  return {
    text: `These get the integration event in place of '${message}': ${readers}. Are they ready for it?`,
    choices: [
      {
        value: 'yes',
        text: "What looks for the old class no longer finds it in the relay's copy. A consumer or serializer that does not know the new class rejects that copy, and at outbox-only the message is lost.",
      },
    ],
  };
}

export function entityQuestion(message: string, entity: string): Wording {
  return {
    text: `'${message}' holds the entity '${entity}'. May the outbox store it, with its loaded relations? It is safer to give the message the entity's id.`,
    choices: [
      {
        value: 'store',
        text: 'The row holds a copy of all that the entity refers to, also secrets and personal data. A value that cannot be stored fails the request with its write, and the relay cannot deliver a class that neither a property type nor a route names.',
      },
    ],
  };
}

export function secondLevelCacheQuestion(entity: string): Wording {
  return {
    text: `Doctrine's second-level cache has '${entity}', and a flush will fill it just before the commit. May other requests see the change that early?`,
    choices: [
      {
        value: 'before-commit',
        text: 'If the commit fails or the process dies before it, the cache shows a change that the database lacks, until that entry expires.',
      },
    ],
  };
}

export function eventIdQuestion(message: string, file: string): Wording {
  return {
    text: `'${message}' (${file}) has an 'eventId'. Does that identify the message, and not something that the message is about? If not, rename it.`,
    choices: [
      {
        value: 'yes',
        text: "An inbox skips a message whose 'eventId' it has seen before. If different messages share one, all but the first are lost without an error.",
      },
    ],
  };
}

export function consumerQuestion(message: string, stamp: string): Wording {
  return {
    text: `No handler of this service consumes '${message}'. It will carry a '${stamp}', and Messenger rejects a message with a stamp whose class is missing. Does each consumer have that class, or ignore stamps?`,
    choices: [
      {
        value: 'yes',
        text: 'Each message gets the stamp. A consumer that lacks its class rejects every message, and those are lost. Deploy the consumers first.',
      },
    ],
  };
}

export function clientDuplicatesText({ call, isAmqp }: Readonly<{ call: string; isAmqp: boolean }>): string {
  const ids = isAmqp
    ? "Both copies have one 'message_id', but no generated inbox reads it"
    : "Consumers cannot tell the relay's copy from the original";
  return `${call} publishes without Messenger. ${ids}. Do its consumers bear each message twice?`;
}

export const BEAR_DUPLICATES: Choice = {
  value: 'yes',
  text: 'A message arrives twice whenever it is resent, as after a crash. Nothing can skip the copy, so its consumer repeats the work.',
};

export const MAIL_DUPLICATES: Wording = {
  text: "The outbox would store the queued mail, and Symfony's own handler has no inbox. May a mail of this application go out twice after a crash? If not, dispatch a message of your own, and send the mail from a handler with an inbox.",
  choices: [
    {
      value: 'yes',
      text: 'A crash no longer loses the mail. If the process dies just after it has queued the mail, recovery queues it again, and the recipient gets both.',
    },
  ],
};

export function portDuplicatesText(message: string, port: string): string {
  return `'${message}' has no 'eventId', and '${port}' carries no stamp, so consumers cannot tell the relay's copy from the original. Do they bear each message twice? If not, give the class an 'eventId' first.`;
}

export function connectionQuestion({
  transport,
  one,
  other,
  call,
  name,
  variable,
  consequence,
}: Readonly<{
  transport: string;
  one: string;
  other: string;
  call: string;
  name: string;
  variable: string;
  consequence: string;
}>): Wording {
  return {
    text: `The service has several connections for ${transport}, such as ${one} and ${other}. Which connection of the relay leads to the same place as ${call}?`,
    choices: [
      {
        value: 'own',
        text: `One of its own, '${name}', which 'outboxify relay --write' adds. The relay does not start without ${variable}. If that leads elsewhere, ${consequence}.`,
      },
      {
        value: 'default',
        text: `The usual one, which all routes without a 'connection' share. If that leads elsewhere, ${consequence}.`,
      },
    ],
  };
}

const REPEATS =
  "The arguments are stored, and the relay repeats the call with the message as JSON and its dates: an ObjectId arrives as text, and a delay counts from the relay's call. The relay runs no start-up code, so connect or start the client in the route's 'findClient'.";

export function repeatQuestion({
  call,
  lacksId,
  caveat,
}: Readonly<{ call: string; lacksId: boolean; caveat: string }>): Wording {
  const copies = lacksId
    ? ''
    : "A message that is one JSON object gains 'eventId', which they have to allow. outboxify may neither find its subscribers nor give them an inbox, so they have to drop the copy themselves. ";
  return {
    text: `To resend the event, the outbox would repeat ${call}. Can its subscribers take each message twice, as they can after a crash?`,
    choices: [{ value: 'yes', text: `${REPEATS} ${copies}${caveat}`.trim() }],
  };
}

export function entryQuestion({
  call,
  position,
  isConfirmed,
  loss,
}: Readonly<{ call: string; position: string; isConfirmed: boolean; loss: string }>): Wording {
  return {
    text: `${call} can be captured only as a whole. Does it do nothing but publish its ${position}argument as JSON, with an added field 'eventId' and nothing else of the request? ${askAboutResolved(isConfirmed)}`,
    choices: [
      {
        value: 'yes',
        text: `${REPEATS} A row counts as sent when the function has resolved. ${loss} If it drops 'eventId', subscribers process the event twice.`,
      },
    ],
  };
}

/** Like `entryQuestion`, for a function that makes its message itself, as from an id. */
export function ownMessageQuestion({
  call,
  isConfirmed,
  loss,
}: Readonly<{ call: string; isConfirmed: boolean; loss: string }>): Wording {
  return {
    text: `${call} can be captured only as a whole. May it run twice, late, and outside the request? ${askAboutResolved(isConfirmed)}`,
    choices: [
      {
        value: 'yes',
        text: `${REPEATS} A row counts as sent when the function has resolved. ${loss} Its message carries no event id.`,
      },
      { value: 'no', text: 'Its message cannot be stored either, so the handler is refused.' },
    ],
  };
}

function askAboutResolved(isConfirmed: boolean): string {
  return `And may an event count as sent once the call has resolved${isConfirmed ? '' : ', although the broker may not have it yet'}?`;
}

export function packageQuestion(call: string, position: string): Wording {
  return {
    text: `No adapter knows ${call}. Does it only publish its ${position}argument as JSON, pass an added field 'eventId' on to subscribers, and resolve once the broker has the message?`,
    choices: [
      {
        value: 'yes',
        text: "The arguments are stored, and the relay repeats the call with the message as plain JSON. If the client has to be connected first, do that in the route's 'findClient'. If the package hides a failure, the event counts as sent and is lost; if it drops 'eventId', subscribers process it twice.",
      },
    ],
  };
}

export function bullmqProQuestion(name: string): Wording {
  return {
    text: `'${name}' uses BullMQ Pro, and the generated relay adds jobs with BullMQ. Will you change its queue class?`,
    choices: [
      {
        value: 'by-hand',
        text: "Until its 'bullmq-publisher' makes a 'QueuePro', the relay's jobs ignore 'group', and so its order and rate limits.",
      },
    ],
  };
}

export function clientQuestion(call: string, client: string): Wording {
  return {
    text: `The relay has to repeat ${call}, and the source does not show how it can get ${client}. Is that the same client for every request, and will you tell the relay where it is?`,
    choices: [
      {
        value: 'by-hand',
        text: "The route gets a 'findClient' that throws, for you to fill in. The handler works at once, but the relay cannot send this event, and may not start, until you have. If you return another client, the relay's copies go to the wrong broker.",
      },
    ],
  };
}

export function snsStructureQuestion(call: string): Wording {
  return {
    text: `${call} has a text for each protocol, and SNS delivers those without attributes. Does every subscriber that must not get a duplicate get a JSON object?`,
    choices: [
      {
        value: 'yes',
        text: 'The id goes into each such object. Any other text has none: at dual-publish, its subscribers get every event twice, and no inbox can tell.',
      },
    ],
  };
}
