// Compares what outboxify has said with what it then did. None of it needs a label.
import { createTwoFilesPatch } from 'diff';

/** @typedef {{ kind: 'crash' | 'time-limit' | 'preview' | 'advice' | 'merge' | 'check' | 'undo', text: string }} Fault */

const WEAKEST_FIRST = ['gap', 'conditional', 'last-write', 'all-writes'];

/** `conditional` may have a gap in every run. @type {(protection?: string) => boolean} */
export const isProtected = (protection) => protection === 'all-writes' || protection === 'last-write';

/** @type {(finding: object) => boolean} */
export const isForOutbox = ({ publish, confidence, stage }) =>
  stage === 'legacy' && publish.transport !== 'in-process' && confidence !== 'low';

/** Returns the status that a finding's verdict predicts. @type {(finding: object) => 'made' | 'asks' | 'refused'} */
export function predictStatus({ rewrite: { possible, reasons, questions = [] } }) {
  if (possible) return 'made';
  return reasons.length === 0 && questions.length > 0 ? 'asks' : 'refused';
}

/** @type {(reasons?: { code: string, message: string }[]) => string} */
export const quoteReasons = (reasons = []) => reasons.map(({ code, message }) => `${message} (${code})`).join(' ');

/** Returns the findings of the handler that a row of `--all` names. @type {(row: object, findings: object[]) => object[]} */
export function findingsOfRow({ name }, findings) {
  const named = findings.find(({ id, handler }) =>
    [id, handler.name, `${handler.file}#${handler.name}`].includes(name),
  );
  return findings.filter(({ handler }) => handler.file === named?.handler.file && handler.line === named.handler.line);
}

/**
 * Judges a handler's row by its verdicts in the scan. Those are for each handler alone, so that result counts.
 * @type {(row: object, findings: object[]) => Fault[]}
 */
export function judgePreview(given, findings) {
  const row = given.alone === undefined ? given : { name: given.name, ...given.alone };
  const fault = (kind, text) => [{ kind, text: `${row.name}: ${text}` }];
  if (findings.length === 0) return fault('preview', 'the scan did not list it.');
  const offered = findings.filter((finding) => predictStatus(finding) !== 'refused');
  if (offered.length === 0)
    return row.status === 'refused'
      ? []
      : fault('preview', `it was rewritten, but the scan said: ${quoteReasons(findings[0].rewrite.reasons)}`);
  const questions = offered.flatMap(({ rewrite }) => rewrite.questions ?? []);
  if (row.status === 'refused')
    return fault(
      questions.length > 0 ? 'advice' : 'preview',
      `the scan offered it, but it was refused: ${quoteReasons(row.reasons)}`,
    );
  if (row.hasAsked && questions.length === 0)
    return fault('preview', 'it asked a question that the scan did not have.');
  const promised = WEAKEST_FIRST.find((each) => offered.some(({ rewrite }) => rewrite.protection === each));
  const isWeaker = WEAKEST_FIRST.indexOf(row.protection ?? promised) < WEAKEST_FIRST.indexOf(promised);
  return isWeaker ? fault('preview', `the scan said ${promised}, and the rewrite ${row.protection}.`) : [];
}

/** Returns a patch for each file that differs. @type {(before: Map<string, Buffer>, after: Map<string, Buffer>) => Record<string, string>} */
export function diffFiles(before, after) {
  const changed = [...new Set([...before.keys(), ...after.keys()])]
    .filter((file) => !after.has(file) || before.get(file)?.equals(after.get(file)) !== true)
    .sort();
  const toPatch = (file) =>
    createTwoFilesPatch(file, file, String(before.get(file) ?? ''), String(after.get(file) ?? ''));
  return Object.fromEntries(changed.map((file) => [file, toPatch(file).replace(/^[^]*?(?=^@@)/m, '')]));
}

/** An undo keeps the owner's answers, and nothing else. @type {(before: Map<string, Buffer>, after: Map<string, Buffer>) => Fault[]} */
export function judgeUndo(before, after) {
  const withoutAnswers = (files) => {
    const config = { ...JSON.parse(files.get('outboxify.json')), answers: undefined };
    const others = [...files].filter(([file]) => !file.startsWith('.outboxify/answers/'));
    return new Map(others).set('outboxify.json', Buffer.from(JSON.stringify(config, null, 2)));
  };
  return Object.entries(diffFiles(withoutAnswers(before), withoutAnswers(after))).map(([file, patch]) => ({
    kind: 'undo',
    text: `${file} differs after the undo: ${(patch.match(/^[-+].*/gm) ?? []).slice(0, 4).join(' ').slice(0, 300)}`,
  }));
}
