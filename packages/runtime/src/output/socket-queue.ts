// The bytes of one socket that wait for holds. A socket hands on one batch of chunks at a time, and buffers later ones
// itself until that batch is done. So order and back-pressure remain the socket's own.
import type { Socket } from 'net';
import { runDelayed } from './methods.js';
import type { Stream, Wait } from './state.js';

export interface Chunk {
  readonly chunk: unknown;
  readonly encoding: unknown;
}

export type Done = (error?: unknown) => void;

/** Writes chunks to the operating system, or to TLS. */
export type WriteChunks = (socket: Socket, chunks: Chunk[], done: Done) => void;

/** Consecutive chunks that wait for the same holds. */
export interface Part {
  wait: Wait | null;
  readonly chunks: Chunk[];
}

export class SocketQueue implements Stream {
  /** True during `takeAll`. */
  isEmptying = false;
  isAborted = false;
  /** For the chunks in the socket's own buffer: from which position on they wait for what. */
  private readonly marks: { readonly start: number; readonly wait: Wait | null }[] = [];
  /** What is left of the batch that the socket has handed on. */
  private readonly parts: Part[] = [];
  private done: Done | null = null;
  /** True while a part of the batch is being written. */
  private isWriting = false;

  private readonly socket: Socket;
  private readonly write: WriteChunks;

  constructor(socket: Socket, write: WriteChunks) {
    this.socket = socket;
    this.write = write;
  }

  /** False if the next batch can be written at once. */
  get mustTake(): boolean {
    return this.marks.length > 0 || this.isEmptying;
  }

  /** True if bytes wait that the operating system would have got by now. */
  get isWaiting(): boolean {
    return this.parts.length > 0 && !this.isWriting && !this.isEmptying;
  }

  /** Records what the chunk that the application writes next has to wait for. */
  mark(wait: Wait | null): void {
    if (wait === (this.marks[this.marks.length - 1]?.wait ?? null)) return;
    const { writableBuffer } = this.socket as unknown as { readonly writableBuffer: readonly unknown[] };
    this.marks.push({ start: writableBuffer.length, wait });
  }

  /** Takes the socket's whole buffer, and calls `done` when it has been written. */
  take(chunks: readonly Chunk[], done: Done): void {
    const marks = [{ start: 0, wait: null as Wait | null }, ...this.marks.splice(0)];
    marks.forEach(({ start, wait }, at) =>
      this.parts.push({ wait, chunks: chunks.slice(start, marks[at + 1]?.start) }),
    );
    if (this.isEmptying) return done();
    this.done = done;
    this.writeNext();
  }

  private writeNext(error?: unknown): void {
    this.isWriting = false;
    const [part] = this.parts;
    if (error || part === undefined) return this.finish(error);
    if (part.wait !== null) {
      const resume = (): void => {
        part.wait = null;
        if (this.parts[0] === part) runDelayed(() => this.writeNext());
      };
      return void part.wait.then(resume);
    }
    this.parts.shift();
    if (part.chunks.length === 0) return this.writeNext();
    this.isWriting = true;
    this.write(this.socket, part.chunks, (failure) => this.writeNext(failure));
  }

  private finish(error?: unknown): void {
    const { done } = this;
    this.done = null;
    if (!this.isEmptying) this.parts.length = 0;
    done?.(error ?? undefined);
  }

  /** Returns all that waits, the socket's own buffer included, which the caller now has to write. */
  takeAll(): Part[] {
    this.isEmptying = true;
    try {
      this.finish();
    } finally {
      this.isEmptying = false;
    }
    return this.parts.splice(0);
  }

  abort(error: Error): void {
    this.isAborted = true;
    this.parts.length = 0;
    // Without a listener, the error would end the process.
    this.socket.on('error', (): undefined => undefined).destroy(error);
    if (!this.isWriting) this.finish(error);
  }
}
