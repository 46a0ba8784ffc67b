import { typescriptFrontend } from '../frontends/typescript/index.js';
import type { Frontend } from '../ir/frontend.js';
import type { Model } from './interpreter/model.js';
import { busModel } from './models/bus/index.js';
import { injectionModel } from './models/injection/index.js';
import { javascriptModel } from './models/javascript/index.js';
import { librariesModel } from './models/libraries/index.js';
import { middlewareModel } from './models/middleware/index.js';
import { ormModel } from './models/orm/index.js';

export interface Language {
  readonly frontend: Frontend;
  /** The language's built-ins first, then the models that all languages share. */
  readonly models: readonly Model[];
}

const sharedModels: readonly Model[] = [librariesModel, ormModel, busModel, middlewareModel, injectionModel];

/** TypeScript and JavaScript. */
export const typescript: Language = { frontend: typescriptFrontend, models: [javascriptModel, ...sharedModels] };
