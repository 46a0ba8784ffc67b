/**
 * The wording of the questions about what an error does once writes share a transaction. A write that survives a later
 * `throw` today would be rolled back, and a `catch` would no longer see a failed send. The rules that ask them are in
 * `typescript/` and `php/`, and kinds.ts has an example for each kind.
 *
 * A `…Question` is a whole question. A `…Text` is only its text, to which the rule adds the `Choice` constants that
 * apply. Parameters such as `call` and `write` are quoted code with its place.
 */
import type { Choice } from '../../../core/outcome.js';
import type { Wording } from '../verdict.js';

export function batchText(loop: string): string {
  return `${loop} commits round by round today. May all rounds become one transaction?`;
}

export const PHP_ONE_TRANSACTION: Choice = {
  value: 'one-transaction',
  text: 'Nothing is committed or sent before the last round. Locks are held until then, so other requests may wait or deadlock. One bad row undoes all rounds, and a retry repeats what they did outside the database.',
};

export const PHP_EACH_BATCH: Choice = {
  value: 'each-batch',
  text: 'Each batch commits as it does today, with the messages up to there. A crash or a failure leaves the earlier writes without the messages that would have followed, and the earlier messages without what was not yet flushed.',
};

export function closedText(clause: string, cause: string): string {
  return `${clause} goes on after an error, as from ${cause}. The scope would then have rolled its writes back and closed the entity manager. Can the code that follows do without it? If not, move the 'try' into the scope, or call 'resetManager' there.`;
}

export const PHP_CLOSE: Choice = {
  value: 'yes',
  text: "After such an error the writes are undone, and every later 'persist' or 'flush' of this request or command throws. A failure that the code records is lost, and so are the remaining rounds of a loop.",
};

export function phpThrowText({
  statement,
  via,
  recordsNothing,
}: Readonly<{ statement: string; via: string; recordsNothing: boolean }>): string {
  const question = recordsNothing
    ? 'can run after a write or a publish, which stands today. May it roll that back?'
    : "is in a 'finally', so it also writes after an error, and that write stands today. May the error roll it back?";
  return `${statement}${via} ${question}`;
}

export const PHP_KEEP: Choice = {
  value: 'keep',
  text: 'After an error, the scope commits what was written and dispatched so far and throws the error on. An error between a write and its publish still leaves that write without its event, and one between a publish and its flush the event without its write, as it does today; a crash does neither. A deadlock, a lost connection, or on PostgreSQL a failed query outside a flush, still rolls everything back and closes the entity manager, and a write or a dispatch after it throws an error of its own.',
};

export const PHP_ROLL_BACK: Choice = {
  value: 'roll-back',
  text: 'An error undoes every write since the last commit, also a failure state, an attempt counter or the record of a payment that was made, so a retry starts from there. None of their messages is sent, and the entity manager is closed.',
};

export function returnQuestion(exit: string): Wording {
  const cause = `The 'try' around ${exit} does not await that value today.`;
  return {
    cause,
    text: `${cause} May it?`,
    choices: [
      {
        value: 'await',
        text: "If the promise rejects, the 'catch' gets the error, which goes straight to the caller today. A 'finally' runs after the promise has settled.",
      },
    ],
  };
}

export function skippedCatchQuestion(change: string, statement: string): Wording {
  return {
    text: `${change} (${statement}). May the handler go on as if it had succeeded?`,
    choices: [
      {
        value: 'go-on',
        text: 'A failed send is logged, and the message waits in the outbox until recovery sends it. What the catch does today, such as undoing the write or telling the caller, no longer happens.',
      },
    ],
  };
}

export function commitQuestion(write: string): Wording {
  return {
    text: `Today a 'catch' takes the error if ${write} fails. The commit now follows that 'catch'. Is an error that this function throws handled?`,
    choices: [
      {
        value: 'throw',
        text: 'If the commit fails, the function throws. Express 4, a timer or an event emitter would not handle that, and Node ends the process.',
      },
    ],
  };
}

export function compensationQuestion({
  response,
  publish,
  isSubscriber,
}: Readonly<{ response: string; publish: string; isSubscriber: boolean }>): Wording {
  return {
    text: `${response} no longer runs when the send of ${publish} fails. May the write before it stand?`,
    choices: [
      {
        value: 'go-on',
        text: `The message waits in the outbox until recovery sends it. What the catch does today, such as undoing the write or recording a failure, no longer happens.${isSubscriber ? ' The error is logged, and the delivery counts as processed.' : ''}`,
      },
    ],
  };
}

export function outcomeQuestion(reader: string): Wording {
  return {
    text: `${reader} no longer tells when the send fails. May the handler go on as if it had succeeded?`,
    choices: [
      {
        value: 'go-on',
        text: 'It reports success once the message is stored. A failed send is logged, and the message waits in the outbox until recovery sends it.',
      },
    ],
  };
}

export function throwText(call: string, question: string): string {
  return `${call} can run after a write, which stays committed today. ${question}`;
}

export const ROLL_BACK: Choice = {
  value: 'roll-back',
  text: 'A throw after the write undoes the write, and no message is sent. A write that is meant to outlast the error, such as a failed status or a count of attempts, is lost.',
};

export const KEEP: Choice = {
  value: 'keep',
  text: 'After an error the scope commits what was written and published so far, and throws it on. As today, an error between a write and its publish leaves that write without its event. Only if the transaction itself has failed, as after a lost connection, a deadlock or an error of the MongoDB server, is everything rolled back.',
};

export function failureQuestion(call: string): Wording {
  return {
    text: `The error of ${call} is caught, and there are no savepoints to go on from. May an error of the server, such as a duplicate key, fail the whole function?`,
    choices: [
      {
        value: 'roll-back',
        text: 'All writes are rolled back, and the function throws the error although it was caught. If no caller handles that, it can end the process; a message can come back for ever.',
      },
    ],
  };
}

export function tableLockQuestion(call: string): Wording {
  return {
    text: `${call} locks a table or view until its own transaction ends. May the lock last until the last publish?`,
    choices: [
      {
        value: 'hold',
        text: 'Whoever needs that lock waits until the scope has committed. If one of them holds a row that this work needs later, the two deadlock and one fails.',
      },
    ],
  };
}

export function failureText({ call, canFail }: Readonly<{ call: string; canFail: boolean }>): string {
  const question = canFail ? 'May that failure fail the whole handler?' : 'May that stay so?';
  return `If ${call} fails today, the error is caught, the earlier write stays and its event is lost. ${question}`;
}

export function unawaitedText({ call, isDiscarded }: Readonly<{ call: string; isDiscarded: boolean }>): string {
  return `${call} uses the database and is not awaited${isDiscarded ? '' : ' where it stands'}. May the handler wait for it?`;
}

export const FAIL: Choice = {
  value: 'roll-back',
  text: 'The earlier write is rolled back, and the handler throws the error although it was caught. If no caller handles that, it can end the process.',
};

export const KEEP_WITHOUT_EVENT: Choice = {
  value: 'keep',
  text: 'The error stays caught, and the earlier write commits without its event, as it does today.',
};
