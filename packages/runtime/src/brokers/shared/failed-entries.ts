// Reads the answer to a batch. SQS, SNS and EventBridge report success, and list the entries that have failed. Bull
// leaves a job that it has not added without an id.

type Fields = Readonly<Record<string, unknown>>;

/** The error of a send whose answer lists failures. It is classified like one that the client has thrown. */
export interface FailedEntries extends Error {
  readonly entryErrors: readonly Error[];
  /** The positions of the messages that the broker has taken. */
  readonly sentPositions: readonly number[];
}

/** Returns null if the broker has taken every entry. `request` is the first argument of the call. */
export function findFailedEntries(answer: unknown, request: unknown): FailedEntries | null {
  const errors = listErrors(answer, request);
  const entryErrors = errors.filter((each): each is Error => each !== null);
  if (entryErrors[0] === undefined) return null;
  const sentPositions = errors.flatMap((each, at) => (each === null ? [at] : []));
  return Object.assign(new Error(entryErrors[0].message), { entryErrors, sentPositions });
}

export function isFailedEntries(error: unknown): error is FailedEntries {
  return Array.isArray(fieldsOf(error)['entryErrors']);
}

/** Returns null or an error for each entry. If their positions are not known, returns only the errors. */
function listErrors(answer: unknown, request: unknown): readonly (Error | null)[] {
  if (Array.isArray(answer)) return answer.map((job) => (isUnadded(fieldsOf(job)) ? toUnconfirmed() : null));
  const { Failed: failed, FailedEntryCount: count, Entries: results } = fieldsOf(answer);
  if (Number(count) > 0) {
    const errors = listOf(results).map(({ ErrorCode: code, ErrorMessage: text }) =>
      code ? toError(code, text) : null,
    );
    return errors.some(Boolean) ? errors : [toUnconfirmed()];
  }
  const byId = new Map(
    listOf(failed).map((each) => [each['Id'], toError(each['Code'], each['Message'], each['SenderFault'])]),
  );
  if (byId.size === 0) return [];
  // Version 3 of the SDK has the parameters in a command.
  const parameters = fieldsOf(fieldsOf(request)['input'] ?? request);
  const errors = listOf(parameters['Entries'] ?? parameters['PublishBatchRequestEntries']).map(
    ({ Id: id }) => byId.get(id) ?? null,
  );
  return errors.filter(Boolean).length === byId.size ? errors : Array.from(byId.values());
}

/** An entry has no status, so it gets the one that a whole request would have. */
function toError(code: unknown, text: unknown, isSenderFault?: unknown): Error {
  if (typeof code !== 'string') return toUnconfirmed();
  const isThrottled = /Throttl|TooManyRequests|LimitExceeded|OverLimit|SlowDown/.test(code);
  const isOfServer = isSenderFault === false || /^(?:Internal|ServiceUnavailable)/.test(code);
  const status = isThrottled ? 429 : isOfServer ? 500 : 400;
  return Object.assign(new Error(`${code}: ${typeof text === 'string' ? text : ''}`), { code, status });
}

function toUnconfirmed(): Error {
  return Object.assign(new Error('the client has not confirmed a send'), { status: 500 });
}

function isUnadded(job: Fields): boolean {
  return 'queue' in job && (job['id'] ?? null) === null;
}

function listOf(value: unknown): readonly Fields[] {
  return Array.isArray(value) ? value.map(fieldsOf) : [];
}

function fieldsOf(value: unknown): Fields {
  return Object(value) as Fields;
}
