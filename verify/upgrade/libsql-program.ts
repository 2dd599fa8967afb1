// A user's program with a client of `synod/libsql`. The same file runs on both releases.
import { createHash } from 'node:crypto'
import { createClient, LibsqlError, restoreFromBackup, type Config, type Transaction } from 'synod/libsql'
import { failureOfCall, handOverTo, log, serve, type Failure } from './program-side.ts'

/** What may differ from one start to the next. */
export interface Start {
  readonly http?: { readonly listen: string }
  /** A backup to restore first. */
  readonly backup?: string
}

export type Request =
  | { readonly type: 'write'; readonly key: string }
  | { readonly type: 'handOver'; readonly to: string }
  | { readonly type: 'backUp'; readonly file: string }
  | { readonly type: 'fill' | 'keys' | 'index' | 'replaceBallast' | 'hashBallast' }

const { backup, ...start } = JSON.parse(process.argv[2] ?? '') as Start
const config: Config = { ...(JSON.parse(process.argv[3] ?? '') as Config), ...start, log }

const createList = 'CREATE TABLE IF NOT EXISTS list (key TEXT, bytes BLOB, added DEFAULT CURRENT_TIMESTAMP)'
/** The ballast has more than 1,024 pages, so a transaction that carries all of them is staged in parts. */
const initialData = [
  createList,
  'CREATE TABLE IF NOT EXISTS crossings (updates DEFAULT 0)',
  'CREATE TABLE IF NOT EXISTS ballast (id INTEGER PRIMARY KEY, bytes BLOB)',
  `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT 1200)
    INSERT OR IGNORE INTO ballast SELECT n, randomblob(3000) FROM numbers`,
]
const addToList = 'INSERT INTO list (key, bytes) VALUES (?, randomblob(100))'

const failureOfCode: Readonly<Record<string, Failure>> = {
  SQLITE_BUSY: 'rejected',
  CLIENT_CLOSED: 'rejected',
  TRANSACTION_CLOSED: 'rejected',
  SYNOD_OUTCOME_UNKNOWN: 'unknown',
}

if (backup !== undefined) await restoreFromBackup(config, backup)
const client = createClient(config)
const member = await client.member
let hasList = false

async function respond(request: Request): Promise<unknown> {
  switch (request.type) {
    case 'write':
      return write(request.key)
    case 'fill':
      return (await client.batch(initialData, 'write')).length
    case 'keys':
      return (await client.execute('SELECT key FROM list ORDER BY rowid')).rows.map(({ key }) => key)
    case 'index':
      return member.metrics().decidedIndex
    case 'replaceBallast':
      return inTransaction(replaceBallast)
    case 'hashBallast':
      return hashBallast(client)
    case 'handOver':
      return handOverTo(request.to, member, config.node)
    case 'backUp':
      return member.backup(request.file)
  }
}

/** Every tenth write is an interactive transaction. */
async function write(key: string): Promise<void> {
  if (!hasList) await client.execute(createList)
  hasList = true

  const statement = { sql: addToList, args: [key] }
  if (key.endsWith('0')) await inTransaction(async (transaction) => transaction.execute(statement))
  else await client.execute(statement)
}

/** A single statement may be forwarded, but an interactive transaction is always made by this member. */
async function inTransaction<Result>(work: (transaction: Transaction) => Promise<Result>): Promise<Result> {
  const transaction = await client.transaction('write')
  try {
    const result = await work(transaction)
    await transaction.commit()
    return result
  } finally {
    transaction.close()
  }
}

/** Changes a part of each page, and returns the new hash. */
async function replaceBallast(transaction: Transaction): Promise<string> {
  await transaction.execute('UPDATE ballast SET bytes = unhex(hex(randomblob(200)) || hex(substr(bytes, 1, 2800)))')
  return hashBallast(transaction)
}

async function hashBallast(source: Pick<Transaction, 'execute'>): Promise<string> {
  const { rows } = await source.execute('SELECT bytes FROM ballast ORDER BY id')

  const hash = createHash('sha256')
  for (const { bytes } of rows) hash.update(new Uint8Array(bytes as ArrayBuffer))
  return hash.digest('hex')
}

process.on('SIGTERM', () => void client.close().then(() => process.exit(0)))
serve(respond, (error) => (error instanceof LibsqlError ? failureOfCode[error.code] : failureOfCall(error)))

const halt = await member.closed
if (halt !== undefined) {
  log.error(halt.message)
  process.exit(1)
}
