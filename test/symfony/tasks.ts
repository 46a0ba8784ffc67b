/** Reads the task of `Subject.run`, and does what it says. */
import { applyPatch, parsePatch } from 'diff';
import { outboxify } from '../cli/in-process.js';
import type { Shop } from './rewrites.js';

export async function readTask(shop: Shop, handler = 'Subject.run'): Promise<string> {
  return (await outboxify(['explain', handler, '--format', 'markdown'], { cwd: shop.folder })).stdout;
}

export function pastePatch(shop: Shop, task: string): void {
  const changes = parsePatch(/```diff\n([^]*?\n)```/.exec(task)?.[1] ?? '').map((patch) => {
    const file = (patch.newFileName ?? '').replace(/^b\//, '');
    const before = shop.files().get(file) ?? '';
    const after = applyPatch(before, patch);
    if (after === false) throw new Error(`the patch does not fit '${file}'`);
    return { file, before, after };
  });
  shop.write(changes);
}

/** Runs the task's `rewrite`, and returns the protection that it states, or else what it prints. */
export async function complete(shop: Shop, task: string): Promise<string> {
  const args = /outboxify (rewrite \S+ --to .*)/.exec(task)?.[1]?.replaceAll("'", '').split(' ') ?? [];
  const { code, stdout, stderr } = await outboxify(args, { cwd: shop.folder });
  return (code === 0 ? /Protection: ([\w-]+)\./.exec(stdout + stderr)?.[1] : undefined) ?? stdout + stderr;
}

/** Returns the rule and the line of each problem that `check` finds in a patch. */
export async function listProblems(shop: Shop, file = 'src/Service/Subject.php'): Promise<string[]> {
  const { stdout } = await outboxify(['check', '--format', 'json'], { cwd: shop.folder });
  const lines = shop.files().get(file)?.split('\n') ?? [];
  return JSON.parse(stdout)
    .problems.filter(({ rule }) => /^(?:protection-|event-misused|unsafe-scope|call-in-|missing-route)/.test(rule))
    .map(({ rule, line }) => `${rule}: ${lines[line - 1]?.trim()}`);
}

/** Returns the stages at which a scan lists a handler. */
export async function listStages(shop: Shop, name = 'Subject.run'): Promise<string[]> {
  const { stdout } = await outboxify(['scan', '--format', 'json'], { cwd: shop.folder });
  return JSON.parse(stdout).findings.flatMap(({ handler, stage }) => (handler.name === name ? stage : []));
}
