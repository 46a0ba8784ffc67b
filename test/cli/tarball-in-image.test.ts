import { expect, test } from 'vitest';
import { admitTarball } from '../../src/generate/sharing/tarball.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { temporaryProject } from '../project.js';

// Each Dockerfile is shown after the edit, with a `+` before the lines that are new.
test.each([
  [
    'one package, copied from an earlier stage',
    '.',
    'Dockerfile',
    `FROM node:20 AS build
WORKDIR /app
COPY . .
RUN npm ci
FROM node:20
+COPY --from=build /app/run.tgz ./
COPY --from=build /app/package*.json ./
RUN npm ci --omit=dev`,
  ],
  [
    'a base image that sets the folder',
    '.',
    'Dockerfile',
    `FROM company/node AS build
+COPY run.tgz ./
COPY package.json ./
RUN yarn
FROM company/node
+COPY --from=build /srv/run.tgz ./
COPY --from=build /srv/package.json ./
RUN yarn --production`,
  ],
  [
    'a workspace whose manifests are all copied from an earlier stage',
    'back',
    'back/jobs/Dockerfile',
    `FROM node:20 AS base
WORKDIR /app
FROM base AS build
COPY package.json ./
COPY front/package.json ./front/
+COPY back/run.tgz ./back/
COPY back/package.json ./back/
COPY back/jobs ./back/jobs
RUN pnpm install
FROM base
COPY --from=build /app/package.json ./package.json
COPY --from=build /app/front/package.json ./front/package.json
+COPY --from=build /app/back/run.tgz ./back/
COPY --from=build /app/back/package.json ./back/package.json
COPY --from=build /app/back/jobs/package.json ./back/jobs/package.json
RUN pnpm install --prod`,
  ],
  [
    "a tarball in a workspace's root",
    '.',
    'Dockerfile',
    `FROM node:20 AS build
WORKDIR /app
COPY . .
FROM node:20
COPY --from=build /app/back/package.json back/
+COPY --from=build /app/run.tgz ./
COPY --from=build /app/package.json .
RUN npm ci`,
  ],
  [
    'a stage that copies another tarball of the same name',
    '.',
    'Dockerfile',
    `FROM node:20
+COPY run.tgz ./
COPY package.json ./
COPY back/run.tgz back/
RUN npm ci`,
  ],
  [
    "a Dockerfile beside the package, built from the workspace's root",
    'back',
    'back/Dockerfile',
    `FROM node:20
COPY package.json ./
+COPY back/run.tgz back/
COPY back/package.json back/
RUN npm ci`,
  ],
])('the tarball is copied only from where it lies: %s', (_, home, dockerfile, marked) => {
  const root = temporaryProject({
    ...Object.fromEntries(['.', 'front', 'back', 'back/jobs'].map((folder) => [`${folder}/package.json`, '{}'])),
    [dockerfile]: marked.replace(/^\+.*\n/gm, ''),
  });
  const changes = admitTarball(openWorkspace(root, { exclude: [] }), home === '.' ? 'run.tgz' : `${home}/run.tgz`);
  expect(changes).toMatchObject([{ file: dockerfile, after: marked.replace(/^\+/gm, '') }]);
});
