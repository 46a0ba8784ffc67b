export const v8Flags: string[];
export const compilerFlags: string[];
