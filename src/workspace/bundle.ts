// A Symfony service has the runtime as a Composer bundle. Its folder is a dependency, so a workspace does not list its files.

export const bundlePackage = 'outboxify/symfony-bundle';
export const bundleNamespace = 'Outboxify\\Bundle';

/** The path repository, beside the service's composer.json. */
export const bundleFolder = 'outboxify-bundle';

/** Returns the bundle's folder if the file is in one. */
export function findBundleAround(file: string): string | null {
  const start = `/${file}`.indexOf(`/${bundleFolder}/`);
  return start === -1 ? null : file.slice(0, start + bundleFolder.length);
}
