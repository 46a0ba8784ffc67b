import type { ScanResult } from '../../src/core/report.js';
import { overviewOf } from '../../src/plan/overview.js';
import { renderHtml } from '../../src/report/html.js';
import { progressOf } from '../plan/handlers.js';

/** The HTML report of a result. Names from the result also stand in for the source code, the notes and the commands. */
export function sampleHtml(result: ScanResult): string {
  const name = result.findings[0]?.handler.name ?? '';
  return renderHtml(result, {
    tool: { name: 'outboxify', version: '1.2.3' },
    overview: overviewOf(progressOf(result), 15),
    cards: result.findings.map((finding) => ({
      finding,
      service: name,
      fix: 'by hand',
      notes: [name],
      command: name.replaceAll(' ', ''),
    })),
    read: () => `${name.replaceAll('\n', ' ')}\n`.repeat(100),
  });
}
