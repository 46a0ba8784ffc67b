// Hooks `net.Socket`. `write` and `end` run in the writer's async context, so they note what the bytes wait for. The
// bytes then wait in `_write` and `_writev`. Corking the socket would not do, because `http` uncorks it.
import { Socket } from 'net';
import { TLSSocket } from 'tls';
import { propertyOf } from '../common/reflection.js';
import { hookMethod, runDelayed } from './methods.js';
import type { Hook, Method } from './methods.js';
import { SocketQueue } from './socket-queue.js';
import type { Chunk, Done, Part, WriteChunks } from './socket-queue.js';
import { findWait, isHolding } from './waits.js';

const queues = new WeakMap<object, SocketQueue>();
/** The bytes that were waiting when a socket was destroyed. */
const lastParts = new WeakMap<Socket, readonly Part[]>();

export function hookSockets(): void {
  const { prototype } = Socket;
  const write = bindWrite(propertyOf(prototype, '_write') as Method, propertyOf(prototype, '_writev') as Method);
  const mark: Hook<Socket> = (socket, args, original) => {
    if (isHolding() && !isStandardStream(socket)) {
      const queue = queues.get(socket) ?? new SocketQueue(socket, write);
      queues.set(socket, queue);
      queue.mark(isMongodbHandshake(args[0]) ? null : findWait(queue));
    }
    return original.apply(socket, args);
  };
  hookMethod(
    prototype,
    '_write',
    delay((args) => [{ chunk: args[0], encoding: args[1] }]),
  );
  hookMethod(
    prototype,
    '_writev',
    delay((args) => args[0] as Chunk[]),
  );
  hookMethod(prototype, '_final', delayEnd);
  hookMethod(prototype, 'destroy', keepWaitingBytes);
  hookMethod<Socket>(prototype, '_destroy', (socket, args, original) =>
    writeLastParts(socket, write, () => original.apply(socket, args)),
  );
  hookMethod(TLSSocket.prototype, '_wrapHandle', (tls, args, original) => original.apply(tls, beforeTls(args, write)));
  // These come last: if a hook above cannot be set, nothing is ever marked, and so nothing waits.
  hookMethod(prototype, 'write', mark);
  hookMethod<Socket>(prototype, 'end', (socket, args, original) =>
    // Node ends a socket when its peer has. That tells the peer nothing, and a hold's own driver must learn of it.
    args.length === 0 && socket.readableEnded ? original.apply(socket, args) : mark(socket, args, original),
  );
}

function bindWrite(writeOne: Method, writeMany: Method): WriteChunks {
  return (socket, chunks, done) => {
    const [first] = chunks;
    if (chunks.length > 1) writeMany.call(socket, chunks, done);
    else if (first !== undefined) writeOne.call(socket, first.chunk, first.encoding, done);
  };
}

/** Where the name of a command begins in MongoDB's OP_QUERY on `admin.$cmd`, and in its OP_MSG. */
const commandOffsets: Readonly<Record<number, number | undefined>> = { 2004: 44, 2013: 26 };

/**
 * MongoDB's pool opens a connection in the context of whichever request last used it, and a commit may wait for that
 * connection. A handshake tells of no write, so it need not wait.
 */
function isMongodbHandshake(chunk: unknown): boolean {
  if (!Buffer.isBuffer(chunk) || chunk.length < 16 || chunk.readInt32LE(0) !== chunk.length) return false;
  const at = commandOffsets[chunk.readInt32LE(12)];
  const [name = ''] = at === undefined ? [] : chunk.toString('latin1', at, at + 16).split('\0');
  return /^(?:hello|ismaster|saslStart|saslContinue|authenticate)$/i.test(name);
}

function isStandardStream(socket: Socket): boolean {
  const fd = propertyOf(socket, 'fd');
  return fd === 1 || fd === 2;
}

function delay(readChunks: (args: unknown[]) => readonly Chunk[]): Hook<Socket> {
  return (socket, args, original) => {
    const queue = queues.get(socket);
    if (queue?.mustTake !== true) return original.apply(socket, args);
    return queue.take(readChunks(args), args[args.length - 1] as Done);
  };
}

/** The end of a stream is output too. */
function delayEnd(socket: Socket, args: unknown[], original: Method): unknown {
  const queue = queues.get(socket);
  const done = args[0] as Done;
  if (queue?.mustTake !== true) return original.apply(socket, args);
  return queue.take([], (error) => (error || queue.isEmptying ? done(error) : original.apply(socket, args)));
}

/** `write(bytes); destroy()` sends the bytes, because the operating system takes them at once. So they are kept. */
function keepWaitingBytes(socket: Socket, args: unknown[], original: Method): unknown {
  const queue = queues.get(socket);
  if (queue?.isWaiting === true && !socket.destroyed) lastParts.set(socket, queue.takeAll());
  return original.apply(socket, args);
}

/** The socket counts as destroyed at once. Only its connection stays open until its last bytes have left. */
function writeLastParts(socket: Socket, write: WriteChunks, close: () => unknown): unknown {
  const parts = lastParts.get(socket);
  if (parts === undefined) return close();
  lastParts.delete(socket);
  // Node takes the byte count of a read on a destroyed socket for an error number, and throws.
  (propertyOf(socket, '_handle') as { readStop?(): void } | null)?.readStop?.();
  const writeAndClose = (): void => {
    if (queues.get(socket)?.isAborted !== true && !socket.connecting) writeAtOnce(socket, parts, write);
    close();
  };
  return void Promise.all(parts.map(({ wait }) => Promise.resolve(wait))).then(() => runDelayed(writeAndClose));
}

/**
 * A client may ask for TLS and start it without waiting for an answer, as those of MySQL do. The handshake bypasses
 * the socket, and must not overtake that request. Returns the arguments for `_wrapHandle`.
 */
function beforeTls(args: unknown[], write: WriteChunks): unknown[] {
  const [socket, handle] = args as [Socket | null, unknown];
  const queue = socket ? queues.get(socket) : undefined;
  if (!socket || queue?.isWaiting !== true) return args;
  const isWriting = !writeAtOnce(socket, queue.takeAll(), write);
  // Newer versions of Node pass whether a write is under way, and then wait for it.
  return args.length < 3 ? args : [socket, handle, isWriting];
}

/** Returns true if the operating system has taken all bytes. */
function writeAtOnce(socket: Socket, parts: readonly Part[], write: WriteChunks): boolean {
  const chunks = parts.flatMap((part) => part.chunks);
  let isDone = chunks.length === 0;
  write(socket, chunks, () => (isDone = true));
  return isDone;
}
