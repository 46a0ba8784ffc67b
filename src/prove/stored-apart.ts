// Describes the messages that are stated to be protected, and were stored after their write had committed.
import type { Protection } from '../core/outcome.js';
import { canLoseEvent } from '../core/protection.js';
import type { Cite } from './causes.js';
import { hasWritten, type TraceRecord } from './record.js';

/** What the site of a commit is, by its reason. For any other, it is a statement. */
const committers: Readonly<Record<string, string>> = {
  'earlier-message': 'by an earlier message',
  'outside-call': "by 'commitSoFar'",
  'scope-end': 'at the end of the scope',
  idle: 'while the handler waited',
  output: 'while the handler waited for an outside call',
};

export function findStoredApart(call: TraceRecord, cite: Cite, protection: Protection | undefined): readonly string[] {
  const isProtected = protection !== undefined && !canLoseEvent(protection) && hasWritten(call);
  const messages = call.messages.filter(({ isConditional }) => isConditional !== true);
  return describeStoredApart({ ...call, messages }, cite, isProtected);
}

/** The same for the messages with conditional protection. Their scope allows it, so they fail no proof. */
export function findAllowedApart(call: TraceRecord, cite: Cite): readonly string[] {
  const messages = call.messages.filter(({ isConditional }) => isConditional === true);
  return describeStoredApart({ ...call, messages }, cite, true);
}

function describeStoredApart(call: TraceRecord, cite: Cite, isProtected: boolean): readonly string[] {
  return call.messages.flatMap(({ type, isStored, afterEarlyCommit: reason, sites, commitSite = '' }) => {
    if (!isStored || reason === undefined) return [];
    if (sites === undefined)
      return isProtected ? [`'${type}' was stored after an early commit (${reason}) of its write`] : [];
    const [publish, caller] = [cite(sites[0] ?? ''), cite(sites.at(-1) ?? '')];
    const place = publish === caller ? publish : `${publish}, published from${caller},`;
    const committer = committers[reason] ?? 'at a statement';
    const site = commitSite === '' && reason === 'scope-end' ? call.site : commitSite;
    return [`'${type}'${place} was stored after an early commit (${reason}) of its write, ${committer}${cite(site)}`];
  });
}
