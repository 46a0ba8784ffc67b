/** Runs `work`, and also returns the errors that would have ended the process meanwhile. */
export async function catchCrashes<T>(work: () => Promise<T>): Promise<{ result: T; crashes: string[] }> {
  const crashes: string[] = [];
  const record = (error: unknown): void => void crashes.push(String(error));
  process.on('unhandledRejection', record).on('uncaughtException', record);
  try {
    return { result: await work(), crashes };
  } finally {
    process.off('unhandledRejection', record).off('uncaughtException', record);
  }
}
