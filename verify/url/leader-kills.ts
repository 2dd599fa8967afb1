import assert from 'node:assert/strict'
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createClient, type Client, type InStatement, type ResultSet } from '@libsql/client/http'
import type { Checklist } from '../checklist.ts'
import { freePorts } from '../free-ports.ts'
import { Cluster, nodes, portsOfCluster } from './cluster.ts'
import { until } from './waiting.ts'

// Goal: a short write or batch at a follower's URL commits exactly once if the leader dies, and its caller sees no error.
// Method: kill the leader under load, and compare the table with the rowids that the callers were given. There is no
// balancer, and nobody retries. A kill may come before or after a write has been replicated, so there are several.

const kills = 5
const callerCount = 64
/** The calls that must end before each kill, and again after it. */
const callsPerPhase = 300

/** The texts are not declared unique, because that would turn a duplicate into an error. */
const schema = 'CREATE TABLE writes (id INTEGER PRIMARY KEY, text TEXT NOT NULL)'

type Kind = 'single' | 'batch'

interface Call {
  readonly kind: Kind
  /** The rows that it inserts. */
  readonly texts: readonly string[]
  /** One for each text, once it has succeeded. */
  rowids?: readonly number[]
  error?: unknown
}

/** Callers that each make their next call when the last one has ended. Half of them send batches. */
class Load {
  readonly ended: Call[] = []
  readonly inFlight = new Set<Call>()
  private readonly callers: readonly Promise<void>[]
  private isStopping = false

  constructor(name: string, clients: readonly Client[]) {
    this.callers = Array.from({ length: callerCount }, async (_, caller) => {
      const kind = caller < callerCount / 2 ? 'single' : 'batch'
      return this.runCaller(`${name}, caller ${caller}`, kind, clients[caller % clients.length] as Client)
    })
  }

  async waitForCalls(count: number): Promise<void> {
    const goal = this.ended.length + count
    await until(`${count} more calls have ended`, async () => this.ended.length >= goal)
  }

  async stop(): Promise<void> {
    this.isStopping = true
    await until('every call has ended', async () => this.inFlight.size === 0)
    await Promise.all(this.callers)
  }

  private async runCaller(name: string, kind: Kind, client: Client): Promise<void> {
    for (let number = 1; !this.isStopping; number++) {
      const text = `${name}, call ${number}`
      const call: Call = { kind, texts: kind === 'single' ? [text] : [`${text}a`, `${text}b`] }

      this.inFlight.add(call)
      try {
        const results = await send(client, call)
        call.rowids = results.map(({ lastInsertRowid }) => Number(lastInsertRowid))
      } catch (error) {
        call.error = error
      }
      this.inFlight.delete(call)
      this.ended.push(call)
    }
  }
}

async function send(client: Client, { kind, texts }: Call): Promise<ResultSet[]> {
  const statements = texts.map((text) => ({ sql: 'INSERT INTO writes (text) VALUES (?)', args: [text] }))
  return kind === 'batch' ? client.batch(statements, 'write') : [await client.execute(statements[0] as InStatement)]
}

function connect(cluster: Cluster, node: string): Client {
  // By default, a client has at most 20 requests in flight.
  return createClient({
    url: `http://${cluster.httpAddressOf(node)}`,
    authToken: cluster.token,
    concurrency: callerCount,
  })
}

async function findLeader(cluster: Cluster): Promise<string | undefined> {
  const statuses = await cluster.statuses()
  return nodes.find((_, index) => statuses[index]?.leads === true)
}

/** Returns the calls, and those of them that were in flight both before the kill and after the leader had exited. */
async function killUnderLoad(cluster: Cluster, name: string): Promise<{ calls: Call[]; interrupted: Call[] }> {
  const leader = await findLeader(cluster)
  assert.ok(leader !== undefined, 'no member leads')
  const clients = nodes.filter((node) => node !== leader).map((node) => connect(cluster, node))
  const load = new Load(name, clients)

  try {
    await load.waitForCalls(callsPerPhase)
    assert.equal(await findLeader(cluster), leader, 'the leader has changed before the kill')

    const sentBefore = [...load.inFlight]
    await cluster.processOf(leader).kill('SIGKILL')
    const interrupted = sentBefore.filter((call) => load.inFlight.has(call))

    await load.waitForCalls(callsPerPhase)
    return { calls: load.ended, interrupted }
  } finally {
    await load.stop()
    for (const client of clients) client.close()
  }
}

/** Asserts that the member has the rows of these calls, each with the rowid that its caller was given, and no others. */
async function assertRows(cluster: Cluster, node: string, calls: readonly Call[]): Promise<void> {
  const client = connect(cluster, node)
  const { rows } = await client.execute('SELECT id, text FROM writes')
  client.close()

  const rowidByText = new Map(rows.map((row) => [row['text'], Number(row['id'])]))
  assert.equal(rows.length, rowidByText.size, `member ${node} has ${rows.length - rowidByText.size} duplicates`)

  for (const { texts, rowids } of calls) {
    const stored = texts.map((text) => rowidByText.get(text))
    assert.deepEqual(stored, rowids, `${texts[0]} returned ${String(rowids)}, but member ${node} has ${String(stored)}`)
  }

  const acknowledged = calls.flatMap(({ texts }) => texts)
  assert.equal(rows.length, acknowledged.length, `member ${node} has rows that nobody has inserted`)
}

async function killLeaders(): Promise<void> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-url-'))
  await using cluster = new Cluster(folder.path, await freePorts(portsOfCluster))
  await cluster.start()

  const creator = connect(cluster, 'a')
  await creator.execute(schema)
  creator.close()

  const calls: Call[] = []
  const interrupted: Call[] = []
  for (let kill = 1; kill <= kills; kill++) {
    const round = await killUnderLoad(cluster, `kill ${kill}`)
    calls.push(...round.calls)
    interrupted.push(...round.interrupted)
    await cluster.start()
  }

  const failed = calls.filter(({ rowids }) => rowids === undefined)
  assert.equal(failed.length, 0, `${failed.length} calls have failed, the first with ${String(failed[0]?.error)}`)
  for (const node of nodes) await assertRows(cluster, node, calls)

  const singles = interrupted.filter(({ kind }) => kind === 'single').length
  const batches = interrupted.length - singles
  console.log(`Of ${calls.length} calls, ${singles} single writes and ${batches} batches were in flight at a kill.`)
  assert.ok(singles >= callerCount && batches >= callerCount, 'too few calls were in flight to show anything')
}

export async function checkLeaderKills(list: Checklist): Promise<void> {
  const title = `${callerCount} callers at the followers see no error, and write once, through ${kills} kills of the leader`
  await list.check(`leader-kills: ${title}`, killLeaders)
}
