import { describe, expect, test } from 'vitest';
import { editJson, lineOfError, parseLooseJson } from '../../src/workspace/json.js';

test.each([
  ['{"a": 1}', { a: 1 }],
  ['\ufeff{"a": 1}', { a: 1 }],
  ['{ // comment\n "a": [1, 2,], /* and\nanother */ "b": {"c": 1,},\n}', { a: [1, 2], b: { c: 1 } }],
  ['{"url": "http://x/*y*/", "path": "a//b,]"}', { url: 'http://x/*y*/', path: 'a//b,]' }],
  ['{"quote": "a\\"//b"}', { quote: 'a"//b' }],
  ['{', null],
  ['', null],
])('%s', (text, expected) => {
  expect(parseLooseJson(text)).toEqual(expected);
});

describe('an edit', () => {
  const before = '{\r\n\t"short": ["a", "b"],\r\n\t"list": [\r\n\t\t{ "id": 1 },\r\n\t\t{ "id": 3 }\r\n\t]\r\n}\r\n';

  test('puts an item among those that are there and leaves all others as they are written', () => {
    expect(editJson(before, ['list', 1], { id: 2, names: ['x', 'y'] }, { isInsertion: true })).toBe(
      '{\r\n\t"short": ["a", "b"],\r\n\t"list": [\r\n\t\t{ "id": 1 },\r\n\t\t{\r\n\t\t\t"id": 2,\r\n\t\t\t"names": ["x", "y"]\r\n\t\t},\r\n\t\t{ "id": 3 }\r\n\t]\r\n}\r\n',
    );
  });

  test('keeps comments and a byte order mark', () => {
    expect(editJson('\ufeff{\n  // why\n  "a": 1\n}\n', ['b', 'c'], true)).toBe(
      '\ufeff{\n  // why\n  "a": 1,\n  "b": {\n    "c": true\n  }\n}\n',
    );
  });
});

test.each([
  ['{\n"a": 1\n"b": 2\n}', 3],
  ['{\n"a": 1,\n}', 3],
  ['{\n// why\n"a": 1}', 2],
  ['', 1],
])('the first mistake of %j is in line %i', (text, line) => {
  expect(lineOfError(text)).toBe(line);
});

test.each(['@a/b', 'm', 'z'])('adds the dependency %s where a package manager would', (name) => {
  const manifest = (names: readonly string[]): string =>
    JSON.stringify({ dependencies: Object.fromEntries(names.map((each) => [each, '1'])) }, null, 2);
  expect(editJson(manifest(['b', 'p']), ['dependencies', name], '1')).toBe(manifest(['b', 'p', name].sort()));
});

test.each([
  [{ name: 'a' }, ['dependencies', '@a/b'], '1', { name: 'a', dependencies: { '@a/b': '1' } }],
  [{ dependencies: { z: '1' } }, ['dependencies', 'a'], { b: 1 }, { dependencies: { a: { b: 1 }, z: '1' } }],
])('%j keeps its layout when it gains %j', (before, path, value, after) => {
  expect(editJson(JSON.stringify(before, null, 2), path, value)).toBe(JSON.stringify(after, null, 2));
});
