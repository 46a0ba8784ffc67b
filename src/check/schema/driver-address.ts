/** Options of other libraries, which mysql2 warns of on the terminal. Prisma and Doctrine put them into the same address. */
const foreign = [
  'connection_limit',
  'pool_timeout',
  'connect_timeout',
  'socket_timeout',
  'schema',
  'serverVersion',
  'sslaccept',
  'ssl-mode',
  'ssl_mode',
  'sslmode',
  'tls',
];

/**
 * The address as mysql2 takes it. TLS is its own option `ssl`, with JSON; what `ssl-mode` of MySQL's clients and `sslaccept` of Prisma say is
 * put into that.
 */
export function mysqlAddress(text: string): string {
  const url = new URL(text.replace(/^mariadb:/, 'mysql:'));
  const mode =
    ['ssl-mode', 'ssl_mode', 'sslmode', 'sslaccept', 'tls']
      .map((name) => url.searchParams.get(name))
      .find((value) => value !== null) ?? 'disabled';
  for (const name of foreign) url.searchParams.delete(name);
  if (!url.searchParams.has('ssl') && !/^(?:disabled?|false)$/i.test(mode)) {
    url.searchParams.set('ssl', JSON.stringify({ rejectUnauthorized: /^(?:verify|strict|true)/i.test(mode) }));
  }
  return url.href;
}

/** Doctrine also names a database by its PHP driver: `pdo-pgsql://`, `mysqli://`. */
export function withUsualScheme(text: string): string {
  return text
    .replace(/^(?:pdo[-_])?pgsql:/, 'postgres:')
    .replace(/^(?:pdo[-_]mysql|mysqli|mysql2):/, 'mysql:')
    .replace(/^(?:pdo[-_]sqlite|sqlite3):/, 'sqlite:');
}

/** The schema that the address names, as Prisma writes it: its client looks there, and nowhere else. */
export function schemaOf(text: string): string | null {
  return /^postgres(?:ql)?:/.test(text) && URL.canParse(text) ? new URL(text).searchParams.get('schema') : null;
}
