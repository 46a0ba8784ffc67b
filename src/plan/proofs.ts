import { readProofs, type StoredProof } from '../workspace/proofs.js';
import type { HandlerState } from './handlers.js';
import { readProvedCode, type ProjectCode } from './proved-code.js';

export interface ProofState extends StoredProof {
  /** Whether the code has changed since the run. */
  readonly isOutdated: boolean;
}

/** Returns each handler's weightiest result for its present code, or else its newest result. */
export function findProofs(
  project: ProjectCode,
  handlers: readonly HandlerState[],
  isWanted: (proof: StoredProof) => boolean = () => true,
): ReadonlyMap<HandlerState, ProofState> {
  const stored = readProofs(project.workspace).filter(isWanted);
  const proofs = new Map<HandlerState, ProofState>();
  for (const handler of handlers) {
    const own = stored.filter(
      ({ file, name, index }) =>
        file === handler.file && name === handler.name && index === indexAmongNamesakes(handler, handlers),
    );
    const present = own.filter(
      ({ stage, checksum, runtime }) =>
        stage === handler.stage && checksum === readProvedCode(project, handler, runtime).checksum,
    );
    const current = chooseProof(
      present.find(({ kill }) => kill !== undefined),
      present.find(({ kill }) => kill === undefined),
    );
    const proof = current ?? own[0];
    if (proof !== undefined) proofs.set(handler, { ...proof, isOutdated: current === undefined });
  }
  return proofs;
}

/** A kill outranks a run of the tests, unless it has shown nothing or only the tests have found a fault. */
function chooseProof(killed: StoredProof | undefined, tested: StoredProof | undefined): StoredProof | undefined {
  if (killed === undefined || tested === undefined || killed.verdict === 'loses') return killed ?? tested;
  const hasFault = tested.verdict === 'differs' || tested.verdict === 'loses';
  return hasFault || killed.verdict === 'not-proved' ? tested : killed;
}

/** Whether a kill has shown that the present code lacks the protection that it states. */
export function isDisproved(proof: ProofState | undefined): boolean {
  return proof?.isOutdated === false && proof.kill?.disproves === true;
}

/** Returns the result to show. For a handler that is not rewritten, only a kill of its present code says anything. */
export function findShownProof(
  { proofs }: { readonly proofs?: ReadonlyMap<HandlerState, ProofState> },
  handler: HandlerState,
): ProofState | undefined {
  const proof = proofs?.get(handler);
  return handler.stage !== 'legacy' || (proof?.kill !== undefined && !proof.isOutdated) ? proof : undefined;
}

export function indexAmongNamesakes({ file, name, line }: HandlerState, all: readonly HandlerState[]): number {
  return all.filter((other) => other.file === file && other.name === name && other.line < line).length;
}
