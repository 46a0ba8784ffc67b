// Each result of `prove` or `crash` is a file that is created or deleted, but never edited. Branches therefore do not conflict, as they
// would in the evidence file, and a result that is not committed never stops `git switch`.
import { createHash } from 'node:crypto';
import type { HandlerProof, Observed } from '../core/proof.js';
import { listFolder } from './folder.js';
import { parseLooseJson, toObject } from './json.js';
import type { Change } from './sink.js';
import type { Workspace } from './workspace.js';

export const proofFolder = '.outboxify/proofs';

export interface ProofRecord extends Omit<HandlerProof, 'line'> {
  /** The handler's position among those with its name in its file. */
  readonly index: number;
  readonly stage: string;
  /** The start of the command, without anything that could be a secret. */
  readonly command: string | null;
  /** ISO time. */
  readonly recordedAt: string;
  /** Of the code that it ran on. */
  readonly checksum: string;
  /** The runtime's files that the checksum covers, separated by spaces. Other rewrites add more. */
  readonly runtime: string;
}

export interface StoredProof extends ProofRecord {
  readonly path: string;
}

/** Accepts a path from the project's root or from the repository's. */
export function isProofFile(file: string): boolean {
  return `/${file}`.includes(`/${proofFolder}/`);
}

export function addProof(record: ProofRecord): Change {
  const after = `${JSON.stringify({ schemaVersion: 1, ...record }, null, 2)}\n`;
  const hash = createHash('sha256').update(after).digest('hex').slice(0, 8);
  return { file: `${proofPrefix(record)}${hash}.json`, before: null, after };
}

/** Returns how the paths of a handler's results at one stage begin. */
export function proofPrefix({ name, file, index, stage }: ProofRecord): string {
  const key = createHash('sha256').update(`${file}#${name}#${index}`).digest('hex').slice(0, 8);
  return `${proofFolder}/${name.replace(/[^\w.-]+/g, '_').slice(0, 80)}-${key}.${stage}.`;
}

/** Returns the results, newest first. An unreadable one is left out, and `status` names it. */
export function readProofs(workspace: Workspace): readonly StoredProof[] {
  return listProofs(workspace)
    .flatMap((path) => readProof(workspace, path) ?? [])
    .sort((a, b) => b.recordedAt.localeCompare(a.recordedAt));
}

export function findUnreadableProofs(workspace: Workspace): readonly string[] {
  return listProofs(workspace).filter((path) => readProof(workspace, path) === null);
}

function listProofs({ root }: Workspace): readonly string[] {
  return listFolder(root, proofFolder).filter((path) => path.endsWith('.json'));
}

function readProof(workspace: Workspace, path: string): StoredProof | null {
  const value = parseLooseJson(workspace.read(path) ?? '');
  return isRecord(value) ? { ...value, path } : null;
}

function isRecord(value: unknown): value is ProofRecord {
  const { schemaVersion, verdict, index, command, observed, kill, ...rest } = toObject(value);
  const texts = ['name', 'file', 'summary', 'stage', 'recordedAt', 'checksum', 'runtime'];
  return (
    schemaVersion === 1 &&
    ['proved', 'differs', 'loses', 'not-proved'].some((each) => each === verdict) &&
    typeof index === 'number' &&
    (command === null || typeof command === 'string') &&
    texts.every((key) => typeof rest[key] === 'string') &&
    (kill === undefined || typeof toObject(kill)['disproves'] === 'boolean') &&
    isObserved(observed)
  );
}

function isObserved(value: unknown): value is Observed {
  const { calls, maxTransactionMs, outsideCalls, earlyCommits } = toObject(value);
  return (
    typeof calls === 'number' &&
    typeof earlyCommits === 'number' &&
    (maxTransactionMs === null || typeof maxTransactionMs === 'number') &&
    (outsideCalls === null || (Array.isArray(outsideCalls) && outsideCalls.every((each) => typeof each === 'string')))
  );
}
