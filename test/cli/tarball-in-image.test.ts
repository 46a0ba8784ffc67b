import { expect, test } from 'vitest';
import { admitTarball, findUnmended } from '../../src/set-up/package/tarball.js';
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
  [
    'turbo prune, for another member',
    '.',
    'front/Containerfile',
    `FROM node:20 AS base
WORKDIR /app
FROM base AS pruner
COPY . .
RUN npx turbo prune front --docker
FROM base
+COPY --from=pruner /app/run.tgz ./
COPY --from=pruner /app/out/json/ .
COPY package-lock.json .
RUN yarn workspaces focus front`,
  ],
  [
    'a lock file alone, in a parent stage',
    '.',
    '.docker/api.prod.Dockerfile',
    `FROM node:20 AS base
+COPY run.tgz /app/
COPY pnpm-lock.yaml /app/
FROM base
RUN <<EOF
cd /app
pnpm fetch
EOF`,
  ],
  [
    'a stage that only collects manifests',
    '.',
    'build/Dockerfile',
    `FROM scratch AS manifests
+COPY run.tgz /m/
COPY package.json /m/
FROM node:20
+COPY --from=manifests /m/run.tgz ./
COPY --from=manifests /m/package.json .
RUN true \\
  # dependencies
  && npm ci`,
  ],
  [
    'an entry script, which may install',
    '.',
    'Dockerfile',
    'FROM node\n+COPY run.tgz ./\nCOPY package.json .\nENTRYPOINT ["start.sh"]',
  ],
])('the tarball is copied only from where it lies: %s', (_, home, dockerfile, marked) => {
  const root = temporaryProject({
    ...Object.fromEntries(['.', 'front', 'back', 'back/jobs'].map((folder) => [`${folder}/package.json`, '{}'])),
    'package-lock.json': '{}',
    [dockerfile]: marked.replace(/^\+.*\n/gm, ''),
  });
  const changes = admitTarball(openWorkspace(root, { exclude: [] }), home === '.' ? 'run.tgz' : `${home}/run.tgz`);
  expect(changes).toMatchObject([{ file: dockerfile, after: marked.replace(/^\+/gm, '') }]);
});

function admit(files: Readonly<Record<string, string>>) {
  const workspace = openWorkspace(temporaryProject({ 'package.json': '{}', ...files }), { exclude: [] });
  const changes = admitTarball(workspace, 'run.tgz');
  return { changes, unmended: findUnmended(workspace, 'run.tgz', '.', changes) };
}

test('an image of a whole repository has the tarball of a subfolder', () => {
  const root = temporaryProject({
    'app/package.json': '{}',
    Dockerfile: 'FROM node\nCOPY . /src\nWORKDIR /src/app\nRUN npm ci',
  });
  expect(findUnmended(openWorkspace(root, { exclude: [] }), 'app/run.tgz', 'app', [])).toEqual([]);
});

test('an install from bind mounts gets one more', () => {
  const install = '--mount=type=bind,source=package.json,target=package.json npm ci\r\n';
  expect(admit({ Dockerfile: `FROM node\r\nRUN ${install}` })).toMatchObject({
    changes: [{ after: `FROM node\r\nRUN --mount=type=bind,source=run.tgz,target=run.tgz \\\r\n    ${install}` }],
    unmended: [],
  });
});

test.each([
  ['Dockerfile', 'FROM node\nCOPY dist/api api\nRUN npm --prefix api install', true],
  ['Dockerfile', 'FROM node\nARG APP\nCOPY $APP/package.json .\nRUN yarn', true],
  ['Dockerfile', 'FROM node\nCOPY . .\nRUN find . -type f ! -name package.json -delete\nRUN npm i', true],
  ['Dockerfile', 'FROM node\nCOPY . .\nRUN turbo prune api\nRUN cd out && npm ci', true],
  ['docker/web.Dockerfile', 'FROM node\nCOPY package.json .\nRUN npm i', true],
  ['deploy.sh', 'scp -r dist \\\n  package*.json "$TARGET"', true],
  ['buildspec.yml', 'artifacts:\n  files:\n    - package.json\n', true],
  ['.github/workflows/cd.yml', 'jobs:\n  - run: zip -r app.zip dist package.json\n', true],
  ['project.json', '{ "generatePackageJson": true }', true],
  ['.slugignore', '*.tgz', true],
  ['.github/workflows/ci.yml', 'on:\n  push:\n    paths:\n      - package.json\njobs:\n  - run: npm ci\n', false],
  ['web/Dockerfile', 'FROM node\nCOPY package.json .\nRUN npm i', false],
  ['Dockerfile', 'FROM node\nRUN apk add yarn && npm i -g pnpm\nCOPY . .\nRUN pnpm i', false],
])('%s with %j stays as it is, and is named: %s', (file, text, isNamed) => {
  expect(admit({ 'web/package.json': '{}', [file]: text })).toEqual({ changes: [], unmended: isNamed ? [file] : [] });
});
