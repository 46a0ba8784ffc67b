import type { Finding } from './finding.js';

const FOLDER = /(?:^|\/)(?:scripts?|backfills?|one[-_]?(?:offs?|time)|(?:data[-_]?|background[-_]?)?migrations)\//i;
const FILE = /(?:^|[/._-])backfill[^/]*\.[cm]?[jt]s$/i;
/** In an application about scripts or migrations, such a folder holds a feature. */
const FEATURE = /(?:service|controller|resolver|router|routes|repository|processor|consumer)\.\w+$/i;

export const ONE_OFF_TITLE = "One-off scripts and backfills ('rewrite --all' leaves them out)";

/** Whether a finding is in code that is run by hand: its path says so, and no request, message or schedule is known to reach it. */
export function isOneOff({ handler: { file, entry } }: Pick<Finding, 'handler'>): boolean {
  return entry === 'unknown' && (FOLDER.test(file) || FILE.test(file)) && !FEATURE.test(file);
}

/** Returns the findings of the running service, and those of one-off scripts. */
export function splitOneOffs(findings: readonly Finding[]): readonly [readonly Finding[], readonly Finding[]] {
  return [findings.filter((each) => !isOneOff(each)), findings.filter(isOneOff)];
}
