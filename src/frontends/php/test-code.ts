import { autoloaded, findComposerManifests } from '../../workspace/composer.js';
import { isInFolder } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { TEST_ROOT } from './heuristics.js';

const FRAMEWORK =
  /(?:^use|\bextends)\s+\\?(?:PHPUnit\\Framework\\TestCase|PhpSpec\\|Behat\\Behat\\|Codeception\\|(?:Symfony|ApiPlatform)\\[\w\\]+\\Test\\)/m;

/** Returns a test for the test code that no folder's name gives away: by `autoload-dev`, or by what a class builds on. */
export function testCodeIn(workspace: Workspace): (file: string) => boolean {
  const foldersOf = (section: 'autoload' | 'autoload-dev'): readonly string[] =>
    findComposerManifests(workspace).flatMap(({ root }) =>
      autoloaded(workspace, root, section).map(({ folder }) => folder),
    );
  const production = foldersOf('autoload');
  const tests = foldersOf('autoload-dev').filter(
    (folder) => TEST_ROOT.test(folder) && !production.some((each) => isInFolder(each, folder)),
  );
  return (file) => {
    if (tests.some((folder) => isInFolder(file, folder))) return true;
    // An application may have an entity `BloodTest`, so the name alone does not decide.
    const text = /(?:Test|TestCase|Spec|Cest|Context)\.php$/.test(file) ? (workspace.read(file) ?? '') : '';
    return (
      FRAMEWORK.test(text) ||
      /\bclass\s+\w+Test\s+extends\s+[\w\\]*Test\w*[^]*(?:\bfunction\s+test|@test\b|#\[Test\])/.test(text)
    );
  };
}
