const afterEs2018 = /\.(?:flat|flatMap|fromEntries|matchAll|allSettled|trimStart|trimEnd)\b/;

/** An import that Node 14 lacks, what is imported instead, and the function that is declared with it. */
interface Substitute {
  readonly missing: string;
  readonly imported: string;
  readonly declaration: string;
}

const substitutes: readonly Substitute[] = [
  {
    missing: "import { randomUUID } from 'crypto';",
    imported: "import { randomBytes } from 'crypto';",
    declaration: `function randomUUID(): string {
  const hex = randomBytes(16).toString('hex');
  return hex.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12})$/, '$1-$2-4$3-8$4-$5');
}`,
  },
  {
    missing: "import { setTimeout as sleep } from 'timers/promises';",
    imported: "import { setTimeout as startTimer } from 'timers';",
    declaration: `function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => startTimer(() => resolve(), delayMs));
}`,
  },
  {
    missing: "import { setImmediate as nextTurn } from 'timers/promises';",
    imported: "import { setImmediate as onNextTurn } from 'timers';",
    declaration: `function nextTurn(): Promise<void> {
  return new Promise((resolve) => onNextTurn(() => resolve()));
}`,
  },
];

/** Adapts a template to the typings of Node 14, which have no `node:` modules and do not bring in the library of ES2020. */
export function forNode14(template: string): string {
  const code = substitutes.reduce(
    (text, { missing, imported, declaration }) =>
      text.includes(missing) ? `${text.replace(missing, imported)}\n${declaration}\n` : text,
    template.replaceAll(" from 'node:", " from '"),
  );
  return afterEs2018.test(code) ? `/// <reference lib="es2020" />\n${code}` : code;
}
