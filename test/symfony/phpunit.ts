import { execFile } from 'node:child_process';

/** Runs the tests in a project's `tests` folder, and returns PHPUnit's summary, or all its output if one fails. */
export function runPhpunit(php: string, root: string): Promise<string> {
  // PHPUnit 10 has replaced Command with Application.
  const main = String.raw`require 'vendor/autoload.php'; require_once 'PHPUnit/Autoload.php';
    exit(class_exists(PHPUnit\TextUI\Application::class) ? (new PHPUnit\TextUI\Application())->run($argv) : PHPUnit\TextUI\Command::main());`;
  return new Promise((resolve) =>
    execFile(php, ['-r', main, '--', '--do-not-cache-result', 'tests'], { cwd: root }, (error, stdout, stderr) =>
      resolve((error === null && stderr === '' ? findSummary(stdout) : null) ?? stdout + stderr),
    ),
  );
}

/** Newer versions of PHPUnit also count their own remarks on fixtures that are written for version 9. */
function findSummary(output: string): string | null {
  const remarked = /^Tests: (\d+), Assertions: (\d+)(?:, PHPUnit (?:Deprecations|Notices): \d+)+\.$/m.exec(output);
  if (remarked === null) return /^OK \(.*/m.exec(output)?.[0] ?? null;
  const count = (number: string | undefined, noun: string): string => `${number} ${noun}${number === '1' ? '' : 's'}`;
  return `OK (${count(remarked[1], 'test')}, ${count(remarked[2], 'assertion')})`;
}
