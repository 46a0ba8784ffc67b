import type { ScanResult } from '../../core/report.js';
import { placesOf } from '../outboxes.js';
import { describeSafe } from '../rules.js';
import { groupByCause } from '../unresolved.js';
import { markup, table, type Markup } from './markup.js';

/** The rest of the scan, in collapsed tables. */
export function listingsHtml({ safe, subscribers, outboxes = [], unresolved, skipped }: ScanResult): Markup | null {
  const listings = [
    listing(
      'Subscribers',
      ['Subscriber', 'Event', 'Location', 'Inbox', 'Writes'],
      subscribers.map(({ name, destination, file, line, inbox, inboxJobs, unread, idempotent, writes }) => [
        name,
        destination ?? 'unknown',
        `${file}:${line}`,
        inbox ? 'yes' : idempotent === undefined ? (inboxJobs?.join(', ') ?? 'no') : 'not needed',
        writes ? 'yes' : unread === undefined ? 'no' : 'unknown',
      ]),
    ),
    listing(
      'Safe publishes',
      ['Location', 'Bus', 'Reason'],
      safe.map(({ file, line, bus, library = bus, reason, heuristic }) => [
        `${file}:${line}`,
        library,
        `${reason}: ${describeSafe({ reason, heuristic })}`,
      ]),
    ),
    listing(
      'Existing outboxes and inboxes',
      ['Name', 'Role', 'Declared', 'Stored', 'Published', 'Checked'],
      outboxes.map(({ role, name, declared, inserts, relays, guards }) => [
        name,
        role,
        ...[declared === null ? [] : [declared], inserts, relays, guards].map(placesOf),
      ]),
    ),
    listing(
      { title: 'Unresolved calls', size: unresolved.length },
      ['Calls', 'Cause', 'For example', 'How to resolve the first'],
      groupByCause(unresolved).map(({ cause, size, examples, hint }) => [
        String(size),
        cause,
        examples.map(({ file, line, text }) => `${text} in ${file}:${line}`).join(', '),
        hint,
      ]),
    ),
    listing(
      'Skipped files',
      ['File', 'Reason'],
      skipped.map(({ file, message }) => [file, message]),
    ),
  ].filter((each) => each !== null);
  return listings.length === 0 ? null : markup`<section id="other"><h2>Other results</h2>${listings}</section>`;
}

/** `size` is what the heading counts, if that is not the rows. */
function listing(
  heading: string | { readonly title: string; readonly size: number },
  head: readonly string[],
  rows: readonly (readonly string[])[],
): Markup | null {
  if (rows.length === 0) return null;
  const { title, size } = typeof heading === 'string' ? { title: heading, size: rows.length } : heading;
  return markup`<details><summary>${title} (${size})</summary>${table(title, head, rows)}</details>\n`;
}
