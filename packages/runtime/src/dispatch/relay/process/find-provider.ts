/** Resolves an injection token of the application; throws when there is no such provider. */
export type FindProvider = (token: string | symbol | (NewableFunction & { readonly prototype: unknown })) => unknown;
