import ts from 'typescript';
import { vi } from 'vitest';
import { forgetRuntimes } from './new-process.js';

// Most tests share their workers, so that the build and the compiler load once. This runs before each test file, which
// then gets its own copies of the test helpers, with their state and their `afterAll`.
vi.resetModules();
vi.unstubAllEnvs();
forgetRuntimes();

// The compiler remembers the first working directory that it sees. That must not be the project of a command run in this process.
ts.sys.getCurrentDirectory();
