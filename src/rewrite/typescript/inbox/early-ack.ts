/**
 * Finds subscribers whose message the broker has forgotten before their work is done. An inbox of either kind makes
 * such a message wait in memory for the database, so a restart loses more of them than it does without the inbox.
 */
import type { Subscriber } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import { callsIn, enclosingFunction, isInside, type FunctionNode } from '../../../editing/ast.js';
import { findReachableNodes } from '../../../editing/reachable.js';
import { questionId } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { findInSources, isInSources } from '../reading/code/sources.js';
import { describe, fileOf } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { classifyAnswer, findDoneCallback } from './broker-answers.js';
import { findNestServers } from './nest-servers.js';
import { findSubscribingCall } from './own-queue.js';
import { isEffectless, listLeafCalls } from './reachable-calls.js';

export interface EarlyAck {
  /** The id of the question about it. */
  readonly id: string;
  readonly cause: string;
  /** How to make the broker keep the message until the work is done. */
  readonly advice: string;
}

type Fault = Omit<EarlyAck, 'id'>;

interface Subject {
  readonly code: Code;
  readonly subscriber: Subscriber;
  readonly fn: FunctionNode;
  /** The call by which a wrapper runs the subscriber. */
  readonly via: ts.CallExpression | null;
  /** Whether the subscriber or its wrapper acknowledges messages. */
  readonly acknowledges: boolean;
}

const USE_QUEUE = 'Use a queue or a stream that is acknowledged after the work.';

export function findEarlyAck(code: Code, subscriber: Subscriber): EarlyAck | null {
  const fn = code.functionAt(subscriber.span);
  if (fn?.body === undefined) return null;
  const via = subscriber.via === undefined ? null : code.callAt(subscriber.via);
  const wrapper = via === null ? null : (enclosingFunction(via) ?? via);
  const acknowledges = [fn, wrapper ?? fn].some((each) => reachesAck({ code, subscriber }, each));
  const subject = { code, subscriber, fn, via, acknowledges };
  const fault = findInClient(subject) ?? findAckBeforeWork(subject) ?? findUnawaited(subject);
  return fault === null ? null : { id: questionId('early-ack', subscriber.file, subscriber.name), ...fault };
}

/**
 * The clients that are missing here answer only when the subscriber tells them to, as Pub/Sub does, or when its promise
 * has resolved: Bull, BullMQ, KafkaJS, golevelup and sqs-consumer.
 */
