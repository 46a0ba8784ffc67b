/** What can run the relay: `--deploy` takes these names. */
export const processManagers = ['systemd', 'supervisor', 'kubernetes'] as const;
export type ProcessManager = (typeof processManagers)[number];
