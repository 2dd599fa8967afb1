import { expect, onTestFinished, test, vi } from 'vitest'
import { insert, namesOn, rivalWrites, slowOne, taking } from '../../../test/fixtures/libsql/simulated-clients.ts'
import { withClients, type ClientCluster } from '../../../test/fixtures/libsql/simulated-clients.ts'
import { present, Rejected, Unknown } from '../../core/index.ts'
import type { RunningStatement } from '../../replicate/admin/running-statements.ts'
import { replicaOf } from '../../replicate/replicated.ts'
import { SlowTexts } from '../pages/sql/slow-texts.ts'
import { ClusterStatements } from './cluster-statements.ts'

// Goal: one member lists and stops the statements of all. Method: a simulated cluster, whose operator asks member c.

const slowMs = 3000
const slowQuery = taking(slowMs, `SELECT ${slowOne}, 'secret', 4711, x'00' /* secret */`)

function slowInsert(name: string): string {
  return taking(slowMs, `INSERT INTO items (name) VALUES ('${name}' || ${slowOne})`)
}

function stoppedError(what: string): object {
  const message = expect.stringContaining(`an operator has stopped this ${what}, and it has changed nothing`)
  return { code: 'SQLITE_BUSY', message }
}

function errorOf(call: Promise<unknown>): Promise<unknown> {
  return call.catch((error: unknown) => error)
}

/** Returns member c's monitor. A peer that gets none ignores the messages, as release 0.5.0 does. */
function operate({ replicas, transactionsOf }: ClientCluster, peers = ['a', 'b']): ClusterStatements {
  const monitorOn = (member: string): ClusterStatements =>
    new ClusterStatements(replicaOf(replicas.replica(member)), transactionsOf(member))

  for (const peer of peers) monitorOn(peer)
  return monitorOn('c')
}

async function onlyStatement(monitor: ClusterStatements): Promise<RunningStatement> {
  const { statements } = await monitor.activity()
  expect(statements).toHaveLength(1)
  return present(statements[0], 'a statement is running')
}

test.for(['b', 'c'])('a query on member %s is shown without literals, and is stopped for good', async (member) => {
  await withClients({}, async (cluster) => {
    const monitor = operate(cluster)
    const query = errorOf(cluster.on(member).execute(slowQuery))
    await cluster.until(() => cluster.threadStatements.includes(slowQuery))

    const { id, kind, sql } = await onlyStatement(monitor)
    expect([id.split(':')[0], kind, sql]).toEqual([member, 'query', 'SELECT instr(?, ?), ?, ?, ?'])
    expect(await monitor.stop(`${member}:00000000`)).toBeNull()
    expect(await monitor.stop(id)).toMatchObject({ id, sql })

    expect(await query).toMatchObject(stoppedError('query'))
    expect(await monitor.activity()).toEqual({ writeLock: null, statements: [], silentMembers: [] })
    expect(await monitor.stop(id)).toBeNull()
  })
})

test('a write is shown as the holder of the lock, and stopping it lets the other writers go on', async () => {
  await withClients({}, async (cluster) => {
    const monitor = operate(cluster)
    const write = errorOf(cluster.on('b').execute(slowInsert('stopped')))
    await cluster.replicas.sleep(1500)
    const waiting = cluster.on('a').execute(insert('waiting'))

    const { writeLock } = await monitor.activity()
    const { id, kind, seconds } = await onlyStatement(monitor)
    expect([writeLock?.member, kind]).toEqual(['b', 'write'])
    expect([writeLock?.seconds, seconds]).toEqual([expect.closeTo(1.5, 0), expect.closeTo(1.5, 0)])
    await monitor.stop(id)

    expect(await write).toMatchObject(stoppedError('write'))
    await waiting
    expect(await namesOn(cluster.on('c'))).toEqual(['waiting'])
  })
})

test("the ID of a group's write stops only that one, and never the next", async () => {
  await withClients({}, async (cluster) => {
    const monitor = operate(cluster)
    const writes = ['x', 'y', 'z'].map((name) => errorOf(cluster.on('a').execute(slowInsert(name))))
    await cluster.replicas.sleep(slowMs / 2)
    const first = await onlyStatement(monitor)
    await cluster.replicas.sleep(slowMs)

    expect(await monitor.stop(first.id)).toBeNull()
    await monitor.stop((await onlyStatement(monitor)).id)

    expect((await Promise.all(writes))[1]).toMatchObject(stoppedError('write'))
    expect(await namesOn(cluster.on('c'))).toEqual(['x1', 'z1'])
  })
})

test("a follower's write is shown only once the leader has returned it, and then stops for good", async () => {
  await withClients({}, async (cluster) => {
    const monitor = operate(cluster)
    const sql = slowInsert('stopped')
    await rivalWrites(cluster)

    // A follower forwards a write that needs a thread only if that has recently been quick.
    const isKnownSlow = vi.spyOn(SlowTexts.prototype, 'has').mockImplementation((text) => text === sql)
    onTestFinished(() => isKnownSlow.mockRestore())
    cluster.transactionsOf('b')['jobParts'].quickWrites.note([sql], 0)

    const write = errorOf(cluster.on('b').execute(sql))
    await cluster.until(() => cluster.threadStatements.includes(sql))
    expect([cluster.guests, (await monitor.activity()).statements]).toEqual([['a'], []])
    await cluster.until(() => cluster.threadStatements.filter((text) => text === sql).length === 2)
    await monitor.stop((await onlyStatement(monitor)).id)

    expect(await write).toMatchObject(stoppedError('write'))
    expect(await namesOn(cluster.on('c'))).toEqual([])
  })
})

test('an idle transaction is shown with its last statement, unless that has failed, and is rolled back', async () => {
  await withClients({}, async (cluster) => {
    const monitor = operate(cluster)
    const transaction = await cluster.on('b').transaction('write')
    await transaction.execute(insert('secret'))

    const { id, kind, sql } = await onlyStatement(monitor)
    expect([kind, sql]).toEqual(['idle transaction', 'INSERT INTO items (name) VALUES (?)'])
    await expect(transaction.execute('SELECT "secret"')).rejects.toThrow('no such column')
    expect(await monitor.stop(id)).toMatchObject({ id, sql: '' })

    expect(await errorOf(transaction.commit())).toMatchObject(stoppedError('transaction'))
    expect(await namesOn(cluster.on('c'))).toEqual([])
  })
})

test('a member that does not respond is named, also as the holder of the lock', async () => {
  await withClients({}, async (cluster) => {
    const monitor = operate(cluster, ['a'])
    const transaction = await cluster.on('b').transaction('write')
    await cluster.until(() => cluster.holderSeenBy('c') === 'b')

    expect(await monitor.activity()).toMatchObject({ writeLock: { member: 'b' }, statements: [], silentMembers: ['b'] })
    await expect(monitor.stop('b:00000000')).rejects.toBeInstanceOf(Unknown)
    for (const id of ['', 'b', 'd:00000000']) await expect(monitor.stop(id)).rejects.toBeInstanceOf(Rejected)
    transaction.close()
  })
})
