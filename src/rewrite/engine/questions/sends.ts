/**
 * The wording of the questions that arise when a rewrite moves a send behind the commit. The code after the publish
 * then no longer gets the broker's answer or its error.
 *
 * The rules that ask them are in `typescript/` and `php/`, and kinds.ts has an example for each kind. Parameters such
 * as `call` and `publish` are quoted code or its place.
 */
import type { Choice } from '../../../core/outcome.js';
import type { Wording } from '../verdict.js';

export function mixedSendsText(caught: string, uncaught: string): string {
  return `A failed send is caught for ${caught} and thrown for ${uncaught}. A scope treats all alike. May the code go on after either?`;
}

export function skippedReactionText(reaction: string, publish: string): string {
  return `${reaction} no longer runs when the send of ${publish} fails. May the code go on as if it had succeeded?`;
}

export const PHP_GO_ON: Choice = {
  value: 'go-on',
  text: 'A failed send is only logged: the write stands, and no fallback, compensation or error response follows. A stored message waits until the relay runs after the cut-over, and one that the scope does not store is lost.',
};

export function resultQuestion({
  call,
  reader,
  changes,
}: Readonly<{ call: string; reader: string; changes: string }>): Wording {
  return {
    text: `The result of ${call} reaches ${reader}, and the broker answers only after the commit. Is a placeholder enough for whoever gets it?`,
    choices: [{ value: 'stand-in', text: changes }],
  };
}

export function confirmQuestion(call: string, change: string): Wording {
  return {
    text: `The code waits for the broker to confirm ${call}, which it does only after the commit. May the code go on without that?`,
    choices: [{ value: 'go-on', text: `The callback ${change} The caller no longer gets that error.` }],
  };
}

export function skipQuestion(guard: string): Wording {
  return {
    text: `${guard} skips the publish while the client is missing or not connected. May the write then commit without its event?`,
    choices: [
      {
        value: 'as-today',
        text: "The event is then neither stored nor sent, as today, and 'scan' and 'status' do not show that. To keep events while the broker is down, remove the check instead.",
      },
    ],
  };
}

export function sendModeQuestion(call: string): Wording {
  return {
    text: `Messages like that of ${call} are published on several paths, which differ in whether they wait for the send or catch its error. The scope cannot tell them apart. How should it treat all of them?`,
    choices: [
      {
        value: 'log',
        text: 'The handler waits for each send, also where it did not. A failure is logged and no longer reaches the caller; the message waits in the outbox until recovery sends it.',
      },
      {
        value: 'throw',
        text: 'The handler waits for each send, and throws a failure after the commit, also one that is caught or ignored today.',
      },
      {
        value: 'background',
        text: 'The handler waits for no send. A failure is logged; the message waits in the outbox until recovery sends it.',
      },
    ],
  };
}

export function orderQuestion({
  write,
  publish,
  ignoresJobId,
  jobIdChanges,
}: Readonly<{ write: string; publish: string; ignoresJobId: boolean; jobIdChanges: string }>): Wording {
  return {
    text: `${write} runs only after the broker has answered ${publish}. May it commit before the message is sent?`,
    choices: [
      {
        value: 'commit-first',
        text: `The write commits even if the broker is down. The message then waits in the outbox until recovery sends it, so a row can say that it is sent before it is.${ignoresJobId ? '' : ` ${jobIdChanges}`}`,
      },
    ],
  };
}

export function publishFirstQuestion(publish: string, write: string): Wording {
  return {
    text: `The publish at ${publish} comes before the write at ${write}. May its message wait until that write has committed?`,
    choices: [
      {
        value: 'commit-first',
        text: 'The writes and the message commit together, and the message is sent after that. If a write fails, it is not sent.',
      },
    ],
  };
}
