// Compares the findings of a scan with labelled calls. bench/accuracy.mjs describes the labels.

/** A call that is spread over lines can be reported on the line before its method's name. */
const TOLERANCE = 1;
export const DUAL_WRITES = ['lost', 'phantom', 'both'];
const LABELS = [...DUAL_WRITES, 'negative', 'ignore'];

export function parseLabels(csv) {
  const [, ...rows] = csv.trim().split(/\r?\n/);
  return rows.map((row) => {
    const [repository, commit, file, line, call, label] = row.split(',');
    const isValid = /^\d+$/.test(line) && ['publish', 'event'].includes(call) && LABELS.includes(label);
    if (!isValid) throw new Error(`This row is not a label: ${row}`);
    return { repository, commit, file, line: Number(line), call, label };
  });
}

const isNear = (place, label) => place.file === label.file && Math.abs(place.line - label.line) <= TOLERANCE;
export const matches = ({ publish }, label) => [publish, ...publish.path].some((place) => isNear(place, label));

/** Scores the scan of one repository. Findings on an in-process bus count neither way. */
export function score(labels, scan) {
  const findings = scan.findings.filter(({ publish }) => publish.transport !== 'in-process');
  const dualWrites = labels.filter(({ label }) => DUAL_WRITES.includes(label));
  const accepted = labels.filter(({ label }) => label !== 'negative');
  return {
    dualWrites,
    missed: dualWrites.filter((label) => !findings.some((finding) => matches(finding, label))),
    findings,
    falseFindings: findings.filter((finding) => !accepted.some((label) => matches(finding, label))),
  };
}
