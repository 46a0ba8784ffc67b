import { expect, test } from 'vitest';
import { isCoveredBy, matchesGlob } from '../../src/core/glob.js';

test.each([
  ['src/**/*.entity{.ts,.js}', 'src/order.entity.ts', 'src/order.ts'],
  ['src/**/*.ts', 'src/.generated/a.ts', 'lib/a.ts'],
  ['../lib/**/*.ts', '../lib/src/a.ts', 'lib/src/a.ts'],
  ['config/{packages}/*.{php,yaml}', 'config/packages/a.yaml', 'config/packages/prod/a.yaml'],
  ['src/{**/Kernel.php,Tests}', 'src/Kernel.php', 'src/AppKernel.php'],
  ['src/[!E]*', 'src/Kernel.php', 'src/Entity'],
  ['app/(shop)/[id]/*.ts', 'app/(shop)/[id]/route.ts', 'app/shop/[id]/route.ts'],
  ['**/?(*.)+(spec|test).[jt]s?(x)', 'src/a.spec.tsx', 'src/aspec.ts'],
  ['**/*.(spec|test).ts', 'a.test.ts', 'a.ts'],
  ['!a/*', '!a/b', 'c/b'],
])('%s matches %s, and not %s', (glob, file, other) => {
  expect([matchesGlob(file, glob), matchesGlob(other, glob)]).toEqual([true, false]);
});

test('an empty glob matches nothing', () => {
  expect(matchesGlob('a.ts', '')).toBe(false);
});

test.each(['.', 'src', 'src/', 'src/*', 'src/{Entity,Tests}', 'src/**/Order.php'])('%s covers a file below', (glob) => {
  expect(isCoveredBy('src/Entity/Shop/Order.php', glob)).toBe(true);
  expect(isCoveredBy('src-old/Entity/Order.php', glob)).toBe(glob === '.');
});
