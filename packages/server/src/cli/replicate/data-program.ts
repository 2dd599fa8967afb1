import type { Command } from 'commander'
import { UsageError } from '../../base/exit.ts'
import { integerIn, type Setting } from '../../config/options.ts'
import { addCommand, type Done } from '../../terminal/add-command.ts'
import type { AdminOptions } from './admin-session.ts'
import type { GetOptions } from './get-command.ts'
import type { SqlOptions } from './sql-command.ts'

const rowLimit = integerIn(1, 1_000_000)

/** The last value of a flag usually wins. Here, that would silently skip a migration. */
function onlyFile(file: string, earlier: unknown): string {
  if (earlier !== undefined) throw new UsageError('--file takes one file: run the command once for each')
  return file
}

const sqlSettings: readonly Setting[] = [
  { flag: '--file', argument: 'file', parse: onlyFile, description: 'Read the SQL from this file' },
  { flag: '--write', description: 'Run statements that change the database, as one transaction' },
  { flag: '--dry-run', description: 'With --write: count the changed rows, and roll back' },
  {
    flag: '--limit',
    argument: 'rows',
    parse: rowLimit,
    description: "Maximum number of a query's rows. Default: 1000 in a terminal, and otherwise all",
  },
  { flag: '--timeout', argument: 'time', description: 'How long a query may take. Default: 30s' },
  { flag: '--database', argument: 'file', description: 'Query this SQLite file instead of a cluster' },
  { flag: '--insert-into', argument: 'table', description: 'Print all rows as INSERT statements for this table' },
  {
    flag: '--on-conflict',
    argument: 'action',
    choices: ['skip', 'update'],
    description: 'With --insert-into: what to do if the row exists. By default, the statement fails',
  },
]

const urlSettings: readonly Setting[] = [
  { flag: '--url', argument: 'url', description: "A member's URL or a load balancer's, instead of --endpoints" },
  {
    flag: '--http-token-file',
    argument: 'file',
    description: 'File with the token for --url. Or set SYNOD_HTTP_TOKEN',
  },
  { flag: '--http-token', argument: 'token', description: 'Always refused', environment: false, hidden: true },
]

/** These flags each name the database. One on the command line overrides the others' variables. */
const targetFlags = ['database', 'url', 'endpoints'] as const

/** Returns the flags of a command that takes either `--url` or `--endpoints`, which is among `common`. */
export function withUrlSettings(common: readonly Setting[]): Setting[] {
  return [...urlSettings, ...common.map((setting) => ({ ...setting, required: false }))]
}

export function withOneTarget<Options extends Pick<SqlOptions, (typeof targetFlags)[number]>>(
  options: Options,
  command: Command,
): Options {
  const given = targetFlags.filter((name) => options[name] !== undefined)
  const typed = given.filter((name) => command.getOptionValueSource(name) === 'cli')

  const [chosen, other] = typed.length > 0 ? typed : given
  if (chosen === 'database' && other !== undefined)
    throw new UsageError(`--database queries a local file, and cannot be used with --${other}`)
  if (other !== undefined)
    throw new UsageError('name the cluster with either --url or --endpoints, or with only one of their variables')

  const overridden = given.filter((name) => name !== chosen).map((name) => [name, undefined])
  return { ...options, ...Object.fromEntries(overridden) }
}

const sqlHelp = `
In a terminal and without SQL, it starts a shell, which needs --write too.
A query is linearizable. --write needs synod/libsql, or a sqlite() machine whose
commands run on the leader. A write that exits with 1 was not applied. One that
exits with 3 or 130 may have been.

Examples:
  synod replicate sql --url https://db.example.com --http-token-file token.txt
  synod replicate sql 'SELECT * FROM orders' --endpoints 127.0.0.1:7101
  export SYNOD_ENDPOINTS=127.0.0.1:7101
  synod replicate sql --write --dry-run 'DELETE FROM orders WHERE id = 7'
  synod replicate sql --database before.db --insert-into orders \\
    'SELECT * FROM orders WHERE id = 7' | synod replicate sql --write`

const getSettings: readonly Setting[] = [
  { flag: '--prefix', argument: 'key', description: 'Only the keys that begin with this text or these array elements' },
  { flag: '--from', argument: 'key', description: 'Begin at this key' },
  {
    flag: '--limit',
    argument: 'rows',
    parse: rowLimit,
    description: 'Maximum number of rows. Default: 1000 in a terminal, and otherwise all',
  },
]

const getHelp = `
Without a table, it lists the tables. Exits with 4 if the key does not exist.

Examples:
  synod replicate get --endpoints 127.0.0.1:7101
  synod replicate get orders --prefix '["ann"]' --endpoints 127.0.0.1:7101`

const exportHelp = `
The file has every write that was acknowledged before the export began. It
appears only when it is complete, and never replaces a file.

Example:
  synod replicate export shop.db --endpoints 127.0.0.1:7101`

/** A forgotten environment variable must never turn a query into a write, or choose other data. */
export function flagsOnly(settings: readonly Setting[]): Setting[] {
  return settings.map((setting) => ({ ...setting, environment: false }))
}

/** SQL that begins with a comment. A flag has no white space in its name, and no line break in its value. */
const commentedSql = /^--([^=]*\s|.*\n)/

/** Puts a space before the SQL of `synod replicate sql` if it begins with a comment, which would be taken for a flag. */
export function protectSqlComment(argv: readonly string[]): readonly string[] {
  const isSqlCommand = argv[2] === 'replicate' && argv[3] === 'sql'
  if (!isSqlCommand) return argv

  return argv.map((word) => (commentedSql.test(word) ? ` ${word}` : word))
}

/** Adds the commands that read, change and move a cluster's data. `common` are the flags for reaching a member. */
export function addDataCommands(group: Command, common: readonly Setting[], done: Done): void {
  addCommand(group, 'sql', 'Query or change a SQLite database.', [
    ...flagsOnly(sqlSettings),
    ...withUrlSettings(common),
  ])
    .argument('[sql]', 'Without this and --file, the SQL is read from standard input, or typed into a shell')
    .addHelpText('after', sqlHelp)
    .action(async (text: string | undefined, options: SqlOptions, command: Command) => {
      const chosen = withOneTarget(options, command)
      done(await (await import('./sql-command.ts')).sql(text, chosen))
    })

  addCommand(group, 'get', 'Show the tables and rows of collections.', [...flagsOnly(getSettings), ...common])
    .argument('[table]')
    .argument('[key]', 'A text, a number, or a JSON array')
    .addHelpText('after', getHelp)
    .action(async (table: string | undefined, key: string | undefined, options: GetOptions) =>
      done(await (await import('./get-command.ts')).get(table, key, options)),
    )

  addCommand(group, 'export', 'Save the database as a plain SQLite file.', common)
    .argument('<file>')
    .addHelpText('after', exportHelp)
    .action(async (file: string, options: AdminOptions) =>
      done(await (await import('./export-command.ts')).exportFile(file, options)),
    )
}
