#!/usr/bin/env node
if (Number.parseInt(process.versions.node) < 26) {
  console.error(`outboxify needs Node 26 or newer; this is ${process.version}. Install a newer Node and run it again.`);
  process.exit(2);
}
const { existsSync } = await import('node:fs');
const entry = new URL('../dist/cli/main.js', import.meta.url);
if (!existsSync(entry)) {
  const { fileURLToPath } = await import('node:url');
  console.error(
    `outboxify is not built: '${fileURLToPath(new URL('../dist', import.meta.url))}' is missing or incomplete. ` +
      "In a checkout, run 'npm ci'. In a project, install it again with install scripts allowed, " +
      "or install the tarball that 'npm pack' makes in a checkout.",
  );
  process.exit(2);
}
// Node keeps what it has compiled: the next command starts in half the time.
const { enableCompileCache } = await import('node:module');
enableCompileCache();
// Where memory is plenty, V8 lets the heap grow to four times of what is in use before it collects.
const { setFlagsFromString } = await import('node:v8');
const checksTypes = ['rewrite', 'inbox'].includes(process.argv[2]);
// The syntax trees of a type check all stay alive, so frequent collections would free nothing.
setFlagsFromString(`--heap-growing-percent=${checksTypes ? 300 : 40}`);
const { main } = await import(entry);
await main(process.argv);
