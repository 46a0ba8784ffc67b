/**
 * The wording of the questions about giving a subscriber an inbox, which records each message's id in the transaction
 * of its work and skips a second copy. The rules that ask them are in `typescript/` and `php/`, and kinds.ts has an
 * example for each kind.
 *
 * A `…Question` is a whole question. A `…Text` is only its text, to which the rule adds the `Choice` constants that
 * apply.
 */
import type { Choice } from '../../../core/outcome.js';
import type { Wording } from '../verdict.js';

export function phpEffectText(name: string): string {
  return `'${name}' writes nothing to the service's database, so its effect cannot commit with an inbox record. How should it bear a second delivery?`;
}

export function sharedMethodQuestion(method: string): Wording {
  return {
    text: `Several classes or services share ${method}, and with it one name in the inbox. Does Messenger itself call each of them? If not, give each a method of its own.`,
    choices: [
      {
        value: 'yes',
        text: 'The inbox tells them apart by their class and alias. Where it cannot, only the first does its work, without an error.',
      },
    ],
  };
}

export const PHP_IDEMPOTENT: Choice = {
  value: 'idempotent',
  text: "The handler only gets a comment, and runs again for each copy: a mail or a payment in it is repeated. '--idempotent <reason>' says why that does no harm.",
};

export const PHP_RECORD_AFTER: Choice = {
  value: 'record-after',
  text: 'The record commits after the work, and a transaction is open meanwhile. A duplicate is skipped, but after a crash or a failed commit the retry repeats the effect: a second payment, a second mail.',
};

export function eventIdQuestion(host: string): Wording {
  return {
    text: `${host} uses a field 'eventId'. Does that identify the message, and not something that the message is about? If not, rename it.`,
    choices: [
      {
        value: 'yes',
        text: "A message whose 'eventId' has been seen before is skipped. If two different messages can share that value, the second is lost.",
      },
    ],
  };
}

export function copiedIdQuestion(publish: string, worker: string): Wording {
  return {
    text: `${publish} in '${worker}' copies fields into several messages, and may copy an 'eventId' with them. Does each get an id of its own? If not, give '${worker}' its inbox first, or send 'integrationEvent(message)' there.`,
    choices: [
      {
        value: 'yes',
        text: "Of the messages that do share an 'eventId', only the first is processed. The others are lost without an error.",
      },
    ],
  };
}

export function progressQuestion(write: string): Wording {
  return {
    text: `${write} appears to save the progress of long work, which the inbox would hold in one transaction. May others miss it until the work has ended? If not, make the work safe to repeat, and use '--idempotent <reason>'.`,
    choices: [
      {
        value: 'miss',
        text: 'Nobody sees the progress before the end, and a crash undoes all of it. The row stays locked meanwhile, so a request that cancels the work waits until it is over.',
      },
    ],
  };
}

export function subscriptionsQuestion(name: string, varying: string): Wording {
  return {
    text: `'${name}' may be subscribed several times, with a different ${varying}, and all share one name in the inbox. Does each event reach only one of them? If not, give each a function of its own.`,
    choices: [
      {
        value: 'yes',
        text: 'An event that one subscription has processed is skipped by all the others, whose work for it is lost.',
      },
    ],
  };
}

export function broadcastQuestion(name: string): Wording {
  return {
    text: `The broker of '${name}' hands each message to every replica, and all replicas share the inbox. Is it enough that one of them handles it? If not, and a second copy does no harm, use '--idempotent <reason>'.`,
    choices: [
      {
        value: 'yes',
        text: 'Only one replica runs the work. Whatever it does in memory, such as clearing a cache or telling a socket, the others miss.',
      },
    ],
  };
}

export function earlyAckQuestion({ cause, advice }: { readonly cause: string; readonly advice: string }): Wording {
  return {
    text: `${cause} With an inbox, each message also waits in memory for the database, so a restart loses more of them. To prevent that: ${advice} If a second copy does no harm, use '--idempotent <reason>'. Is a duplicate worse here than a lost message?`,
    choices: [
      {
        value: 'accept-loss',
        text: 'Copies are skipped. A restart or a crash loses every message that waits for the inbox, which under load can be thousands.',
      },
    ],
  };
}

export function effectText(name: string, obstacle: string): string {
  return `'${name}' writes nothing to the service's database, so its effect cannot commit with an inbox record. How should it bear a second delivery?${obstacle}`;
}

export const RECORD_AFTER: Choice = {
  value: 'record-after',
  text: 'The record commits after the work, and a transaction is open meanwhile. A duplicate is skipped, but a crash between the two repeats the effect. Work that only ends after the subscriber has returned is lost if it fails.',
};

export const RECORD_BEFORE: Choice = {
  value: 'record-before',
  text: 'The record commits before the work. The effect is never repeated, but a crash or an error in the work loses it.',
};

export const IDEMPOTENT: Choice = {
  value: 'idempotent',
  text: "A second delivery does no harm. The subscriber only gets a comment; '--idempotent <reason>' says why. It gets every event twice from the cut-over until outbox-only, and repeats its effect each time.",
};

export function otherDatabaseQuestion(write: string): Wording {
  return {
    text: `${write} writes to another database, so it cannot commit with the inbox record. May it stay outside the transaction?`,
    choices: [
      {
        value: 'yes',
        text: 'A duplicate skips it. After a crash or an error before the commit it stays, although the rest is rolled back, and the redelivery does it a second time.',
      },
    ],
  };
}

export function resultQuestion(reader: string, name: string): Wording {
  return {
    text: `${reader}. May '${name}' return nothing for a duplicate?`,
    choices: [
      {
        value: 'none',
        text: 'A duplicate resolves to undefined, whatever the declared type says. So does a job that runs again because its worker died after the commit. Code that reads a field of the result then throws, and code that acknowledges by it can bring the message back for ever.',
      },
    ],
  };
}

export const COMMIT_BEFORE_RECORD: Choice = {
  value: 'commit-before',
  text: 'What was written before the call is committed first, as it is today. The inbox record commits with what follows the last such call. A redelivery after a crash or a failure repeats all of the work, and a copy of the message that arrives meanwhile can repeat what comes before that call, even after the rest is done. Only one of the two does the rest, with what its own first part has found.',
};

export function retryQuestion(condition: string): Wording {
  return {
    text: `${condition} tells a retry from the first attempt. Does a retry make every write that the first attempt makes?`,
    choices: [
      {
        value: 'yes',
        text: 'An attempt that fails leaves none of its writes. A write that only the first attempt makes is then lost.',
      },
    ],
  };
}

export function swallowedText(call: string, clause: string): string {
  return `If ${call} fails today, the writes before it stay, and ${clause} goes on as if the message were done. May that failure undo them?`;
}

export const ROLL_BACK_DELIVERY: Choice = {
  value: 'roll-back',
  text: "All writes are rolled back, and the message does not come again. A 'catch' that throws, or rejects the message, would have it repeated.",
};
