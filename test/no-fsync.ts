import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

// A set-up flushes about eighty files to disk. A test's project need not survive a power cut. A spawned CLI is not affected.
fs.fsyncSync = () => undefined;
syncBuiltinESMExports();
