/** The ids of errors that stop a command. JSON output has them as `code`. */
export const errors: Readonly<Record<string, string>> = {
  'ambiguous-handler':
    'Several handlers have that name. Name one as file#name, as file:line, or by the id of its finding.',
  'ambiguous-rewrite': 'Several recorded rewrites have that name. Name one as the message lists it.',
  'ambiguous-subscriber': 'Several subscribers have that name. Name one as file#name or file:line.',
  'answer-invalid':
    'An answer is not of the form id=value, fits no question or choice, or accepts risks that have changed. Run the command without it to see the questions.',
  'app-module-missing':
    "The relay takes its clients from a Nest module, and none was found. Name it with '--module <file>#<class>'.",
  'bad-baseline':
    "The baseline cannot be read. Restore it from git, or delete it and run 'outboxify check --update-baseline'.",
  'bad-branch-name': "git does not accept that branch name. Give another with '--branch <name>'.",
  'bad-connect-url': "The value of '--connect' is not a URL such as http://localhost:8083.",
  'bad-database-url':
    "The database's address is not a URL that can be read. Percent-encode special characters in its password.",
  'bad-evidence': 'The stored record of evidence cannot be read. Restore it from git.',
  'bad-generated': 'The record of generated files cannot be read. Restore it from git.',
  'bad-id': "The id of a message is a UUID. 'outboxify ops failed' lists ids.",
  'bad-markers': "The markers in the plan's file are damaged. Fix them, or move the file away to get a new plan.",
  'bad-migration-name':
    "The name of a migration starts with a letter, and has only letters, digits, spaces, '-' and '_'.",
  'bad-plan-file': "The plan is Markdown, so the name of its file has to end in '.md'.",
  'bad-secret-name': "'--secret' takes the name of a CI secret or variable, never its value.",
  'bad-subscribers-file': 'A subscribers file is malformed, or was written by a newer outboxify.',
  'bad-table-name':
    "A name under 'tables' in outboxify.json is too long, or has characters other than letters, digits, '_' and '$'.",
  'batch-too-large': "The value of '--batch' is above the limit that the message names.",
  'branch-in-flight':
    "An unmerged branch already has this change. Merge or delete it, or give another name with '--branch <name>'.",
  'cannot-start':
    "The given command could not be started. Check its name, and quote it if it needs a shell. For 'crash', a command of '--start' has to become ready and keep running.",
  'changed-since':
    'The code has changed since the rewrite, so the undo cannot be applied. Revert the rewrite with git or by hand.',
  'config-invalid':
    'A field of outboxify.json has a value that is not allowed. Correct it, or leave it out to have it detected.',
  'config-missing': "The configuration file does not exist. 'outboxify init' writes one.",
  'config-names-nothing': 'An entry of outboxify.json names something that the project does not have.',
  'config-not-json': 'The configuration is not valid JSON. Comments and trailing commas are not allowed in it.',
  'config-unknown-field': 'outboxify.json has a field that this version does not know.',
  'config-unreadable': 'The configuration file exists, but cannot be read.',
  'conflicting-flags': 'The flags cannot be combined, or one of them needs another.',
  'connect-needed':
    "Only Kafka Connect knows how far a connector has read the log of MySQL or MariaDB. Give its address with '--connect'.",
  'connect-too-old': 'Kafka Connect reports the offsets of a connector only from Kafka 3.6 on.',
  'connect-unreachable': "Kafka Connect did not answer at the address of '--connect'.",
  contradiction: "'ops retry' takes ids or '--all', not both.",
  'cut-over-done': 'A cut-over is already recorded, and a later one would give up rows that the relay has to deliver.',
  'cut-over-in-future': "The time of '--before' has not passed yet by the database's clock.",
  'database-error': 'The database answered with an error. Its log has the details.',
  'database-locked':
    'A statement waited too long for a lock. Try again when the other migration or transaction has ended.',
  'database-login-failed': 'The database rejected the user or the password of the URL.',
  'database-missing': 'The server has no database of the name in the URL.',
  'database-permission': 'The user of the URL lacks a right on the database, schema or tables.',
  'database-read-only': 'The command has to write. Use the primary server, and a user that may write.',
  'database-tls':
    'The TLS connection to the database failed. Check the TLS options and the certificate authority in the URL.',
  'database-unreachable': 'The database did not answer. Start it, or correct the host and port of the URL.',
  'dirty-file': 'Files that the command needs have uncommitted changes. Commit or stash them first.',
  'dirty-work-tree':
    "The work tree has uncommitted changes. Commit or stash them, or pass '--allow-dirty' if the command does not edit those files.",
  'driver-missing': 'The driver for MongoDB or SQLite is not installed.',
  'excess-arguments': "The command got more arguments than it takes. '--help' lists them.",
  'file-changed': 'A file changed while the command ran. Run it again.',
  'file-exists': 'A file that the command would create exists already. The message says how to replace it.',
  'gh-failed': "GitHub's command 'gh' failed. The message has its output.",
  'git-failed': 'A git command failed, or the repository is not ready for a commit. The message says why.',
  'git-missing': "git is not installed. Install it, or use '--write' and commit by hand.",
  'glab-failed': "GitLab's command 'glab' failed. The message has its output.",
  'inbox-retention-too-short':
    "Inbox rows would be purged while their message can still arrive again, which would then be processed twice. Raise '--days'.",
  'inbox-window-needed':
    "To purge the inbox, say how long a message can be on its way, with '--message-days' and '--retry-days'.",
  'invalid-argument': "A flag or argument has a value that it does not take. '--help' lists the values.",
  'manifest-not-json': "package.json is not valid JSON, so the project's stack cannot be detected.",
  'missing-argument': "A required argument is missing. '--help' lists the arguments.",
  'no-command':
    "'prove' needs the command that runs your tests, after '--'. 'crash' needs a script there, and '--start'.",
  'no-database-url': "The command needs a database, and found no address. Give one with '--db <url>'.",
  'no-probe': "'--probe' does not apply to SQLite, which has only one writer.",
  'no-such-directory': "The project's directory does not exist or cannot be read. Check '--cwd'.",
  'no-such-path':
    'The path matches no file of the project. Paths are relative to the project, and ignored files do not count.',
  'not-a-project':
    "The folder is not a project that outboxify can read. Run it in the project's folder, or name that with '--cwd'.",
  'not-a-repository': 'The flag needs a git repository, and the project is not in one.',
  'not-a-scratch-database':
    "A probe fills and locks the tables, and these have rows. Use an empty database, or add '--scratch' if nobody needs this one.",
  'not-writable': 'A file could not be written, so none was changed. Check permissions and free space.',
  'nothing-generated': "There is no recorded generated code to update. 'outboxify migration' generates it.",
  'nothing-selected': "'ops retry' needs ids, '--type <message-type>' or '--all'.",
  'nothing-to-prove': 'No handler is rewritten here. Rewrite one first, or check out the branch of a rewrite.',
  'nothing-to-undo': 'No rewrite of that name is recorded. Revert the change with git.',
  'one-id-needed': "'ops show' takes exactly one id.",
  'option-missing-argument': "A flag that needs a value has none. '--help' lists the flags.",
  'option-not-possible': 'The flag does not apply to this database, tool or stack.',
  'outbox-missing': "The service has no outbox yet. Run 'outboxify migration outbox --write'.",
  'outbox-retention-out-of-range': "The value of '--days' is outside the range that the message names.",
  'outside-project': "The command would write outside the project's root. Run it from a folder that contains both.",
  'proof-outdated': "The handler's code has changed since its last proof. Run 'outboxify prove' again.",
  'provider-needed': "The CI provider cannot be detected. Give '--provider github' or '--provider gitlab'.",
  'reason-missing': "'--force' needs a reason, and was followed by a flag.",
  'relay-has-published':
    'The relay has already published rows from before that time, so a cut-over there would give up rows that only it delivers.',
  'remote-host':
    "'crash' has stopped before a connection to another machine. Point the service at test servers here, or name the host with '--allow-host'.",
  'reset-failed':
    "For 'prove' and 'crash', the command of '--reset' failed. In the relay's log, a publisher could not reset its connection to a broker that is down.",
  'script-failed':
    "The script of 'crash' failed although nothing was killed. Make it pass against the running service first.",
  'service-needed': "The project has several services. Name one with '--service'.",
  'service-root-missing':
    "The root of a service in outboxify.json has no files. Correct it, or run 'outboxify init --force'.",
  'stage-missing': "'rewrite' needs '--to dual-publish' or '--to outbox-only'.",
  'statement-not-found':
    "The probe did not find one of the relay's statements in the generated code. 'outboxify relay --write' writes that file again.",
  'types-unreadable':
    "A route's message type is not a literal, so the cut-over cannot tell this service's rows from those of others.",
  'undo-unreadable': 'An undo record is damaged. Restore it from git.',
  'unknown-command': "outboxify has no such command. 'outboxify --help' lists them.",
  'unknown-event':
    'Neither the outbox nor the inbox has that event. It was never committed in this database, or it has been purged.',
  'unknown-handler':
    "No handler that the command works on has that name. 'outboxify scan' and 'outboxify status' list them.",
  'unknown-option': "The command has no such flag. '--help' lists its flags.",
  'unknown-revision': 'The repository has no such revision. In a shallow clone, fetch it first.',
  'unknown-service': 'The project has no service of that name.',
  'unknown-subject': 'No finding, handler, subscriber or id has that name.',
  'unknown-subscriber': "No subscriber has that name. 'outboxify scan --format json' lists them.",
  'unknown-tool': 'outboxify knows no migration tool of that name. The message lists the known ones.',
  'unknown-transport': "The relay's broker is not known, or not supported. Name one with '--transport <name>'.",
  'unsupported-database': 'The command does not support this database.',
  'unsupported-stack': "The command or flag does not support this service's language, ORM or database.",
  'waits-for-relay':
    "A cut-over at that time would give up a row that only the relay delivers. Give an earlier time with '--before'.",
};
