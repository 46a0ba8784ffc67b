// Where the bundles of a Symfony application flush: around which of the project's code, and in which of their methods.

/** Code of the project that a bundle calls before or after its flush. */
export interface BundleHook {
  readonly order: 'before' | 'after';
  /** What the hook's class extends or implements. Without it, `names` are those of events. */
  readonly types?: RegExp;
  readonly names: RegExp;
  /** It is also called where nothing is flushed. */
  readonly isPerhaps?: boolean;
}

/** Methods of a bundle that commit a write. */
export interface BundleWrite {
  readonly types: RegExp;
  readonly methods: RegExp;
  /** Position of the argument that, if `false`, leaves the flush to the caller. */
  readonly flushFlag?: number;
  /** Some calls write nothing, such as that of an action which only shows its form. */
  readonly isPerhaps?: boolean;
  /** It goes on after the flush, with hooks and listeners that are not followed from there. */
  readonly runsHooks?: boolean;
}

export interface Bundle {
  readonly name: string;
  readonly hooks: readonly BundleHook[];
  readonly writes: readonly BundleWrite[];
  /** The class that a property (`$name`) or a method of the bundle's classes yields. */
  readonly members?: readonly (readonly [types: RegExp, member: RegExp, yields: string])[];
  /** The class behind the ids of its services. */
  readonly services?: readonly (readonly [id: RegExp, type: string])[];
  /** Texts that show where the project saves in the bundle's place. The runtime does not hold that flush for a hook. */
  readonly overrides?: readonly string[];
  /** Where a dispatch has to move, so that one function holds it and the flush. */
  readonly advice: string;
}

const ENTITY_MANAGER = 'Doctrine\\ORM\\EntityManagerInterface';
const OWN_ACTION = 'Dispatch in the code that saves the entity, after its flush';

export const SONATA_ADMIN = /^Sonata\\\w+\\Admin\\(?:\w+\\)?\w*Admin(?:Interface)?$/;
const SONATA_HOOKED = /^Sonata\\\w+\\Admin\\(?:\w+\\)?\w*Admin(?:Extension)?(?:Interface)?$/;
const SONATA_CONTROLLER = /^Sonata\\AdminBundle\\Controller\\CRUDController$/;
const MODEL_MANAGER = 'Sonata\\AdminBundle\\Model\\ModelManagerInterface';

const sonata: Bundle = {
  name: 'Sonata Admin',
  overrides: ['extends ModelManager', 'implements ModelManagerInterface'],
  hooks: [
    { order: 'before', types: SONATA_HOOKED, names: /^pre(?:Persist|Update|Remove)$/ },
    { order: 'before', types: SONATA_HOOKED, names: /^pre(?:Validate|BatchAction)$/, isPerhaps: true },
    { order: 'after', types: SONATA_HOOKED, names: /^post(?:Persist|Update|Remove)$/ },
    { order: 'before', types: SONATA_CONTROLLER, names: /^pre(?:Create|Edit|Delete)$/, isPerhaps: true },
    { order: 'before', names: /^sonata\.admin\.event\.persistence\.pre_/ },
    { order: 'before', names: /^sonata\.admin\.event\.batch_action\.pre_/, isPerhaps: true },
    { order: 'after', names: /^sonata\.admin\.event\.persistence\.post_/ },
  ],
  writes: [
    {
      types: /^Sonata\\(?:DoctrineORM)?AdminBundle\\Model\\ModelManager(?:Interface)?$/,
      methods: /^(?:create|update|delete|batchDelete)$/,
    },
    { types: SONATA_ADMIN, methods: /^(?:create|update|delete)$/, runsHooks: true },
    {
      types: SONATA_CONTROLLER,
      methods: /^(?:(?:create|edit|delete|batch)Action|batchActionDelete)$/,
      isPerhaps: true,
      runsHooks: true,
    },
    {
      types: /^Sonata\\(?:Doctrine|CoreBundle|\w+Bundle)\\(?:Model|Entity)\\(?!Model)\w*Manager(?:Interface)?$/,
      methods: /^(?:save|delete)$/,
      flushFlag: 1,
    },
  ],
  members: [
    [SONATA_CONTROLLER, /^\$admin$/, 'Sonata\\AdminBundle\\Admin\\AdminInterface'],
    [SONATA_ADMIN, /^(?:getModelManager|\$modelManager)$/, MODEL_MANAGER],
  ],
  services: [[/^sonata\.admin\.manager\.orm$/, MODEL_MANAGER]],
  advice:
    "Give the admin a model manager of your own, and dispatch in its 'create', 'update' or 'delete', after the call of Sonata's",
};

const EASY_ADMIN_CONTROLLER =
  /^(?:EasyCorp|JavierEguiluz)\\Bundle\\EasyAdminBundle\\Controller\\(?:AbstractCrud|(?:Easy)?Admin)Controller$/;

export const EASY_ADMIN_AFTER = /^EasyCorp\\.*\\AfterEntity(?:Persisted|Updated|Deleted)Event$/;

