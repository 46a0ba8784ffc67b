/**
 * How every printed command starts. outboxify is not published on npm, so anybody can take the name there:
 * `--no-install` makes npx run the installed copy or fail, and never download a package.
 */
export const invocation = 'npx --no-install outboxify';
