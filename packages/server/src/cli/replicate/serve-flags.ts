// The flags of `synod replicate serve`.

import type { Setting } from '../../config/options.ts'
import type { LogLevel } from '../start/logging.ts'

/** By the flag's name in camel case. */
export type ServeFlags = Readonly<Record<string, string | boolean | undefined>> & {
  readonly options?: string
  readonly logLevel: LogLevel
  readonly logFormat: 'auto' | 'text' | 'json'
}

/** Says whether a flag, by its name in camel case, has its value from its environment variable. */
export type IsFromVariable = (name: string) => boolean

/** A flag that stands for one of the options of `createClient`. */
export interface OptionSetting extends Setting {
  /** The option's path, such as `http.listen`. */
  readonly option: string
}

function text(flag: string, argument: string, option: string, description: string): OptionSetting {
  return { flag, argument, option, description }
}

function toggle(flag: string, option: string, description: string): OptionSetting {
  return { flag, option, description }
}

export const defaultHttpListen = '127.0.0.1:8080'

/** The name of a flag's argument also says how it is read. */
export const optionSettings: readonly OptionSetting[] = [
  text('--data', 'directory', 'data', "This member's data directory. Required"),
  text('--create', 'date', 'create', "Today's date, as YYYY-MM-DD: the consent to begin a new, empty database"),
  text('--import', 'source', 'url', "Start a new cluster from a SQLite file, a dump, a backup or a member's directory"),

  text('--http-listen', 'address', 'http.listen', `Where to serve the URL. Default: ${defaultHttpListen}`),
  text('--http-token-file', 'file', 'http.token', "File with the clients' tokens. Or set SYNOD_HTTP_TOKEN"),
  text(
    '--http-read-only-token-file',
    'file',
    'http.readOnlyToken',
    'File with tokens that may only read. Or set SYNOD_HTTP_READ_ONLY_TOKEN',
  ),
  text(
    '--http-migration-token-file',
    'file',
    'http.migrationToken',
    'File with tokens for migration tools, which begin with foreign keys off. Or set SYNOD_HTTP_MIGRATION_TOKEN',
  ),
  text(
    '--http-metrics-token-file',
    'file',
    'http.metricsToken',
    'File with tokens that may only get /metrics. Or set SYNOD_HTTP_METRICS_TOKEN',
  ),
  text('--http-cert', 'file', 'http.tlsFiles.certFile', 'Certificate (PEM) for HTTPS'),
  text('--http-key', 'file', 'http.tlsFiles.keyFile', 'Private key for --http-cert'),
  toggle('--http-insecure', 'http.insecure', 'Allow plain HTTP beyond loopback, because a proxy provides TLS'),
  {
    ...text('--http-errors', 'style', 'http.errors', 'Whose codes and messages SQL errors have. Default: synod'),
    choices: ['synod', 'sqld'],
  },
  text('--http-cors', 'origins', 'http.cors', 'Comma-separated origins whose web pages may use the URL, with a token'),

  text('--node', 'name', 'node', "This member's name in --members"),
  text('--members', 'members', 'members', 'All members, such as a=db1:7001,b=db2:7001,c=db3:7001'),
  text('--listen', 'address', 'listen', 'Where to listen for members. Default: its address in --members'),
  {
    ...text('--join', 'mode', 'join', 'How an empty directory starts. Default: auto, which asks the others'),
    choices: ['auto', 'true', 'false'],
  },
  text('--secret-file', 'file', 'secret', "File with the members' secret. Or set SYNOD_SECRET"),
  text('--cacert', 'file', 'tlsFiles.caFile', "The members' CA certificate (PEM), instead of a secret"),
  text('--cert', 'file', 'tlsFiles.certFile', "This member's certificate"),
  text('--key', 'file', 'tlsFiles.keyFile', 'Private key for --cert'),
  toggle('--insecure', 'insecure', 'Allow members beyond loopback without a secret or certificates'),
  text('--clients-listen', 'address', 'clients.listen', 'Where to listen for the other `synod replicate` commands'),
  text('--clients-advertise', 'address', 'clients.advertise', 'The address at which those reach this member'),

  text('--archive', 'url', 'archive.url', 'Archive to s3://BUCKET/PREFIX or file:///DIRECTORY'),
  text('--archive-keep', 'period', 'archive.keep', 'How far back a restore can go. Default: 7d'),
  toggle('--restore', 'archive.restore', "Start a new cluster from the archive's only live lineage"),
  text('--restore-lineage', 'name', 'archive.restore.lineage', 'Start a new cluster from this lineage'),
  text('--restore-time', 'moment', 'archive.restore.time', 'Start it as it was at this time, which needs a zone'),
  text('--restore-from', 'url', 'archive.restore.from', "Start it as a copy from another cluster's archive"),

  text('--sqlite-build', 'file', 'sqliteBuild', 'A build of SQLite with extensions, from `build-sqlite`'),
  toggle('--accept-missing-features', 'acceptMissingFeatures', 'Start although tables need what the build lacks'),
  text('--reads', 'mode', 'reads', 'linearizable, or local for reads without a quorum. Default: linearizable'),
  text('--timeout', 'time', 'timeout', 'How long a statement waits for a quorum or a thread. Default: 30s'),
  text(
    '--transaction-time-limit',
    'time',
    'transactionTimeLimit',
    'How long a transaction may stay open. Default: 5s while another writer waits, otherwise 10m',
  ),
  text('--statement-time-limit', 'time', 'statementTimeLimit', 'How long a statement may run. Default: 10m'),
  text('--slow-statement-time', 'time', 'slowStatementTime', 'Log the statements that take longer. Default: 1s'),
  text('--engine', 'name', 'engine', 'raft or multi-paxos. Default: raft'),
  text('--election-timeout', 'time', 'electionTimeout', 'How long members wait for a silent leader. Default: 1s'),
  text('--leader-priority', 'number', 'leaderPriority', 'Leadership moves to the highest. Default: 0'),
  text('--snapshot-entries', 'number', 'snapshotEntries', 'Log entries between snapshots. Default: 100000'),
  text('--accept-reverted-majority', 'name', 'acceptRevertedMajority', 'A name for a restore of all volumes'),
  // `createClient` says what to do instead.
  { ...toggle('--switch-to-pages', 'switchToPages', 'Always refused'), hidden: true },
  { ...text('--extensions', 'files', 'extensions', 'Always refused'), hidden: true },
]
