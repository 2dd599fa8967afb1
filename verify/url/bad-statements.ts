import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempDisposableSync, readFileSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Checklist } from '../checklist.ts'
import { freePorts } from '../free-ports.ts'
import { Cluster, nodes, portsOfCluster } from './cluster.ts'
import { execute, numbers, pipelineOf } from './memory-loads.ts'
import { heapFlags, mebibyte, memoryBytes } from './memory.ts'
import { timeLimitMs, until } from './waiting.ts'

// Goal: a bad statement fails alone, and leaves nothing behind. Method: send 100 of each kind to three members that have
// 1 GiB and a small disk, beside ordinary callers, and then compare each member's resources with those before.

interface BadKind {
  readonly statements: readonly string[]
  /** How many are sent at a time. */
  readonly callers: number
  /** Each must end with one of these. */
  readonly outcomes: readonly string[]
  readonly statementTimeLimit?: number
  readonly leavesAfterMs?: number
}

interface Resources {
  readonly threads: number
  readonly residentBytes: number
  readonly diskBytes: number
}

const countOfEachKind = 100
const diskBytes = 128 * mebibyte
/** The allocator keeps some memory, and the ordinary writes fill the journal. */
const slack = { residentBytes: 200 * mebibyte, diskBytes: 16 * mebibyte }

const schema = `CREATE TABLE items (id INTEGER PRIMARY KEY, value); CREATE TABLE visits (at);
  ${numbers(1000)} INSERT INTO items SELECT n, 0 FROM numbers`

const allNumbers = numbers(-1)
/** One call of `instr`, which takes hours, and which only the end of its thread can stop. */
const longFunction = "instr(printf('%.*c', 8000000, 'a'), printf('%.*c', 4000000, 'a') || 'b')"
const endless = [
  `${allNumbers} SELECT max(n) FROM numbers`,
  'SELECT count(*) FROM items a, items b, items c, items d WHERE a.value + b.value + c.value + d.value > 0',
  `SELECT ${longFunction}`,
  `${allNumbers} UPDATE items SET value = (SELECT max(n) FROM numbers)`,
  `UPDATE items SET value = ${longFunction}`,
]

const largeValues = Array.from({ length: 12 }, (_, column) => `randomblob(50000000 + ${column} + id - id)`)
const oversized = [
  `${allNumbers} SELECT zeroblob(100000) || n FROM numbers ORDER BY -n`,
  `${allNumbers} SELECT zeroblob(1000000) FROM numbers`,
  `SELECT length(max(${largeValues.join(', ')})) FROM items`,
  `${numbers(5000)} SELECT length(group_concat(hex(zeroblob(100000)))) FROM numbers`,
  `${allNumbers} INSERT INTO items (value) SELECT zeroblob(1000000) FROM numbers`,
]

const kinds: Readonly<Record<string, BadKind>> = {
  endless: { statements: endless, callers: 6, outcomes: ['SQLITE_BUSY'], statementTimeLimit: 1000 },
  oversized: { statements: oversized, callers: 6, outcomes: ['SQLITE_FULL', 'SQLITE_NOMEM', 'SQLITE_TOOBIG'] },
  abandoned: { statements: endless, callers: 6, outcomes: ['gone'], leavesAfterMs: 700 },
}

const ordinary = {
  read: 'SELECT value FROM items WHERE id = 7',
  readOnThread: "SELECT instr(value, 'x') FROM items WHERE id = 7",
  write: 'INSERT INTO visits VALUES (unixepoch())',
  writeOnThread: "INSERT INTO visits VALUES (instr('a', 'a'))",
}

/** The words before a command, with which it gets a file system of its own at `folder`. They need no privileges. */
function onSmallDisk(folder: string): string[] {
  const script = `mkdir -p "$0" && mount -t tmpfs -o size=${diskBytes} tmpfs "$0" && exec "$@"`
  return ['unshare', '--map-root-user', '--mount', 'sh', '-c', script, folder]
}

function whyNoSmallDisk(): string | undefined {
  const { status } = spawnSync('unshare', ['--map-root-user', '--mount', 'true'])
  return status === 0 ? undefined : 'it needs permission to create namespaces'
}

/** Returns `served`, `gone`, or else the status or the code of an error. */
async function send(cluster: Cluster, node: string, request: object, leavesAfterMs = timeLimitMs): Promise<string> {
  const headers = { authorization: `Bearer ${cluster.token}` }
  const signal = AbortSignal.timeout(leavesAfterMs)

  try {
    const url = `http://${cluster.httpAddressOf(node)}/v2/pipeline`
    const response = await fetch(url, { method: 'POST', headers, body: pipelineOf(request), signal })
    const code = /"code":"(\w+)"/.exec(await response.text())?.[1]
    return response.ok ? (code ?? 'served') : `status ${response.status}`
  } catch (error) {
    if (signal.aborted) return 'gone'
    throw error
  }
}

function statusOf(cluster: Cluster, node: string, field: string): number {
  const status = readFileSync(`/proc/${cluster.processOf(node).child.pid}/status`, 'utf8')
  return Number(new RegExp(`^${field}:\\s*(\\d+)`, 'm').exec(status)?.[1])
}

