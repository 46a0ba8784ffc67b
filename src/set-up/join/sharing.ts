import { factsOf } from '../../adapters/orms.js';
import { hasPoolCall } from '../../core/scope-names.js';
import type { Code } from '../../rewrite/typescript/reading/code/code.js';
import { findImportingServices, importsService, peersOf } from '../../rewrite/typescript/reading/code/peers.js';
import { sourcesOf } from '../../rewrite/typescript/reading/code/sources.js';
import { describe, fileOf } from '../../rewrite/typescript/reading/code/steps.js';
import { isJoinedAt } from '../../rewrite/typescript/reading/pools/pool-choice.js';
import { importOf } from '../../rewrite/typescript/reading/values/client-source.js';
import { canImportOutbox, findLibrary } from '../../workspace/libraries.js';
import { joinPath } from '../../workspace/paths.js';
import { sharedPoolOf } from '../../workspace/shared-pools.js';
import { findInjectedSites, findSites, type Site } from './sites.js';

interface Sharing {
  /** Null if the service has its pool to itself. */
  readonly pool: string | null;
  /** True if another service has passed that pool to `joinPool`. */
  readonly isJoined: boolean;
  /** The sites that no other service has joined or registered yet. */
  readonly open: readonly Site[];
}

/** Tells whether other packages use the pool of these sites, or returns why they cannot share it. */
export function findSharing(code: Code, sites: readonly Site[]): Sharing | string {
  const { workspace, service } = code.context;
  const sharing = toSharing(code, sites);
  const own = sites.filter(({ node }) => canImportOutbox(workspace, service, fileOf(node)));
  // The service's own call joins a default connection for its libraries too. Each Prisma client needs its own.
  return typeof sharing === 'string' && own.length > 0 && factsOf(service.orm).clientClass === undefined
    ? toSharing(code, own)
    : sharing;
}

function toSharing(code: Code, sites: readonly Site[]): Sharing | string {
  const { workspace, service, services } = code.context;
  const pools = new Set<string>();
  let isJoined = false;
  for (const { node } of sites) {
    const join = importOf(code, node.getSourceFile(), 'joinPool');
    const imported = join ?? importOf(code, node.getSourceFile(), 'registerDatabase');
    if (imported !== null) {
      const pool = 'file' in imported ? sharedPoolOf(workspace, { outbox: joinPath(imported.file, '..') }) : null;
      isJoined ||= pool !== null && join !== null;
      if (pool !== null) pools.add(pool);
      else if (!canImportOutbox(workspace, service, fileOf(node)))
        return `${describe(node)} is passed to '${join === null ? 'registerDatabase' : 'joinPool'}' for another service alone`;
    } else if (!canImportOutbox(workspace, service, fileOf(node))) {
      const library = findLibrary(workspace, service, fileOf(node), services);
      if (typeof library === 'string') return library.replace(/\.$/, '');
      pools.add(library.root);
    }
  }
  if (pools.size > 1) return `it gets pools from several libraries: ${[...pools].join(', ')}`;
  const [pool = hasPartner(code, sites) ? service.root : null] = pools;
  return { pool, isJoined, open: sites.filter((site) => !isDone(site)) };
}

function isDone({ kind, node }: Site): boolean {
  if (kind === 'module') return /\buseFactory:\s*(?:joinPool|registerDatabase)\b/.test(node.getSourceFile().text);
  if (kind === 'injected') return /\b(?:joinPool|registerDatabase)\(/.test(node.parent.getText());
  if (kind === 'assigned' || kind === 'imported') return hasPoolCall(node.getSourceFile().text, '%(');
  return isJoinedAt(node) || /^(?:joinPool|registerDatabase)\(/.test(node.getText());
}

/** Whether another service imports the service's pool, or is a library that is handed it. */
function hasPartner(code: Code, sites: readonly Site[]): boolean {
  const files = new Set(sites.map(({ node }) => fileOf(node)));
  return peersOf(code).some(
    (peer) =>
      (peer.context.service.root !== '.' && sourcesOf(peer).some(({ file }) => files.has(file))) ||
      (importsService(code, peer.context.service) && findSites(peer).length === 0),
  );
}

/** A library that makes no pool gets it from the application that runs it. */
export function findSitesOfRunner(code: Code): readonly Site[] | string {
  const found = findImportingServices(code, null)
    .map(findSites)
    .filter((sites) => sites.length > 0);
  const injected = found.length === 0 ? findInjectedSites(code) : [];
  const [first = injected.length > 0 ? injected : 'the place where it makes its pool was not found'] = found;
  const keyOf = (sites: readonly Site[] | string): unknown => (typeof sites === 'string' ? sites : sites[0]?.node);
  return new Set(found.map(keyOf)).size > 1 ? 'the applications that run it each make a pool of their own' : first;
}
