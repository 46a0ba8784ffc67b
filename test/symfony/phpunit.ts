import { execFile } from 'node:child_process';

/** Runs the tests in a project's `tests` folder, and returns PHPUnit's summary, or all its output if one fails. */
export function runPhpunit(php: string, root: string): Promise<string> {
  const main = "require 'vendor/autoload.php'; require_once 'PHPUnit/Autoload.php'; PHPUnit\\TextUI\\Command::main();";
  return new Promise((resolve) =>
    execFile(php, ['-r', main, '--', '--do-not-cache-result', 'tests'], { cwd: root }, (error, stdout, stderr) =>
      resolve((error === null ? /^OK \(.*/m.exec(stdout)?.[0] : undefined) ?? stdout + stderr),
    ),
  );
}
