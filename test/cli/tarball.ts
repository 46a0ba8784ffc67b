import { version } from '../../src/workspace/package.js';

export const tarball = `outboxify-runtime-${version()}.tgz`;

/** Set-up keeps a tarball that is there. This one saves the seconds of packing in a test that never installs it. */
export const unusedTarball = { [tarball]: 'not installed by this test' };
