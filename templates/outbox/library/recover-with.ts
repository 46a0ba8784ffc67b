import { callPackage } from './service-scope.js';

/** Tells the recovery of the service that runs this library how to reach a broker's client. */
export function recoverWith(name: string, open: (send: (client: unknown) => Promise<void>) => unknown): void {
  callPackage('recoverWith', name, open);
}
