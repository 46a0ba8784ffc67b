import { UsageError } from '../../core/errors.js';
import type { ExitCode } from '../../core/exit-code.js';
import type { Subscriber } from '../../core/finding.js';
import { nearestNames } from '../../core/nearest.js';
import { isAt } from '../../core/subject.js';
import { prepareInbox } from '../../rewrite/execute.js';
import { analyseProject } from '../analyse.js';
import { assertProject, assertServices, openContext } from '../context.js';
import type { InboxOptions } from '../options.js';
import { assertAnswersFit, parseAnswers } from '../rewrite/answers.js';
import { finishChange, undoChange } from '../rewrite/change.js';

/** `outboxify inbox <subscriber>` */
export async function runInbox(options: InboxOptions): Promise<ExitCode> {
  const context = await openContext(options);
  if (options.undo === true) return undoChange(context, options, options.subscriber, ['inbox']);
  if (options.idempotent?.trim() === '')
    throw new UsageError("'--idempotent' needs a reason.", {
      code: 'answer-invalid',
      hint: "Say why a second delivery does no harm, as in --idempotent 'it only sets a status'.",
    });
  const answers = parseAnswers(options.answer);
  assertProject(context);
  assertServices(context);
  const { workspace, config, out } = context;
  const analysis = await analyseProject(context);
  const subscriber = findSubscriber(analysis.result.subscribers, options.subscriber);
  out.progress('Preparing and checking the change…');
  const prepared = await prepareInbox({ workspace, config, analysis }, subscriber, {
    answers,
    ...(options.idempotent === undefined ? {} : { idempotent: options.idempotent }),
  });
  out.progress(null);
  assertAnswersFit(answers, prepared);
  return finishChange(context, options, prepared, {
    name: subscriber.name,
    file: subscriber.file,
    destination: subscriber.destination,
    stage: 'inbox',
    id: null,
    subject: `inbox: ${subscriber.name}${subscriber.destination === null ? '' : ` (${subscriber.destination})`}`,
    force: undefined,
  });
}

function findSubscriber(subscribers: readonly Subscriber[], subject: string): Subscriber {
  const matches: readonly ((subscriber: Subscriber) => boolean)[] = [
    ({ name }) => name === subject,
    ({ file, name }) => `${file}#${name}` === subject,
    ({ name }) => name.split('.').at(-1) === subject,
    ({ destination }) => destination === subject,
    ({ file, destination }) => `${file}#${destination ?? ''}` === subject,
    (subscriber) => isAt(subject, subscriber),
  ];
  for (const isMatch of matches) {
    const found = subscribers.filter(isMatch);
    const [first, second] = found;
    if (first === undefined) continue;
    if (second === undefined || (second.file === first.file && second.span.start === first.span.start)) return first;
    throw new UsageError(
      `'${subject}' is the name of several subscribers: ${distinct(first, second)} and ${distinct(second, first)}.`,
      { code: 'ambiguous-subscriber', hint: `Name one as '${distinct(first, second)}'.` },
    );
  }
  const near = nearestNames(subject, [...new Set(subscribers.map(({ name }) => name))]);
  const meant = near.length > 0 ? `Did you mean ${near.map((name) => `'${name}'`).join(' or ')}? ` : '';
  throw new UsageError(`No subscriber is called '${subject}'.`, {
    code: 'unknown-subscriber',
    hint: `${meant}'outboxify scan --format json' lists them.`,
  });
}

/** What tells a subscriber from another: its file and name, or what it subscribes to, or its line. */
function distinct({ file, name, destination, line }: Subscriber, other: Subscriber): string {
  if (file !== other.file || name !== other.name) return `${file}#${name}`;
  return destination === null || destination === other.destination ? `${file}:${line}` : `${file}#${destination}`;
}
