import 'reflect-metadata'; // Nest's decorators need it first.
import { AppModule } from '../../app.module.js';
import { routes } from '../routes.js';
import { capturedRoutes } from './captured-routes.js';
import { findDatabase } from './find-database.js';
import { parts } from './parts.js';
import { createPublishers } from './publishers.js';
import { runRelay } from '../dispatch/relay/process/run-nest.js';

// The relay: a process beside the service that publishes the stored events.
// Only a service that needs a cut-over has to set OUTBOX_CUT_OVER_AT.
// It creates only the providers that it uses, so the application's cron jobs
// and consumers do not run here, unless they start on import or in the
// constructor of such a provider.
runRelay(AppModule, { findDatabase, routes, capturedRoutes, createPublishers, parts });
