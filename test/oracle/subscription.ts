import { all, type Program, type Subscription } from './grammar.js';

export interface Parts {
  /** The statements, with `%rest` where an early acknowledgement and the last write go. */
  readonly work: string;
  readonly lastWrite: string;
  readonly failureWrite: string;
  /** An expression for `database` of `withInbox`. */
  readonly database: string;
  /** Writes the subscriber as a person would give it an inbox. */
  readonly isScoped: boolean;
}

const ack = 'channel.ack(msg)';
const innerAck = (isScoped: boolean): string => `${isScoped ? `afterCommit(() => ${ack})` : ack};`;

/** How work that stands in the client's callback ends early. */
export function earlyReturn({ source }: Subscription, isScoped: boolean): string {
  return source === 'amqp' ? `{\n${innerAck(isScoped)}\nreturn;\n}` : 'return;';
}

/** Returns the statement that hands the subscriber to its client. */
export function renderSubscription({ seed, body }: Program, subscription: Subscription, parts: Parts): string {
  const { source, isInline, acksEarly, nacks } = subscription;
  const { isScoped, database, lastWrite } = parts;
  const acksInside =
    source === 'amqp' && (acksEarly || (isInline && all(body).some(({ kind }) => kind.endsWith('return'))));
  const rest = `${acksInside ? `\n${innerAck(isScoped)}` : ''}${acksEarly ? `\n${lastWrite}` : ''}`;
  const plain = parts.work.replace('\n%rest', rest);
  const message = { amqp: 'msg', kafka: '{ message }', bullmq: 'job' }[source];
  const options = `consumer: 'orders.${seed}', message: ${message}, database: () => ${database}, savepoints: true`;
  const work = isScoped
    ? `await withInbox({ ${options}${acksInside ? `, onDuplicate: () => ${ack}` : ''} }, async () => {\n${plain}\n});`
    : plain;
  if (source === 'bullmq')
    return `new Worker('orders-${seed}', async (job) => {\nconst input = job.data;\n${work}\n});`;
  if (source === 'kafka') {
    const callback = `async ({ message }) => {\nconst input = JSON.parse(String(message.value));\n${work}\n}`;
    return `await consumer.subscribe({ topics: ['orders-${seed}'] });\nawait consumer.run({\neachMessage: ${callback},\n});`;
  }
  const handling = `const input = JSON.parse(msg.content.toString());\n${work}${acksInside ? '' : `\n${ack};`}`;
  const guarded = nacks
    ? `try {\n${handling}\n} catch (error) {\nconsole.error(error);\n${subscription.recordsFailure ? `${parts.failureWrite}\n` : ''}channel.nack(msg);\n}`
    : handling;
  return `await channel.consume('orders-${seed}', async (msg) => {\nif (msg === null) return;\n${guarded}\n});`;
}
