/**
 * Speeds up the preview of `rewrite --all`. Verifying a rewrite takes a type check and a new analysis of the project,
 * so rewrites that do not conflict are merged and verified together.
 *
 * Each rewrite calls `request` in place of its own verification, and waits. Once all are planned, `run` groups the
 * requests into batches and answers them. If a batch fails, each of its rewrites is verified alone.
 */
import type { Finding } from '../core/finding.js';
import { isWithin } from '../core/place.js';
import { isPhp } from './engine/languages.js';
import { MergedChanges } from './engine/merged-changes.js';
import { changed, type JointResult, type VerificationInput } from './engine/verification.js';
import { verifyPhp } from './php/verify.js';
import { withoutRepeatedImports } from './typescript/shared/edits/repeated-imports.js';
import { verifyTypescript } from './typescript/verify.js';

interface Request {
  readonly input: VerificationInput;
  readonly findings: readonly Finding[];
  readonly answer: (result: JointResult | null) => void;
}

interface Batch {
  readonly requests: readonly [Request, ...Request[]];
  readonly merged: MergedChanges;
}

export class JointVerification {
  /** The rewrites that wait for `run`. Null once that has started. */
  private requests: Request[] | null = [];
  private onRequest: (() => void) | undefined;

  /** Queues a rewrite. The promise resolves during `run`, with null if the rewrite has to be verified alone. */
  readonly request = (input: VerificationInput): Promise<JointResult | null> => {
    const { requests } = this;
    const { promised } = input;
    if (requests === null || promised.kind !== 'handler') return Promise.resolve(null);
    this.onRequest?.();
    return new Promise((answer) => requests.push({ input, findings: promised.findings, answer }));
  };

  /** Resolves when the next rewrite has been planned, and waits for its verification. */
  nextRequest(): Promise<void> {
    return new Promise((resolve) => (this.onRequest = resolve));
  }

  async run(): Promise<void> {
    let waiting: readonly Request[] = this.requests ?? [];
    this.requests = null;
    for (let batch = takeBatch(waiting); batch !== null; batch = takeBatch(waiting)) {
      const { requests } = batch;
      const result = requests.length > 1 ? verifyBatch(batch) : null;
      for (const { answer } of requests) answer(result);
      waiting = waiting.filter((request) => !requests.includes(request));
      // The rewrites finish, and let go of the analysis, before the next one is made.
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

/** Returns a batch of the first request and all others that can be merged with it. Null if no request is left. */
function takeBatch([first, ...others]: readonly Request[]): Batch | null {
  if (first === undefined) return null;
  const merged = new MergedChanges();
  const requests: [Request, ...Request[]] = [first];
  if (!merged.add(first.input.changes)) return { requests, merged };
  for (const request of others)
    if (requests.every((each) => mayShareBatch(each, request)) && merged.add(request.input.changes))
      requests.push(request);
  return { requests, merged };
}

/**
 * True for two rewrites of one service and language, unless one handler calls the other. Then one rewrite could change
 * the other's handler, and the joint scan would not notice.
 */
function mayShareBatch(one: Request, other: Request): boolean {
  if (one.input.serviceRoot !== other.input.serviceRoot) return false;
  if (isInPhp(one) !== isInPhp(other)) return false;
  return !callsHandlerOf(one, other) && !callsHandlerOf(other, one);
}

function isInPhp({ findings }: Request): boolean {
  return findings.some(({ handler }) => isPhp(handler.file));
}

function callsHandlerOf(caller: Request, callee: Request): boolean {
  const effects = caller.findings.flatMap(({ publish, writes }) => [publish, ...writes]);
  const places = effects.flatMap((effect) => [effect, ...effect.path]);
  return callee.findings.some(({ handler }) => places.some(({ span }) => isWithin(span, handler.span)));
}

/** Verifies the merged changes. Returns null on any problem, since that does not tell which rewrite is at fault. */
function verifyBatch({ requests, merged }: Batch): JointResult | null {
  const [first] = requests;
  const { input } = first;
  if (input.promised.kind !== 'handler') return null;
  const changes = merged.toChanges().map(withoutRepeatedImports);
  const untouched = requests.flatMap(({ input: { promised: each } }) =>
    each.kind === 'handler' ? (each.untouched ?? []) : [],
  );
  const promised = { ...input.promised, untouched, findings: requests.flatMap(({ findings }) => findings) };
  const verification = (isInPhp(first) ? verifyPhp : verifyTypescript)({ ...input, changes, promised });
  if (verification.problems.length > 0) return null;
  return { ...verification, workspace: changed(input.workspace, changes) };
}
