import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';

export function phpString(text: string): string {
  return `'${text.replace(/['\\]/g, '\\$&')}'`;
}

/** Stands in for `composer install`: writes a `vendor/autoload.php` that loads Debian's packages and the stand-in bundles. */
export function installVendor(root: string, packages = path.resolve('test/symfony/packages')): void {
  mkdirSync(path.join(root, 'vendor'), { recursive: true });
  const loader = phpString(path.join(packages, 'autoload.php'));
  writeFileSync(path.join(root, 'vendor/autoload.php'), `<?php\n\n(require ${loader})(dirname(__DIR__));\n`);
}
