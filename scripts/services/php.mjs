// Finds or installs PHP with Symfony and Doctrine, for tests that run generated classes and whole applications.
import { createHash } from 'node:crypto';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { unpackDebianPackages } from './debian-packages.mjs';
import { canInstallPackages, findExecutable, installPackages, run } from './system.mjs';
import { keptTool } from './tools.mjs';

/** There is no Packagist on every machine; Debian has Doctrine, but not its bundles and migrations: stand-ins in the tests do their part. */
const libraryPackages = [
  'phpunit',
  ...['amqplib', 'predis', 'doctrine-orm'].map((name) => `php-${name}`),
  ...['framework-bundle', 'cache', 'console', 'doctrine-bridge', 'dotenv', 'lock', 'uid', 'yaml'].map((name) => `php-symfony-${name}`),
  ...['messenger', 'amqp-messenger', 'doctrine-messenger', 'serializer', 'property-access', 'property-info'].map((name) => `php-symfony-${name}`),
  ...['mailer', 'mime', 'twig-bridge', 'twig-bundle'].map((name) => `php-symfony-${name}`),
];
/** Symfony 5.4 lacks these. */
const newerPackages = ['php-symfony-scheduler'];
const interpreterPackages = ['cli', 'pgsql', 'mysql', 'sqlite3', 'xml', 'mbstring', 'amqp'].map((name) => `php-${name}`);
const packages = [...libraryPackages, ...interpreterPackages, 'php-doctrine-annotations', 'composer'];

/** The Debian release that has each newer Symfony. Symfony 5.4 is installed in the system. */
const releases = {
  '6.4': { suite: 'trixie', hasOwnPhp: false },
  '7.4': { suite: 'forky', hasOwnPhp: true },
  '8.1': { suite: 'unstable', experimental: 'symfony', hasOwnPhp: true },
};

const components = ['Cache', 'Console', 'Dotenv', 'Lock', 'Mailer', 'Messenger/Bridge/Amqp', 'Messenger/Bridge/Doctrine', 'PropertyAccess', 'Serializer', 'Uid', 'Yaml'];
const libraries = ['PhpAmqpLib', 'Predis', 'Doctrine/ORM', 'Doctrine/Common/Annotations', 'Symfony/Bridge/Doctrine', 'Symfony/Bundle/FrameworkBundle', 'Symfony/Bundle/TwigBundle', ...components.map((name) => `Symfony/Component/${name}`)];

/**
 * Returns the path of a PHP whose include path has this version of Symfony, and the Doctrine of its time.
 * @param {'5.4' | '6.4' | '7.4' | '8.1'} symfony
 */
export async function findPhp(symfony) {
  const url = process.env.OUTBOXIFY_TEST_PHP || (await (symfony === '5.4' ? findSystemPhp() : findUnpackedPhp(symfony)));
  return { url, stop: async () => {} };
}

async function findUnpackedPhp(symfony) {
  const { suite, experimental, hasOwnPhp } = releases[symfony];
  const systemPhp = hasOwnPhp ? null : await findSystemPhp();
  const wanted = [...libraryPackages, ...newerPackages, ...(hasOwnPhp ? interpreterPackages : [])];
  const digest = createHash('sha256').update(wanted.join()).digest('hex').slice(0, 8);
  const kept = await keptTool(`symfony-${symfony}-${suite}-${digest}`, async (folder, destination) => {
    await unpackDebianPackages(folder, {
      suite,
      experimental,
      packages: wanted,
      isWanted: (name) => (hasOwnPhp ? /^(php|lib|zlib)/ : /^php(-|unit)/).test(name),
    });
    relocateLibraries(folder, destination);
    const script = systemPhp === null ? configureOwnPhp(folder, destination) : configureSystemPhp(folder, destination, systemPhp);
    writeFileSync(path.join(folder, 'php'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }).catch((error) => {
    throw new Error(`Symfony ${symfony} could not be unpacked from Debian ${suite}: ${error.message}`, { cause: error });
  });
  return path.join(kept, 'php');
}

/** Debian's autoloaders name each other by absolute paths. */
function relocateLibraries(folder, destination) {
  for (const entry of readdirSync(path.join(folder, 'usr/share/php'), { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || !entry.name.endsWith('.php')) continue;
    const file = path.join(entry.parentPath, entry.name);
    const text = readFileSync(file, 'latin1');
    const moved = Buffer.from(`${destination}/usr/share/php/`).toString('latin1');
    if (text.includes('/usr/share/php/')) writeFileSync(file, text.replaceAll('/usr/share/php/', moved), 'latin1');
  }
}

function writeSettings(folder, destination, ...lines) {
  const common = [`include_path=".:${destination}/usr/share/php"`, 'memory_limit=-1', 'display_errors=0', 'log_errors=1', 'zend.assertions=-1'];
  writeFileSync(path.join(folder, 'php.ini'), [...common, ...lines, ''].join('\n'));
}

/** Writes the settings, and returns the script that starts PHP. The variable also reaches the processes that PHP starts. */
function configureSystemPhp(folder, destination, php) {
  writeSettings(folder, destination);
  return `PHPRC='${destination}/php.ini' exec '${php}' "$@"`;
}

/** The same for the release's own PHP, which needs a newer C library than the system has, and so its own loader. */
function configureOwnPhp(folder, destination) {
  const find = (parent, pattern) => path.join(parent, readdirSync(path.join(folder, parent)).find((name) => pattern.test(name)));
  const libraries = find('usr/lib', /-linux-gnu/);
  const extensions = find('usr/lib/php', /^\d{8}$/);
  // These come first, because other extensions link to them.
  const order = ['mysqlnd.so', 'pdo.so', 'xml.so', 'dom.so'];
  const files = new Set([...order, ...readdirSync(path.join(folder, extensions)).filter((name) => name.endsWith('.so'))]);
  const loads = [...files].map((name) => `${name === 'opcache.so' ? 'zend_extension' : 'extension'}=${name}`);
  writeSettings(folder, destination, `extension_dir="${destination}/${extensions}"`, ...loads);
  const [loader, php] = [find(libraries, /^ld-linux/), find('usr/bin', /^php\d+\.\d+$/)].map((file) => `'${destination}/${file}'`);
  // With --argv0, PHP_BINARY is this script.
  return `PHPRC='${destination}/php.ini' exec ${loader} --library-path '${destination}/${libraries}' --argv0 "$0" ${php} "$@"`;
}

async function findSystemPhp() {
  let php = await installed();
  if (php === null && canInstallPackages()) {
    await installPackages(...packages);
    php = await installed();
  }
  if (php !== null) return php;
  throw new Error(`PHP with Symfony and Doctrine is not here: install ${packages.join(' ')} of Debian or Ubuntu, or name a PHP in OUTBOXIFY_TEST_PHP and the autoload.php of a project with these packages in OUTBOXIFY_TEST_PHP_AUTOLOAD`);
}

async function installed() {
  const php = findExecutable('php');
  if (php === null || findExecutable('composer') === null) return null;
  const needed = libraries.map((name) => `stream_resolve_include_path('${name}/autoload.php')`);
  needed.push("stream_resolve_include_path('PHPUnit/Autoload.php')");
  const drivers = ['pdo_pgsql', 'pdo_mysql', 'pdo_sqlite', 'SimpleXML', 'amqp'].map((name) => `extension_loaded('${name}')`);
  return run(php, ['-r', `exit(${[...needed, ...drivers].join(' && ')} ? 0 : 1);`]).then(() => php, () => null);
}
