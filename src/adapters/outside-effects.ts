/** What a call of a package does outside the process. */
export type OutsideEffect =
  /** A search, or a read from a store or from a third party. */
  | 'read'
  | 'cache-read'
  | 'cache-clear'
  | 'cache-write'
  /** Mail, SMS, push, chat, analytics, or a broadcast to browsers. */
  | 'notice'
  | 'http-get'
  | 'http'
  | 'storage'
  | 'index'
  | 'payment';

export interface OutsideClient {
  readonly packages: RegExp;
  /** The effect of the first pattern that matches a method's name, or the name of the command that it sends. */
  readonly methods: readonly (readonly [RegExp, OutsideEffect])[];
}

const ANY = /^/;
const READS =
  /^(?:get(?!Or)|list|head|retrieve|search|msearch|mget|count|exists|stat|lstat|access|read|lookup|describe|info$|query$)/i;

export const outsideClients: readonly OutsideClient[] = [
  {
    packages:
      /^(?:ioredis|iovalkey|redis|@redis\/client|@upstash\/redis|@vercel\/kv|(?:@[\w-]+\/)?nestjs-(?:io)?redis|@nestjs-modules\/ioredis|(?:@nestjs\/)?cache-manager.*|keyv|cacheable|.*[-/]cache|memcached|memjs|@hapi\/catbox)$/,
    methods: [
      [
        /^(?:[hm]?get|hmget|hgetall|getBuffer|getMany|getKey|has|peek|h?exists|h?keys|hvals|[hsz]?scan|smembers|sm?ismember|[sz]card|zscore|zcount|[lz](?:rev)?range(?:byscore)?|[hl]len|p?ttl)$/i,
        'cache-read',
      ],
      [/^(?:[hm]?del|del(?:ete)?(?:Many|Keys?)?|unlink|drop|clear|reset|flush\w*)$/i, 'cache-clear'],
      [/^(?:[hm]?set|p?setex|hmset|p?expire)$/i, 'cache-write'],
    ],
  },
  {
    packages:
      /^(?:nodemailer|@nestjs-modules\/mailer|email-templates|@sendgrid\/mail|postmark|resend|mailgun[.-]js|node-mailjet|sparkpost|mailersend|@mailchimp\/mailchimp_transactional|@getbrevo\/brevo|sib-api-v3-sdk|@aws-sdk\/client-ses(?:v2)?|notifications-node-client|@vonage\/.*|web-push|apn|@parse\/node-apn|expo-server-sdk|firebase-admin\/messaging|@slack\/.*|discord\.js|telegraf|node-telegram-bot-api|@novu\/.*)$/,
    methods: [
      [/^(?:send|post(?:Message|Ephemeral)$|trigger$|messages\.create$)/i, 'notice'],
      [READS, 'read'],
    ],
  },
  { packages: /^twilio$/, methods: [[/^messages\.create$/, 'notice']] },
  { packages: /^firebase-admin$/, methods: [[/^send/, 'notice']] },
  {
    packages: /^aws-sdk$/,
    methods: [
      [/^send\w*Email$/, 'notice'],
      [READS, 'read'],
      [/Objects?$|^upload$/, 'storage'],
    ],
  },
  {
    packages:
      /^(?:posthog-node|mixpanel|analytics-node|@segment\/analytics-node|@rudderstack\/.*|@amplitude\/.*|universal-analytics|@june-so\/analytics-node)$/,
    methods: [[/^(?:track|capture|identify|group|alias|page|event|logEvent|flush|shutdown|send$|set$)/, 'notice']],
  },
  {
    packages: /^(?:socket\.io|@socket\.io\/.*emitter|ws|pusher|@hocuspocus\/server)$/,
    methods: [[/^(?:emit|send|sendToUser|trigger(?:Batch)?|broadcast\w*)$/, 'notice']],
  },
  {
    packages:
      /^(?:axios|@nestjs\/axios|got|ky|undici|needle|superagent|(?:node|cross|openapi)-fetch|fetch|ofetch|@hapi\/wreck|request(?:-promise.*)?)$/,
    methods: [
      [/^(?:get|head)$/i, 'http-get'],
      [ANY, 'http'],
    ],
  },
  {
    packages:
      /^(?:(?:node:)?fs(?:\/promises)?|fs-extra|@aws-sdk\/(?:client-s3|lib-storage|s3-request-presigner)|@google-cloud\/storage|@azure\/storage-blob|minio|cloudinary)$/,
    methods: [
      [READS, 'read'],
      [/^(?:presigned|(?:path|bucket)Exists)/, 'read'],
      [ANY, 'storage'],
    ],
  },
  {
    packages:
      /^(?:@elastic\/elasticsearch|@nestjs\/elasticsearch|elasticsearch|@opensearch-project\/opensearch|meilisearch|algoliasearch|typesense|@pinecone-database\/pinecone|@qdrant\/.*)$/,
    methods: [
      [READS, 'read'],
      [ANY, 'index'],
    ],
  },
  {
    packages:
      /^(?:stripe|braintree|razorpay|square|chargebee.*|@paypal\/.*|@mollie\/api-client|@adyen\/api-library|@paddle\/.*|mercadopago)$/,
    methods: [
      [READS, 'read'],
      [ANY, 'payment'],
    ],
  },
  {
    packages: /^(?:@?launchdarkly.*|unleash-client|@openfeature\/.*|@aws-sdk\/client-(?:ssm|secrets-manager))$/,
    methods: [
      [READS, 'read'],
      [/^(?:\w*[vV]ariation\w*|isEnabled)$/, 'read'],
    ],
  },
  { packages: ANY, methods: [[/^get(?:Pres|S)ignedUrl$/, 'read']] },
];

