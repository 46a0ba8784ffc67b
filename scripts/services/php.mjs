// Finds or installs PHP with Symfony and Doctrine, for tests that run generated classes and whole applications.
import { canInstallPackages, findExecutable, installPackages, run } from './system.mjs';

/** There is no Packagist on every machine; Debian has Doctrine, but not its bundles and migrations: stand-ins in the tests do their part. */
const packages = [
  'phpunit',
  ...['cli', 'pgsql', 'mysql', 'sqlite3', 'xml', 'mbstring', 'amqp', 'amqplib', 'predis', 'doctrine-orm', 'doctrine-annotations'].map((name) => `php-${name}`),
  ...['framework-bundle', 'cache', 'console', 'doctrine-bridge', 'dotenv', 'lock', 'uid', 'yaml'].map((name) => `php-symfony-${name}`),
  ...['messenger', 'amqp-messenger', 'doctrine-messenger', 'serializer', 'property-access', 'property-info'].map((name) => `php-symfony-${name}`),
];

const components = ['Cache', 'Console', 'Dotenv', 'Lock', 'Messenger/Bridge/Amqp', 'Messenger/Bridge/Doctrine', 'PropertyAccess', 'Serializer', 'Uid', 'Yaml'];
const libraries = ['PhpAmqpLib', 'Predis', 'Doctrine/ORM', 'Doctrine/Common/Annotations', 'Symfony/Bridge/Doctrine', 'Symfony/Bundle/FrameworkBundle', ...components.map((name) => `Symfony/Component/${name}`)];

/** Answers the path of a PHP that has Symfony and Doctrine. */
export async function findPhp() {
  const given = process.env.OUTBOXIFY_TEST_PHP;
  if (given) return { url: given, stop: async () => {} };
  let php = await installed();
  if (php === null && canInstallPackages()) {
    await installPackages(...packages);
    php = await installed();
  }
  if (php !== null) return { url: php, stop: async () => {} };
  throw new Error(`PHP with Symfony and Doctrine is not here: install ${packages.join(' ')} of Debian or Ubuntu, or name a PHP in OUTBOXIFY_TEST_PHP and the autoload.php of a project with these packages in OUTBOXIFY_TEST_PHP_AUTOLOAD`);
}

async function installed() {
  const php = findExecutable('php');
  if (php === null) return null;
  const needed = libraries.map((name) => `stream_resolve_include_path('${name}/autoload.php')`);
  needed.push("stream_resolve_include_path('PHPUnit/Autoload.php')");
  const drivers = ['pdo_pgsql', 'pdo_mysql', 'pdo_sqlite', 'SimpleXML', 'amqp'].map((name) => `extension_loaded('${name}')`);
  return run(php, ['-r', `exit(${[...needed, ...drivers].join(' && ')} ? 0 : 1);`]).then(() => php, () => null);
}
