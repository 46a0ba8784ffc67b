import { withoutQuotedValues } from '../../common/error-text.js';
import { reasonOf } from './publisher.js';

/** Like `reasonOf`, without a quoted payload or the password of a URL. Use it for a client's error that is stored or logged. */
export function safeReasonOf(error: unknown): string {
  const reason = withoutQuotedValues(reasonOf(error));
  return reason.replace(/(:\/\/[^\s:/@]*:)\S*@/g, '$1***@');
}
