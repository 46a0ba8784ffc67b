import { expect, test } from 'vitest';
import { collectRemarks, remarkLines } from '../../src/cli/rewrite/all-remarks.js';

function row(name, id, text, ...values) {
  const choices = values.map((value) => ({ value, text: value }));
  const lines = [{ file: 'a.js', line: 1, text: 'source' }];
  return { name, questions: [{ id, text, choices, lines, recommended: { value: values[0], reason: '' } }] };
}

test('--all asks about all gaps at once, with a line for each cause, and recommends none', () => {
  const rows = [
    row('lend', 'gap:a:lend', 'A tally.', 'as-is', 'harmless'),
    row('renew', 'gap:a:renew', 'A tally.', 'as-is', 'harmless'),
    row('fine', 'gap:a:fine', 'A payment.', 'as-is'),
  ];
  const text = remarkLines(collectRemarks(rows)).join('\n');
  expect(text).toContain('\n  lend, renew [harmless]: A tally.\n  fine: A payment.\n');
  expect(text).not.toMatch(/Question 2|source|recommended/i);
});

test('--all asks once for a publisher, whichever of its calls a handler quotes', () => {
  const rows = ['lend', 'renew'].map((name) => row(name, 'entry:a:tell', name, 'yes', 'no'));
  expect(collectRemarks(rows)).toHaveLength(1);
});
