import { isWithin, type Span } from '../../core/place.js';
import { childrenOf, type Node, type Transaction, type WriteEffect } from '../domain/effects.js';
import type { ScopeCalls } from '../models/libraries/scope-calls.js';
import type { JoinsAtPool } from './joined-pools.js';
import type { Deliver } from '../paths/around.js';

export interface ScopedWrites {
  /** Whether it writes at all, also through the handlers of its commands. */
  readonly writes: boolean;
  /** Whether it calls `withInbox` or `skipDuplicates`. */
  readonly hasInbox: boolean;
  /** The writes that are outside its inbox, or not part of the transaction of `withInbox`. */
  readonly unguarded: readonly WriteEffect[];
}

/** Tells how the writes of a subscriber stand to the inboxes that it runs. The code in `skipped` does not count. */
export function findScopedWrites(
  own: Span,
  nodes: readonly Node[],
  calls: ScopeCalls,
  { deliver, joinsAtPool }: { readonly deliver: Deliver; readonly joinsAtPool: JoinsAtPool },
  skipped: readonly Span[] = [],
): ScopedWrites {
  const claims = [...calls.claims.values()];
  const inboxes = [...calls.inboxes.values(), ...claims];
  const enlisted = [...calls.enlisted.values()];
  const unguarded = new Set<WriteEffect>();
  const visited = new Map<readonly Node[], Set<boolean>>();
  let writes = false;
  const isSkipped = (span: Span): boolean => skipped.some((each) => isWithin(span, each));
  let hasInbox = inboxes.some((inbox) => isWithin(inbox, own));

  const isInside = (span: Span): boolean => inboxes.some((inbox) => isWithin(span, inbox));
  const isClaimed = (node: Node): boolean =>
    (node.kind === 'write' || node.kind === 'call' || node.kind === 'publish') &&
    claims.some((claim) => isWithin(node.span, claim));
  const isEnlisted = ({ file, start }: Span): boolean =>
    enlisted.some((each) => each.file === file && each.start === start);
  const takesPart = ({ site, parent }: Transaction): boolean =>
    isEnlisted(site.span) ||
    (parent !== null && takesPart(parent)) ||
    // It is started by hand, on a connection that was taken before: `enlist(pool).connect()`.
    (site.style === 'query-runner' &&
      enlisted.some(({ file, start }) => file === site.span.file && start < site.span.start));

  const holdsInbox = (body: readonly Node[]): boolean =>
    body.some((node) =>
      node.kind === 'write' || node.kind === 'call' ? isInside(node.span) : childrenOf(node).some(holdsInbox),
    );

  const visitAll = (body: readonly Node[], isScoped: boolean): void => {
    const seen = visited.getOrInsertComputed(body, () => new Set<boolean>());
    if (seen.has(isScoped)) return;
    seen.add(isScoped);
    for (const node of body) visit(node, isScoped);
  };

  const visit = (node: Node, isScoped: boolean): void => {
    if ((node.kind === 'write' || node.kind === 'call' || node.kind === 'publish') && isSkipped(node.span)) return;
    if (isClaimed(node)) {
      // A claim covers every write below it, in whichever database or transaction.
      writes ||= findScopedWrites(own, [node], { ...calls, claims: new Map() }, { deliver, joinsAtPool }).writes;
    } else if (node.kind === 'write') {
      const { span, transaction } = node;
      const joins =
        joinsAtPool(own.file, node) ||
        isEnlisted(span) ||
        ('transaction' in transaction && takesPart(transaction.transaction));
      writes = true;
      if (!(joins && (isScoped || isInside(span)))) unguarded.add(node);
    } else if (node.kind === 'publish') {
      if (node.isRequest && node.isSignal !== true && node.transport === 'in-process')
        visitAll(deliver(node), isScoped || isInside(node.span));
    } else if (node.kind === 'call') {
      hasInbox ||= inboxes.some((inbox) => isWithin(inbox, node.callee.span));
      if (node.isOwnBus !== true) visitAll(node.body, isScoped || isInside(node.span));
    } else if (node.kind === 'try') {
      visitAll(node.block, isScoped);
      // A duplicate does not fail, so it never gets to the `catch` around an inbox.
      visitAll(node.handler ?? [], isScoped || (inboxes.length > 0 && holdsInbox(node.block)));
      visitAll(node.finalizer, isScoped);
    } else for (const body of childrenOf(node)) visitAll(body, isScoped);
  };

  visitAll(nodes, false);
  return { writes, hasInbox, unguarded: [...unguarded] };
}
