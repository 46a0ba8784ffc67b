// A serverless platform may freeze the process as soon as it has answered. A row that is not marked as sent by then
// would be sent again by another instance.
import { hasServer } from '../../common/active-handles.js';
import { now, setTimeout } from '../../common/real-timers.js';
import { hasNotes } from './mark-sent.js';
import { findRecovery, heldRows } from './recovery-link.js';

/** Set by AWS Lambda and Netlify, Vercel, Cloud Run, Google's and Azure's functions, and OpenWhisk. */
const platformVariables = [
  'AWS_LAMBDA_FUNCTION_NAME',
  'VERCEL',
  'K_SERVICE',
  'FUNCTION_TARGET',
  'FUNCTIONS_WORKER_RUNTIME',
  '__OW_API_HOST',
];

/** @internal */
export const markLimit = { ms: 1_000, scriptMs: 250 };
let isServerless: boolean | undefined;

export function mayBeFrozen(): boolean {
  return (isServerless ??= platformVariables.some((name) => Boolean(process.env[name])));
}

let hadServer = { at: -Infinity, value: false };

/** A process without a server may be a script, which closes its pool right after its last send. */
export function mayEndSoon(): boolean {
  if (now() - hadServer.at > 1_000) hadServer = { at: now(), value: hasServer() };
  return !hadServer.value;
}

/** Resolves when the send of each row is recorded or has failed, and after `limitMs` at the latest. */
export async function waitForMarks(rows: readonly { readonly id: string }[], limitMs = markLimit.ms): Promise<void> {
  const until = now() + limitMs;
  // Only recovery keeps track of single rows.
  const isUnmarked = ({ id }: { readonly id: string }): boolean => (findRecovery() ? heldRows.has(id) : hasNotes());
  while (rows.some(isUnmarked) && now() < until) await new Promise((resolve) => setTimeout(resolve, 1));
}
