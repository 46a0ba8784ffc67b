import { expect, it } from 'vitest';
import { findSpecifiers } from '../../src/core/import-specifiers.js';

it.each([
  ["import { a } from 'a';\nexport * from \"./b.js\";\nimport 'c';", ['a', './b.js', 'c']],
  ["import{a}from'$lib/a'", ['$lib/a']],
  ["require(\n  'a'\n); await import(`./b`);", ['a', './b']],
  ['require(`./${name}`)', []],
  ["Buffer.from('a'); pick('from', 'to'); // comes from `pg`", []],
])('finds the specifiers of %j', (text, specifiers) => {
  expect(findSpecifiers(text)).toEqual(specifiers);
});
