/** Why a message has the protection `conditional` or `gap`, for reports and JSON. */
import { formatCode } from './cited-code.js';
import type { Place } from './place.js';
import { canLoseEvent } from './protection.js';
import type { MessageRecord } from './rewrite-record.js';

/** The place is that of the code which the sentence is about. */
export interface Cause extends Place {
  readonly message: string;
}

/** A fact without a place gets the line of its publish. */
export function listCauses(messages: readonly MessageRecord[]): readonly Cause[] {
  const causes = messages
    .filter(({ protection }) => canLoseEvent(protection))
    .flatMap(({ protection, cause: { calls, facts }, file, line }): readonly Cause[] => {
      const verb = protection === 'gap' ? 'has to' : 'may';
      return [
        ...calls.map((call) => ({
          message: `The write ${verb} commit at ${formatCode(call)}.`,
          file: call.file,
          line: call.line,
        })),
        ...facts.map(({ text, place = { file, line } }) => ({
          message: text,
          file: place.file,
          line: place.line,
        })),
      ];
    });
  return [...new Map(causes.map((each) => [each.message, each])).values()];
}

/** Adds the place to a sentence that does not have it. */
export function formatCause({ message, file, line }: Cause): string {
  return message.includes(`${file}:${line}`) ? message : `${message} (${file}:${line})`;
}
