import { readProofs, type StoredProof } from '../workspace/proofs.js';
import type { HandlerState } from './handlers.js';
import { readProvedCode, type ProjectCode } from './proved-code.js';

export interface ProofState extends StoredProof {
  /** Whether the code has changed since the run. */
  readonly isOutdated: boolean;
}

/** Returns each handler's newest result for its present code, or else its newest result. */
export function findProofs(
  project: ProjectCode,
  handlers: readonly HandlerState[],
): ReadonlyMap<HandlerState, ProofState> {
  const stored = readProofs(project.workspace);
  const proofs = new Map<HandlerState, ProofState>();
  for (const handler of handlers) {
    const own = stored.filter(
      ({ file, name, index }) =>
        file === handler.file && name === handler.name && index === indexAmongNamesakes(handler, handlers),
    );
    const current = own.find(
      ({ stage, checksum, runtime }) =>
        stage === handler.stage && checksum === readProvedCode(project, handler, runtime).checksum,
    );
    const proof = current ?? own[0];
    if (proof !== undefined) proofs.set(handler, { ...proof, isOutdated: current === undefined });
  }
  return proofs;
}

export function indexAmongNamesakes({ file, name, line }: HandlerState, all: readonly HandlerState[]): number {
  return all.filter((other) => other.file === file && other.name === name && other.line < line).length;
}