const easyAdmin: Bundle = {
  name: 'EasyAdmin',
  overrides: ['function persistEntity(', 'function updateEntity(', 'function deleteEntity('],
  hooks: [
    { order: 'before', names: /^EasyCorp\\.*\\BeforeEntity(?:Persisted|Updated|Deleted)Event$/ },
    { order: 'after', names: EASY_ADMIN_AFTER },
    { order: 'after', types: EASY_ADMIN_CONTROLLER, names: /^getRedirectResponseAfterSave$/ },
    // Version 2 and earlier.
    { order: 'before', names: /(?:^easy_admin\.|\\EasyAdminEvents::)pre_(?:persist|update|remove)$/i },
    { order: 'after', names: /(?:^easy_admin\.|\\EasyAdminEvents::)post_(?:persist|update|remove)$/i },
    { order: 'before', types: EASY_ADMIN_CONTROLLER, names: /^pre(?:Persist|Update|Remove)\w*Entity$/ },
  ],
  writes: [
    { types: EASY_ADMIN_CONTROLLER, methods: /^(?:persist|update|delete|remove)Entity$/ },
    {
      types: EASY_ADMIN_CONTROLLER,
      methods: /^(?:(?:new|edit|delete)(?:Action)?|batchDelete|ajaxEdit)$/,
      isPerhaps: true,
      runsHooks: true,
    },
  ],
  members: [[EASY_ADMIN_CONTROLLER, /^\$em$/, ENTITY_MANAGER]],
  advice:
    "Dispatch in the CRUD controller's 'persistEntity', 'updateEntity' or 'deleteEntity', after the call of 'parent::'",
};

const WRITE_STAGE = 'ApiPlatform\\GraphQl\\Resolver\\Stage\\WriteStageInterface';

/** The order of its listeners to `kernel.view` depends on their priorities, so the analysis has a model for them. */
export const apiPlatform: Bundle = {
  name: 'API Platform',
  overrides: ['ApiPlatform\\State\\ProcessorInterface', 'DataPersisterInterface'],
  hooks: [
    {
      order: 'before',
      types: /^ApiPlatform\\.*\\(?:MutationResolver|DeserializeStage|ValidateStage)Interface$/,
      names: /^__invoke$/,
      isPerhaps: true,
    },
    { order: 'after', types: /^ApiPlatform\\.*\\SerializeStageInterface$/, names: /^__invoke$/, isPerhaps: true },
    {
      order: 'before',
      types: /^ApiPlatform\\.*\\ResumableDataPersisterInterface$/,
      names: /^(?:persist|remove)$/,
      isPerhaps: true,
    },
  ],
  writes: [
    { types: /^ApiPlatform\\Doctrine\\Common\\State\\(?:Persist|Remove)Processor$/, methods: /^process$/ },
    { types: /^ApiPlatform\\Core\\Bridge\\Doctrine\\Common\\DataPersister$/, methods: /^(?:persist|remove)$/ },
    // The processor that a project's own one decorates is nearly always Doctrine's.
    {
      types: /^ApiPlatform\\.*(?:\\Processor|DataPersister|\\WriteStage)Interface$/,
      methods: /^(?:process|persist|remove|__invoke)$/,
      isPerhaps: true,
    },
  ],
  services: [
    [
      /^api_platform\.(?:state_processor(?:\.(?:write|locator|main))?|data_persister)$/,
      'ApiPlatform\\State\\ProcessorInterface',
    ],
    [/^api_platform\.graphql\.state_processor(?:\.write)?$/, 'ApiPlatform\\State\\ProcessorInterface'],
    [/^api_platform\.graphql\.resolver\.stage\.write$/, WRITE_STAGE],
  ],
  advice: 'Dispatch in a state processor that calls the persist processor',
};

const SYLIUS_CONTROLLER =
  /^Sylius\\Bundle\\(?:ResourceBundle\\Controller\\Resource|\w+\\Controller\\(?:Order|OrderItem|User))Controller$/;
const SYLIUS_REPOSITORY = 'Sylius\\Component\\Resource\\Repository\\RepositoryInterface';

const sylius: Bundle = {
  name: 'Sylius',
  hooks: [
    // A route may name its event, as in `sylius.order.post_complete`.
    { order: 'before', names: /^sylius\w*\.\w+\.pre_\w+$/ },
    { order: 'after', names: /^sylius\w*\.\w+\.post_\w+$/ },
    {
      order: 'before',
      names: /^workflow\.sylius_\w+\.(?:leave|transition|enter|entered|completed)\b/,
      isPerhaps: true,
    },
  ],
  writes: [
    { types: /^Sylius\\(?!.*\\ODM\\|.*InMemory).*Repository(?:Interface)?$/, methods: /^(?:add|remove)$/ },
    { types: /^Sylius\\.*\\Resource(?:Update|Delete)HandlerInterface$/, methods: /^handle$/ },
    {
      types: SYLIUS_CONTROLLER,
      methods: /^(?:create|update|delete|bulkDelete|applyStateMachineTransition)Action$/,
      isPerhaps: true,
      runsHooks: true,
    },
  ],
  members: [
    [SYLIUS_CONTROLLER, /^\$manager$/, ENTITY_MANAGER],
    [SYLIUS_CONTROLLER, /^\$repository$/, SYLIUS_REPOSITORY],
    [
      SYLIUS_CONTROLLER,
      /^\$resourceUpdateHandler$/,
      'Sylius\\Bundle\\ResourceBundle\\Controller\\ResourceUpdateHandlerInterface',
    ],
    [
      SYLIUS_CONTROLLER,
      /^\$resourceDeleteHandler$/,
      'Sylius\\Bundle\\ResourceBundle\\Controller\\ResourceDeleteHandlerInterface',
    ],
  ],
  services: [[/^sylius\.manager\./, ENTITY_MANAGER]],
  advice:
    "Dispatch in a decorator of Sylius's update or delete handler after its 'handle', or in the repository's 'add' after the call of 'parent::'",
};

