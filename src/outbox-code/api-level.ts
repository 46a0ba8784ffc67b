import { readApiLevel } from '../workspace/generated.js';
import { readPackageLevel, usesPackage } from '../workspace/runtime-package.js';
import type { Workspace } from '../workspace/workspace.js';
import { findCodeFile } from './common/language.js';
import { detectApiLevel, type CodeOwner } from './older-layouts/api-level.js';

/** The API level from which a runtime has each feature. */
const FEATURES = {
  callShapes: 3,
  commitSoFar: 3,
  isolation: 3,
  jobAndCloudBuses: 3,
  sendModes: 3,
  sendNotes: 3,
  phpIntegrationEvents: 3,
  phpInterfaces: 3,
  indirectWrites: 4,
  phpAfterCommit: 4,
  sessionSettings: 4,
  defaultScope: 5,
  recovery: 5,
  oneOutcome: 6,
  dualPublish: 7,
  withdrawnSends: 7,
  claims: 8,
  exactCopies: 8,
  pgPromise: 8,
  phpScope: 8,
  repeatOnRequest: 8,
  storedCalls: 8,
  fingerprints: 9,
  heldOutput: 9,
  inboxPurge: 9,
  newestClients: 9,
  phpOpenTransactions: 9,
  storedInstances: 9,
  nestedScopes: 10,
  ownOutputOnly: 10,
  phpConfirms: 10,
  phpBeforeFlush: 10,
  phpMails: 10,
  explicitForm: 11,
  phpStoredInstances: 11,
  unheldBranches: 11,
  batchedStores: 12,
  capturedFunctions: 12,
  discard: 12,
  phpDeadlocks: 12,
  publisherAtSend: 12,
  rolledBackCommits: 12,
  singleStatement: 12,
} as const;

export type Feature = keyof typeof FEATURES;

/** True if the runtime of a service or a shared library has the feature, or has not been written yet. */
export function supports(workspace: Pick<Workspace, 'read'>, owner: CodeOwner, feature: Feature): boolean {
  // `update` cannot replace a package, and an older one would ignore the options that it does not know.
  if (FEATURES[feature] > readPackageLevel(workspace, owner)) return false;
  const level = readApiLevel(workspace, owner) ?? detectApiLevel(workspace, owner);
  // Today's files of that form do not fit into a copy of 0.11 that lacks them.
  if (feature === 'explicitForm' && level === FEATURES.explicitForm && !usesPackage(owner))
    return findCodeFile(workspace, owner, 'outbox-event') !== null;
  return level >= FEATURES[feature];
}
