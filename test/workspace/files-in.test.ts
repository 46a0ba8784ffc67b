import { expect, test } from 'vitest';
import { filesIn, memoryWorkspace } from '../../src/workspace/workspace.js';

const files = ['mill-yard/cart.ts', 'mill.ts', 'mill/loft/sack.ts', 'mill/wheel.ts', 'mill0/stone.ts', 'miller/hat.ts'];
const workspace = memoryWorkspace(Object.fromEntries(files.map((file) => [file, ''])));

test.each([
  ['mill', ['mill/loft/sack.ts', 'mill/wheel.ts']],
  ['miller', ['miller/hat.ts']],
  ['mill.ts', []],
  ['weir', []],
  ['.', files],
])("the files in '%s' are not those whose names only begin alike", (folder, expected) => {
  expect(filesIn(workspace, folder)).toEqual(expected);
});
