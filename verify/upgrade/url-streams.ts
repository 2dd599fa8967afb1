// Callers at the members' URLs. They speak Hrana themselves, because a library sends a whole stream to one address.
import assert from 'node:assert/strict'
import { Caller, until } from './caller.ts'

interface Outcome {
  readonly error?: { readonly code: string; readonly message: string }
  readonly response?: { readonly result: { readonly rows: readonly (readonly { readonly value: string }[])[] } }
}

/** A failure that a stopped member, a new leader or a competing transaction can cause. */
class Interrupted extends Error {}

const interruptionCodes = new Set(['SQLITE_BUSY', 'SYNOD_OUTCOME_UNKNOWN'])
const unavailableStatus = 503

/** A client's connection to the database. Each of its messages may go to another member. */
class Stream {
  baton: string | null

  constructor(baton: string | null = null) {
    this.baton = baton
  }

  /** Sends one message, and returns the first value of each statement. Throws if one fails. */
  async run(address: string, ...statements: readonly string[]): Promise<(string | undefined)[]> {
    const outcomes = await this.send(address, statements)

    const error = outcomes.find((outcome) => outcome.error !== undefined)?.error
    if (error === undefined) return outcomes.map(({ response }) => response?.result.rows[0]?.[0]?.value)

    const message = `a statement has failed at ${address} with ${error.code}: ${error.message}`
    throw interruptionCodes.has(error.code) ? new Interrupted(message) : new Error(message)
  }

  async send(address: string, statements: readonly string[]): Promise<readonly Outcome[]> {
    const requests = statements.map((sql) => ({ type: 'execute', stmt: { sql } }))
    const { status, text } = await post(`http://${address}/v3/pipeline`, { baton: this.baton, requests })

    if (status === unavailableStatus) throw new Interrupted(text)
    assert.equal(status, 200, `${address} has refused a message: ${text}`)

    const { baton, results } = JSON.parse(text) as { baton: string; results: Outcome[] }
    this.baton = baton
    return results
  }
}

async function post(url: string, message: object): Promise<{ readonly status: number; readonly text: string }> {
  try {
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(message) })
    return { status: response.status, text: await response.text() }
  } catch (cause) {
    throw new Interrupted(`${url} does not respond`, { cause })
  }
}

/** Returns false if the work was interrupted. Any other error is thrown. */
async function completes(work: () => Promise<void>): Promise<boolean> {
  try {
    await work()
    return true
  } catch (error) {
    if (error instanceof Interrupted) return false
    throw error
  }
}

/** Writes through the members in turn, on streams that outlast their restarts. */
export class UrlCaller extends Caller {
  private readonly addresses: readonly string[]
  /** The streams that no write is using, each with the rowid of its last insert. */
  private readonly idle: { readonly baton: string | null; readonly rowid: string | undefined }[] = []
  private messages = 0
  private failure: Error | undefined

  constructor(folder: string, addresses: readonly string[]) {
    super('url', folder)
    this.addresses = addresses
  }

  /** It runs in the check's own process. */
  protected async launch(): Promise<void> {}

  async write(key: string): Promise<boolean> {
    if (this.build === undefined) return false

    try {
      return await completes(async () => this.insert(key))
    } catch (cause) {
      this.failure ??= new Error(`the write of ${key} has failed`, { cause })
      return false
    }
  }

  private async insert(key: string): Promise<void> {
    const address = this.addresses[this.messages++ % this.addresses.length] as string
    const before = this.idle.shift() ?? { baton: null, rowid: '0' }
    const stream = new Stream(before.baton)

    // After a failure, the stream continues from its previous baton.
    let after = before
    try {
      const insert = `INSERT INTO list (key) VALUES ('${key}') RETURNING rowid`
      const [lastRowid, rowid] = await stream.run(address, 'SELECT last_insert_rowid()', insert)
      assert.equal(lastRowid, before.rowid, `${address} has lost the last rowid of a stream`)
      after = { baton: stream.baton, rowid }
    } finally {
      this.idle.push(after)
    }
  }

  override assertAlive(): void {
    if (this.failure !== undefined) throw this.failure
  }
}

/** Begins streams at the address `from`, and continues them at `to`. */
export async function checkStreamsCross(from: string, to: string): Promise<void> {
  await until(`${to} continues a stream of ${from}`, async () => completes(async () => checkSettings(from, to)))
  await until(`${to} commits a transaction of ${from}`, async () => completes(async () => checkTransaction(from, to)))
}

/** A stream without a transaction is whole in its baton. */
async function checkSettings(from: string, to: string): Promise<void> {
  const stream = new Stream()
  const insert = 'INSERT INTO crossings DEFAULT VALUES RETURNING rowid'
  const [rowid] = await stream.run(from, insert, 'PRAGMA foreign_keys = OFF', 'PRAGMA recursive_triggers = ON')

  // The total may include the changes of earlier streams, because SQLite cannot lower it on a connection that is reused.
  const counters = ['SELECT last_insert_rowid()', 'SELECT changes()', 'SELECT total_changes() >= 1']
  const found = await stream.run(to, ...counters, 'PRAGMA foreign_keys', 'PRAGMA recursive_triggers')

  assert.deepEqual(found, [rowid, '1', '1', '0', '1'], `${to} has lost the counters or settings of a stream`)
}

/** A transaction stays on its member, to which the other one forwards its messages. */
async function checkTransaction(from: string, to: string): Promise<void> {
  const stream = new Stream()
  const [, rowid] = await stream.run(from, 'BEGIN IMMEDIATE', 'INSERT INTO crossings DEFAULT VALUES RETURNING rowid')
  const spentBaton = stream.baton

  const increment = `UPDATE crossings SET updates = updates + 1 WHERE rowid = ${rowid}`
  await stream.run(to, increment, 'COMMIT')

  // The owner no longer knows this baton, so only the baton itself says that its stream was in a transaction.
  const [outcome] = await new Stream(spentBaton).send(to, [increment])
  assert.equal(outcome?.error?.code, 'SQLITE_BUSY', `${to} does not know that a lost stream had a transaction`)

  const [updates] = await new Stream().run(to, `SELECT updates FROM crossings WHERE rowid = ${rowid}`)
  assert.equal(updates, '1', `${to} has lost a transaction of ${from}, or has run one of its statements outside it`)
}