/** True for a package that is known to talk to something outside the process. */
export function isOutsideClient(name: string): boolean {
  return outsideClients.some(({ packages }) => packages !== ANY && packages.test(name));
}

/** Packages whose output does not go through a socket of Node's: files, processes, UDP, threads and native clients. */
export const unseenOutputPackages =
  /^(?:node:)?(?:fs(?:\/promises)?|fs-extra|graceful-fs|write-file-atomic|child_process|execa|cross-spawn|shelljs|dgram|worker_threads|piscina|workerpool|node-rdkafka|@confluentinc\/kafka-javascript|zeromq|grpc|pg-native|oracledb|(?:better-)?sqlite3)$/;

/** Network clients that `outsideClients` does not list. */
export const networkPackages =
  /^(?:node:)?(?:https?|http2|net|tls|@grpc\/grpc-js|@aws-sdk\/client-.*|amqplib|amqp-connection-manager|kafkajs|bull(?:mq)?|nats|mqtt|@google-cloud\/pubsub|@azure\/service-bus)$/;

/** Clients whose calls usually return before anything is sent, so that an `await` waits for nothing. */
export const unansweredPackages =
  /^(?:ws|socket\.io|@socket\.io\/.*|@hocuspocus\/server|posthog-node|mixpanel|analytics-node|@(?:segment|june-so)\/analytics-node|@(?:rudderstack|amplitude)\/.*|universal-analytics)$/;

/** Packages that compute in the process, or only log and measure. */
export const inProcessPackages =
  /^(?:node:)?(?:lodash.*|ramda|underscore|fp-ts.*|rxjs.*|uuid|nanoid|ulid|cuid|@paralleldrive\/cuid2|date-fns.*|dayjs|moment.*|luxon|bcrypt(?:js)?|argon2|crypto(?:-js)?|jsonwebtoken|jose|joi|@hapi\/joi|zod|yup|ajv(?:-.*)?|rrule|class-validator|class-transformer|@automapper\/.*|ts-mapper|slugify|ms|semver|qs|validator|pluralize|change-case|mime(?:-types)?|otplib|qrcode|handlebars|mustache|ejs|pug|mjml|marked|markdown-it|sanitize-html|cheerio|html-to-text|@react-email\/.*|react-email|react-dom\/server|js-yaml|yaml|zlib|valibot|neverthrow|ts-results(?:-es)?|oxide\.ts|await-to-js|@attio\/fetchable|(?:tiny-)?invariant|@node-rs\/(?:argon2|bcrypt)|decimal\.js|big\.js|bignumber\.js|assert|path|url|util|buffer|querystring|perf_hooks|async_hooks|nestjs-cls|config|winston|pino|nestjs-pino|bunyan|debug|prom-client|@opentelemetry\/.*|@sentry\/.*|@nestjs\/(?:common|config|jwt)|log4js|loglevel|consola|tslog|nest-winston|hot-shots|node-statsd|dd-trace|newrelic|elastic-apm-node|applicationinsights|@willsoto\/nestjs-prometheus|@aws-lambda-powertools\/(?:logger|metrics|tracer)|i18next|nestjs-i18n|xml2js|fast-xml-parser|papaparse|csv-(?:parse|stringify).*|liquidjs|nunjucks|@tiptap\/.*|prosemirror-.*|@casl\/.*|http-errors|@hapi\/boom|superjson|avsc|protobufjs|libphonenumber-js|ua-parser-js|cron-parser|deepmerge|bson|os|chalk|signale|convict|i18n|immer|radash|remeda|es-toolkit.*|deep-(?:object-)?diff|fast-(?:deep-equal|json-patch)|json-diff-ts|jsondiffpatch|object-hash|jsonpath(?:-plus)?|jsonata|jwt-decode|xml2json|xss|happy-dom|(?:isomorphic-)?dompurify|http-status(?:-codes)?|express-validator|bluebird|async-retry|p-retry|promise-retry|p-map|@sniptt\/guards|@sindresorhus\/is)$/;

/** Methods that only make or configure a client, if nothing waits for them. */
export const setUpMethods =
  /^(?:on|once|off|(?:add|remove|prepend)(?:Event)?Listener|removeAllListeners|setMaxListeners|defineCommand|duplicate|unref|use|configure|setApiKey|setVapidDetails|create(?:Client|Transport|Cluster)|producer|topic|createSender)$/;