function resourcesOf(cluster: Cluster, node: string): Resources {
  const { blocks, bfree, bsize } = statfsSync(`/proc/${cluster.processOf(node).child.pid}/root${cluster.dataOf(node)}`)

  return {
    threads: statusOf(cluster, node, 'Threads'),
    residentBytes: statusOf(cluster, node, 'VmRSS') * 1024,
    diskBytes: (blocks - bfree) * bsize,
  }
}

/** Returns the outcomes that the kind does not allow. */
async function sendBadStatements(cluster: Cluster, kind: BadKind): Promise<string[]> {
  const unexpected: string[] = []
  let sent = 0

  const keepSending = async (): Promise<void> => {
    while (sent < countOfEachKind) {
      const sql = kind.statements[sent % kind.statements.length] ?? ''
      const node = nodes[sent++ % nodes.length] ?? ''

      const outcome = await send(cluster, node, execute(sql), kind.leavesAfterMs)
      if (!kind.outcomes.includes(outcome)) unexpected.push(`${outcome} for ${sql}`)
    }
  }
  await Promise.all(Array.from({ length: kind.callers }, keepSending))
  return unexpected
}

/** Returns the outcomes of the ordinary calls that have failed before `signal` is aborted. */
async function callOrdinarily(cluster: Cluster, signal: AbortSignal): Promise<string[]> {
  const failures: string[] = []

  const keepCalling = async (node: string, sql: string): Promise<void> => {
    do {
      const outcome = await send(cluster, node, execute(sql))
      if (outcome !== 'served') failures.push(`${outcome} for ${sql}`)
      await sleep(100)
    } while (!signal.aborted)
  }

  const statements = [ordinary.read, ordinary.write]
  await Promise.all(nodes.flatMap((node) => statements.map(async (sql) => keepCalling(node, sql))))
  return failures
}

/** Leaves each member with one thread for queries, and one for writes. */
async function useThreads(cluster: Cluster): Promise<void> {
  for (const node of nodes) {
    // A text that differs is not forwarded to the leader.
    for (const sql of [ordinary.readOnThread, `${ordinary.writeOnThread} -- ${performance.now()}`])
      assert.equal(await send(cluster, node, execute(sql)), 'served')
  }
}

async function untilBackAtLevel(cluster: Cluster, node: string, before: Resources): Promise<void> {
  const isBack = ({ threads, residentBytes, diskBytes: usedBytes }: Resources): boolean =>
    threads <= before.threads &&
    residentBytes <= before.residentBytes + slack.residentBytes &&
    usedBytes <= before.diskBytes + slack.diskBytes

  try {
    await until(`member ${node} has freed its resources`, async () => isBack(resourcesOf(cluster, node)))
  } finally {
    const peak = `${Math.round(statusOf(cluster, node, 'VmHWM') / 1024)} MiB`
    console.log(`Member ${node}: ${textOf(before)} before, ${textOf(resourcesOf(cluster, node))} after, peak ${peak}.`)
  }
}

function textOf({ threads, residentBytes, diskBytes: usedBytes }: Resources): string {
  const memory = Math.round(residentBytes / mebibyte)
  const disk = Math.round(usedBytes / mebibyte)
  return `${threads} threads, ${memory} MiB of memory and ${disk} of disk`
}

async function checkKind(kind: BadKind): Promise<void> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-url-'))
  const setup = { launcherFor: onSmallDisk, flags: heapFlags, options: { statementTimeLimit: kind.statementTimeLimit } }
  await using cluster = new Cluster(folder.path, await freePorts(portsOfCluster), setup)
  await cluster.start()

  assert.equal(await send(cluster, 'a', { type: 'sequence', sql: schema }), 'served')
  await useThreads(cluster)
  const before = new Map(nodes.map((node) => [node, resourcesOf(cluster, node)]))

  const ended = new AbortController()
  const sending = sendBadStatements(cluster, kind).finally(() => ended.abort())
  const [unexpected, ordinaryFailures] = await Promise.all([sending, callOrdinarily(cluster, ended.signal)])

  assert.deepEqual({ unexpected, ordinaryFailures }, { unexpected: [], ordinaryFailures: [] })
  await useThreads(cluster)
  for (const [node, resources] of before) {
    await untilBackAtLevel(cluster, node, resources)
    assert.ok(statusOf(cluster, node, 'VmHWM') * 1024 < memoryBytes, `member ${node} has used more than 1 GiB`)
  }

  // This statement fails if a bad write has changed anything.
  const checkItems = "SELECT iif(count(*) = 1000 AND max(value) = 0, 1, json('changed')) FROM items"
  assert.equal(await send(cluster, 'b', execute(checkItems)), 'served')
}

export async function checkBadStatements(list: Checklist): Promise<void> {
  for (const [name, kind] of Object.entries(kinds)) {
    const title = `bad-statements: ${countOfEachKind} ${name} statements harm nobody else, and leave nothing behind`
    await list.check(title, async () => checkKind(kind), whyNoSmallDisk())
  }
}