/** The events of a project's own resources, such as `app.book.post_create`. They count only in a project that has Sylius. */
export const syliusResources: Bundle = {
  ...sylius,
  hooks: [
    { order: 'before', names: /^\w+\.\w+\.pre_(?:create|update|delete)$/, isPerhaps: true },
    { order: 'after', names: /^\w+\.\w+\.post_(?:create|update|delete)$/, isPerhaps: true },
  ],
};

const FOS_MANAGER = /^FOS\\UserBundle\\\w+\\(?:User|Group)Manager(?:Interface)?$/;

const fosUser: Bundle = {
  name: 'FOSUserBundle',
  hooks: [
    { order: 'before', names: /(?:^fos_user\.|\\FOSUserEvents::)[\w.]+[._](?:success|confirm|request)$/i },
    {
      order: 'after',
      names:
        /(?:^fos_user\.|\\FOSUserEvents::)[\w.]+[._](?:completed|confirmed|created|(?:de)?activated|(?:pro|de)moted|password_changed)$/i,
    },
  ],
  writes: [
    { types: FOS_MANAGER, methods: /^update(?:User|Group)$/, flushFlag: 1 },
    { types: FOS_MANAGER, methods: /^delete(?:User|Group)$/ },
  ],
  services: [[/^fos_user\.user_manager$/, 'FOS\\UserBundle\\Model\\UserManagerInterface']],
  advice: "Dispatch in a controller of your own, after its call of 'updateUser'",
};

const resetPassword: Bundle = {
  name: 'ResetPasswordBundle',
  hooks: [],
  // The two that remove run a DQL DELETE. They count as a flush here, though they leave changed entities unsaved.
  writes: [
    {
      types: /^SymfonyCasts\\Bundle\\ResetPassword\\ResetPasswordHelper(?:Interface)?$/,
      methods: /^(?:generateResetToken|removeResetRequest)$/,
    },
    // A project's repository gets these from the bundle's trait.
    { types: /Repository(?:Interface)?$/, methods: /^(?:persist|remove)ResetPasswordRequest$/ },
  ],
  advice: OWN_ACTION,
};

const vichUploader: Bundle = {
  name: 'VichUploaderBundle',
  hooks: [
    { order: 'before', names: /^(?:vich_uploader\.|Vich\\.*\\Events::)(?:pre|post)_upload$/i },
    // The file of a removed entity goes in `postFlush`. One that is replaced, or deleted by a form, goes before the commit.
    { order: 'after', names: /^(?:vich_uploader\.|Vich\\.*\\Events::)(?:pre|post)_remove$/i, isPerhaps: true },
  ],
  writes: [],
  advice: "Dispatch in a Doctrine listener of the entity, such as 'postUpdate' or 'postRemove'",
};

const fosElastica: Bundle = {
  name: 'FOSElasticaBundle',
  hooks: [
    {
      order: 'after',
      types: /^FOS\\ElasticaBundle\\Persister\\ObjectPersister(?:Interface)?$/,
      names: /^(?:insertMany|replaceMany|deleteManyByIdentifiers)$/,
    },
  ],
  writes: [],
  advice: OWN_ACTION,
};

export const bundles: readonly Bundle[] = [
  sonata,
  easyAdmin,
  apiPlatform,
  sylius,
  fosUser,
  resetPassword,
  vichUploader,
  fosElastica,
];

/** Returns the operation of the write that a bundle makes before or after it calls a hook. */
export function flushOf({ name }: Bundle): string {
  return `${name}'s flush`;
}

const writes = bundles.flatMap((bundle) => bundle.writes);

export function findBundleWrite(type: string, method: string): BundleWrite | undefined {
  return writes.find(({ types, methods }) => methods.test(method) && types.test(type));
}

/** The setters of Doctrine's queries and their builders, which change no entity whatever they are called on. */
export const QUERY_SETTER =
  /^set(?:MaxResults|FirstResult|Parameters?|Hint|HydrationMode|FetchMode|LockMode|Cacheable|(?:Query|Result|Hydration)Cache\w*|ResultSetMapping|DQL|SQL)$/;
