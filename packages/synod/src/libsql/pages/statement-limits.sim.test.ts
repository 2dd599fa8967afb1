import { describe, expect, test } from 'vitest'
import { held, HeldThreads, useHeldThreads } from '../../../test/fixtures/libsql/held-threads.ts'
import { contextOf, PageMember } from '../../../test/fixtures/libsql/page-members.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { smallVolume } from '../../../test/fixtures/sqlite/full-disk.ts'
import { fixedLimit } from '../sql/result-size.ts'
import { SqlSession } from '../sql/session.ts'

// Goal: a statement that needs too much memory or disk space fails alone, and the next one works.

const mebibyte = 2 ** 20
const endless = 'WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers)'

describe('memory', () => {
  /** Each thread has 96 MiB of its own, and all share 64 MiB. */
  const memoryBytes = 384 * mebibyte
  const outOfMemory = 'give the member more memory'

  /** An expression that needs this much. Its operand and its result take half each. */
  const needing = (mebibytes: number): string => `typeof(zeroblob(${(mebibytes / 2) * mebibyte}) || 'a')`

  test.each([
    { kind: 'large values', sql: `SELECT ${needing(170)}` },
    { kind: 'a large result', sql: `${endless} SELECT zeroblob(500000) FROM numbers LIMIT 400` },
    { kind: 'a result of many small rows', sql: `${endless} SELECT NULL FROM numbers LIMIT 800000` },
  ])('a query with $kind fails, and its thread is replaced', async ({ sql }) => {
    const threads = new HeldThreads()
    const member = new PageMember(folder(), { memoryBytes })

    await expect(member.read(sql)).rejects.toThrow(outOfMemory)

    expect(await member.read(`SELECT ${needing(130)}`)).toEqual([['text']])
    expect(threads.terminated).toBe(threads.started)
  })

  test('a thread is replaced once its large texts amount to much garbage', async () => {
    const threads = new HeldThreads()
    const member = new PageMember(folder(), { memoryBytes })
    const largeText = `SELECT hex(zeroblob(${10 * mebibyte}))`

    await member.read(largeText)
    const terminatedAfterOne = threads.terminated
    await member.read(largeText)

    expect([terminatedAfterOne, threads.terminated]).toEqual([0, 1])
  })

  test('the copies of one value in many columns count', async () => {
    useHeldThreads()
    const member = new PageMember(folder(), { memoryBytes })
    const columns = Array.from({ length: 200 }, () => '?1').join()

    // With a limit on the result, the thread keeps no rows.
    const session = Object.assign(new SqlSession(), { resultLimit: fixedLimit(mebibyte) })
    const view = member.storage.state.openView(contextOf(session), false)
    const outcome = await view.query(`SELECT ${columns}`, [new Uint8Array(mebibyte)])

    expect(outcome).toMatchObject({ type: 'failure', message: expect.stringContaining(outOfMemory) })
  })

  test('what one thread has borrowed is missing for the others, but their own memory is not', async () => {
    const threads = new HeldThreads()
    threads.runsFirst = true
    const member = new PageMember(folder(), { memoryBytes })
    const first = member.read(`SELECT ${needing(130)}, ${held}`)
    await threads.reached()

    await expect(member.read(`SELECT ${needing(130)}`)).rejects.toThrow(outOfMemory)
    expect(await member.read(`SELECT ${needing(70)}`)).toEqual([['text']])
    threads.release()

    expect(await first).toEqual([['text', 'held']])
    expect(await member.read(`SELECT ${needing(130)}`)).toEqual([['text']])
  })

  test('a write that fails changes nothing', async () => {
    useHeldThreads()
    const member = new PageMember(folder(), { memoryBytes })
    member.apply(member.propose('CREATE TABLE t (v)'))

    const { ended } = member.beginSlow(`INSERT INTO t VALUES (1), (${needing(170)})`)
    expect(await ended).toMatchObject([{ message: expect.stringContaining(outOfMemory) }])
    member.dropChange()

    member.apply(await member.proposeSlow('INSERT INTO t VALUES (2)'))
    expect(member.select('SELECT v FROM t')).toEqual([[2n]])
  })

  test.each([
    { kind: 'many rows', count: 400, bytes: 500_000 },
    { kind: 'one row', count: 1, bytes: 100 * mebibyte },
  ])('a write that cannot return $kind ends its transaction, which has its changes', async ({ count, bytes }) => {
    useHeldThreads()
    const member = new PageMember(folder(), { memoryBytes })
    member.apply(member.propose('CREATE TABLE t (v)'))

    const rows = `${endless} SELECT n FROM numbers LIMIT ${count}`
    const { ended } = member.beginSlow(`INSERT INTO t ${rows} RETURNING zeroblob(${bytes})`)

    expect(await ended).toMatchObject([{ message: expect.stringContaining(outOfMemory), endsTransaction: true }])
  })

  test('so does a write that returns a text that is too long for JavaScript', async () => {
    useHeldThreads()
    const member = new PageMember(folder())
    member.apply(member.propose('CREATE TABLE t (v)'))

    const { ended } = member.beginSlow('INSERT INTO t VALUES (1) RETURNING CAST(zeroblob(540000000) AS TEXT)')

    expect(await ended).toMatchObject([{ message: expect.stringContaining('substr()'), endsTransaction: true }])
  })
})

describe('temporary disk space', () => {
  const noSpace = 'of temporary disk space'
  const rows = (mebibytes: number): string =>
    `${endless} SELECT n, zeroblob(65536) AS v FROM numbers LIMIT ${16 * mebibytes}`
  const sort = `SELECT sum(length(v)) FROM (SELECT n, max(v) AS v FROM (${rows(48)}) GROUP BY n)`

  test('a sort stops at the reserve, and works once there is room', async () => {
    useHeldThreads()
    const volume = smallVolume()
    const member = new PageMember()

    volume.freeMebibytes = 30
    await expect(member.read(sort)).rejects.toThrow(noSpace)

    volume.freeMebibytes = 50
    expect(await member.read(sort)).toEqual([[BigInt(48 * mebibyte)]])
  })

  test('a write that enlarges the database stops at the reserve, long before its commit', async () => {
    useHeldThreads()
    const volume = smallVolume()
    const member = new PageMember()
    member.apply(member.propose('CREATE TABLE t (n, v)'))

    volume.freeMebibytes = 25
    const { ended } = member.beginSlow(`INSERT INTO t ${rows(48)}`)

    expect(await ended).toMatchObject([{ message: expect.stringContaining(noSpace) }])
  })

  test('a write that needs no new pages may use the reserve for them and for its journal', async () => {
    useHeldThreads()
    const volume = smallVolume()
    volume.freeMebibytes = 99
    const member = new PageMember()
    member.apply(member.propose(['CREATE TABLE t (n, v)', `INSERT INTO t ${rows(6)}`]))

    volume.freeMebibytes = 20
    const { ended } = member.beginSlow(['UPDATE t SET v = randomblob(length(v))', 'SELECT changes()'])

    expect(await ended).toMatchObject([{ type: 'result' }, { rows: [[96n]] }])
  })
})
