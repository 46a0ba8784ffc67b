import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** @type {(name: string) => string} */
const locate = (name) => fileURLToPath(new URL(`../node_modules/${name}`, import.meta.url));

const hasNativeBinary = existsSync(locate(`@typescript/typescript-${process.platform}-${process.arch}`));

/** The script of `tsc`. The package `typescript` is 6.0, whose API the tool and ESLint need. It compiles where 7 has no binary. */
export const compiler = locate(`${hasNativeBinary ? 'typescript-7' : 'typescript'}/bin/tsc`);
