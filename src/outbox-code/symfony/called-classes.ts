// Only some rewrites call `BeforeCommit` and `ClientCall`, so an application gets them if its code shows that it may need them.
import path from 'node:path';
import { isInFolder } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';

const CLIENTS = /\b(?:AMQPExchange\b|(?:PhpAmqpLib|OldSound|Enqueue|Interop)\\)|box->publishWith\(/;

/** A hook of Doctrine that runs outside the flush's transaction, or a bundle that flushes. */
const HOOKS =
  /\b(?:(?:post|pre|on)Flush|pre(?:Persist|Remove))|\b(?:ApiPlatform|EasyCorp|Sonata|Sylius|FOS|Vich)\\|\b(?:sonata|sylius\w*|easy_admin|fos_user|vich_uploader)\./i;

const SIGNS = { 'BeforeCommit.php': HOOKS, 'ClientCall.php': CLIENTS };

export function findCalledClasses(workspace: Workspace): readonly string[] {
  // The generated code of any service has all the signs.
  const generated = workspace
    .files()
    .filter((file) => file.endsWith('/EventIdStamp.php'))
    .map((file) => path.posix.dirname(file));
  const sources = workspace
    .files()
    .filter((file) => /\.php$|(?:^|\/)config\/.*\.ya?ml$/.test(file) && !/(?:^|\/)(?:vendor|var)\//.test(file))
    .filter((file) => !generated.some((folder) => isInFolder(file, folder)));
  return Object.entries(SIGNS)
    .filter(([, sign]) => sources.some((file) => sign.test(workspace.read(file) ?? '')))
    .map(([name]) => name);
}