function findInClient(subject: Subject): Fault | null {
  const { code, subscriber, acknowledges } = subject;
  const { bus, name } = subscriber;
  if (bus === 'nest-clientproxy') return findInNest(subject);
  if (bus.startsWith('amqp')) return findInAmqp(subject);
  if (bus === 'node-rdkafka' && !isInSources(code, /enable\.auto\.(?:commit|offset\.store)['"]\s*:\s*['"]?false/))
    return {
      cause: `node-rdkafka commits the offsets of '${name}' without waiting for its work.`,
      advice: "Set 'enable.auto.commit' to false, and commit after the work.",
    };
  if (acknowledges) return null;
  if (bus === 'redis') return { cause: `Redis pub/sub keeps no message for '${name}'.`, advice: USE_QUEUE };
  if (bus === 'nats')
    return {
      cause: `'${name}' acknowledges nothing, so NATS does not keep a message until its work is done.`,
      advice: 'Use a consumer of JetStream with explicit acknowledgements, and acknowledge after the work.',
    };
  if (bus === 'azure-service-bus' && isInSources(code, /\breceiveAndDelete\b/))
    return {
      cause: `In the mode 'receiveAndDelete', Service Bus deletes the messages of '${name}' on delivery.`,
      advice: "Use the mode 'peekLock'.",
    };
  return null;
}

function findInNest({ code, fn, acknowledges }: Subject): Fault | null {
  for (const { transport, noAck, node } of findNestServers(code, fn)) {
    // An interceptor may acknowledge for the subscriber.
    const isAutomatic = noAck ?? !(acknowledges || isInSources(code, /\.ack\(/));
    if (transport === 'RMQ' && isAutomatic)
      return {
        cause: `The RabbitMQ server of ${fileOf(node)} acknowledges on delivery, which is Nest's default.`,
        advice:
          "Give it 'noAck: false' and a 'prefetchCount'. Each of its subscribers then has to acknowledge after its work, with 'context.getChannelRef().ack(context.getMessage())'.",
      };
    if (/^(?:NATS|REDIS|MQTT|TCP)$/.test(transport))
      return {
        cause: `Nest's ${transport} transport (${fileOf(node)}) does not keep a message until its work is done.`,
        advice: USE_QUEUE,
      };
  }
  return null;
}

function findInAmqp({ code, fn, via, acknowledges }: Subject): Fault | null {
  const own = findSubscribingCall((via && enclosingFunction(via)) ?? fn, 'consume');
  // An `ack` under `noAck` closes the channel, so a computed setting is off where the code acknowledges.
  if (acknowledges && !/\bnoAck\s*:\s*true\b/.test(own?.arguments[2]?.getText() ?? '')) return null;
  const calls = own === undefined ? findInSources(code, /\.consume\(/, ts.isCallExpression) : [own];
  const call = calls.find((each) => methodOf(each) === 'consume' && mayHaveNoAck(code, each.arguments[2]));
  if (call === undefined) return null;
  return {
    cause: `${describe(call)} has 'noAck', so RabbitMQ forgets each message on delivery.`,
    advice: "Remove that option, set a prefetch limit, and call 'ack' after the work.",
  };
}

function mayHaveNoAck({ project }: Code, options: ts.Expression | undefined): boolean {
  if (options === undefined) return false;
  const settings = findReachableNodes(project, { file: fileOf(options), node: options })
    .map(({ node }) => node)
    .filter((node) => ts.isObjectLiteralElement(node) && /^['"]?noAck['"]?$/.test(node.name?.getText() ?? ''));
  if (settings.length === 0) return !ts.isObjectLiteralExpression(options) && isSetAround(options);
  return settings.some((each) => !/:\s*false$/.test(each.getText()));
}

/** For options in a local variable or a field. */
function isSetAround(options: ts.Expression): boolean {
  return /\bnoAck['"]?\s*[:=]\s*true\b/.test(options.getSourceFile().text);
}

/** Finds a statement that only acknowledges, with work after it in its block and none before it. */
function findAckBeforeWork(subject: Subject): Fault | null {
  const { fn, via } = subject;
  for (const owner of [fn, via && enclosingFunction(via)]) {
    if (owner?.body === undefined) continue;
    const calls = callsIn(owner.body).filter((call) => enclosingFunction(call) === owner);
    const isWork = (call: ts.CallExpression): boolean => (owner === fn ? doesWork(subject, call) : call === via);
    const work = calls.find(isWork);
    const ack = calls.find((call) => work !== undefined && precedes(call, work) && reachesAck(subject, call));
    if (ack !== undefined)
      return { cause: `${describe(ack)} acknowledges before the work.`, advice: 'Move it behind the work.' };
  }
  return null;
}

/** False for a call in a branch of its own, such as the one for a message that cannot be read. */
function precedes(call: ts.CallExpression, work: ts.Node): boolean {
  const statement = ts.findAncestor(call, ts.isStatement);
  return statement !== undefined && statement.end <= work.pos && isInside(work, statement.parent);
}

function findUnawaited(subject: Subject): Fault | null {
  const { code, subscriber, fn, via } = subject;
  if (via === null || useOf(via).kind !== 'discarded') return null;
  const answersLater = reachesAck(subject, useOf(via).node) || findDoneCallback(code, subscriber, fn) !== null;
  if (answersLater || reachesAck(subject, fn)) return null;
  return {
    cause: `${describe(via)} is not awaited, so its message is acknowledged before the work is done.`,
    advice: 'Await it.',
  };
}

function reachesAck({ code, subscriber }: Pick<Subject, 'code' | 'subscriber'>, node: ts.Node): boolean {
  return listLeafCalls(code, node).some((call) => classifyAnswer(subscriber, call) === 'ack');
}

function doesWork({ code, subscriber }: Subject, call: ts.CallExpression): boolean {
  return listLeafCalls(code, call).some(
    (each) => classifyAnswer(subscriber, each) === null && !isEffectless(code, each),
  );
}
