import { describe, expect, test, vi } from 'vitest'
import {
  add,
  begin,
  count,
  get,
  increment,
  intrude,
  set,
  withCounter,
} from '../../../test/fixtures/libsql/counter-transactions.ts'
import type { CounterCluster } from '../../../test/fixtures/libsql/counter-transactions.ts'
import { present, Rejected, Unknown, type Failure } from '../../core/index.ts'
import { replicaOf } from '../../replicate/replicated.ts'

const upTo = (last: number): number[] => Array.from({ length: last }, (_, at) => at + 1)
const sorted = (numbers: number[]): number[] => numbers.toSorted((left, right) => left - right)
const rejected = (code: string): object => ({ name: 'Rejected', detail: { code } })

/** Holds back the next operation of a member, until the returned function is called. */
function delayNextRun({ replicas }: CounterCluster, member: string): () => void {
  const { local } = replicaOf(replicas.replica(member))
  const send = vi.spyOn(local, 'sendAccepted').mockReturnValueOnce(0)
  return () => local.enter(() => local.sendAccepted(...present(send.mock.calls[0], 'a run was made')))
}

/** Fails a member's operations instead of sending them, whenever `failureOf` returns a failure. */
function failOperations(
  { replicas }: CounterCluster,
  member: string,
  failureOf: (type: string) => Failure | undefined,
): void {
  const { local } = replicaOf(replicas.replica(member))
  const send = local.sendAccepted.bind(local)

  vi.spyOn(local, 'sendAccepted').mockImplementation((operation, context) => {
    const failure = failureOf(operation.type)
    if (failure === undefined) return send(operation, context)

    void replicas.sleep(5).then(() => local.enter(() => context.failed(failure)))
    return 0
  })
}

describe.each(['raft', 'multi-paxos'] as const)('on %s', (engine) => {
  test('transactions and single writes on all members wait for each other, and none fails', async () => {
    await withCounter({ engine }, async ({ replicas, on, lockQueue }) => {
      const calls = replicas.members.flatMap((member) =>
        upTo(8).map((at) => (at % 2 === 0 ? on(member).write(add) : increment(on(member), () => replicas.sleep(3)))),
      )

      expect(sorted(await Promise.all(calls))).toEqual(upTo(24))
      await replicas.sleep(500)
      expect(lockQueue()).toEqual([])
    })
  })

  test.each([1, 109])('no call on the other members fails when the leader crashes: seed %i', async (seed) => {
    await withCounter({ engine, seed }, async ({ replicas, on }) => {
      const incrementFiveTimes = async (member: string): Promise<number[]> => {
        const numbers = []
        while (numbers.length < 5) numbers.push(await increment(on(member)))
        return numbers
      }
      const callers = ['b', 'c', 'b', 'c', 'b', 'c'].map(incrementFiveTimes)

      await replicas.sleep(20 + replicas.choose(100))
      replicas.crash('a')

      expect(sorted((await Promise.all(callers)).flat())).toEqual(upTo(30))
    })
  })
})

describe('the write lock', () => {
  test('is taken from a member that has crashed, long before its time limit', async () => {
    await withCounter({ timeLimit: 60_000 }, async ({ replicas, on }) => {
      const abandoned = await begin(on('b'))
      await abandoned.perform(set(100))
      replicas.crash('b')
      const crashedAt = replicas.now

      expect(await increment(on('c'))).toBe(1)
      expect(replicas.now - crashedAt).toBeLessThan(10_000)
    })
  })

  test('is passed on by a member that always has more work', async () => {
    await withCounter({}, async ({ replicas, on }) => {
      const traffic = { left: 100 }
      const keepBusy = async (): Promise<void> => {
        while (traffic.left-- > 0) await increment(on('b'), () => replicas.sleep(200))
      }
      const callers = upTo(8).map(keepBusy)
      await replicas.sleep(100)

      expect(await increment(on('c'))).toBeLessThan(50)
      traffic.left = 0
      await Promise.all(callers)
    })
  })

  test('is not passed on until the transactions behind a lost run have repeated their steps', async () => {
    await withCounter({}, async (cluster) => {
      const { replicas, on } = cluster
      const blocker = await begin(on('a'))
      const lost = increment(on('b'))
      const stillOpen = increment(on('b'), () => replicas.sleep(100))
      await replicas.sleep(500)
      const rival = increment(on('c'))
      await replicas.sleep(500)
      const losses = [new Unknown('timed out', { code: 'timeout' })]
      failOperations(cluster, 'b', (type) => (type === 'run' ? losses.pop() : undefined))

      await blocker.commit()

      expect(await Promise.all([lost, stillOpen, rival])).toEqual([1, 2, 3])
      expect(losses).toEqual([])
    })
  })

  test('stays with a member that has abandoned transactions for a long time', async () => {
    await withCounter({ timeLimit: 1000 }, async ({ replicas, on, warnings }) => {
      const abandonLater = async (): Promise<void> => {
        const transaction = await begin(on('b'))
        await replicas.sleep(700)
        transaction.abandon()
      }
      const transactions = upTo(8).map(abandonLater)
      await replicas.sleep(500)

      // The leader watches the holder's progress only while another member waits.
      await Promise.all([...transactions, on('c').write(add)])

      expect(warnings).toEqual([])
    })
  })

  test('is asked for again if the request for a longer limit is lost', async () => {
    await withCounter({ timeLimit: 60_000 }, async (cluster) => {
      const { replicas, on, warnings } = cluster
      await on('b').write(get)
      const blocker = await begin(on('c'))
      const write = on('b').write(add)
      await replicas.sleep(500)
      const losses = [new Unknown('timed out', { code: 'timeout' })]
      failOperations(cluster, 'b', (type) => (type === 'lock' ? losses.pop() : undefined))

      const transaction = increment(on('b'), () => replicas.sleep(5000))
      await blocker.commit()
      await replicas.sleep(1000)
      const waitingWrite = on('c').write(add)

      expect(await Promise.all([write, transaction, waitingWrite])).toEqual([1, 2, 3])
      expect([losses, warnings]).toEqual([[], []])
    })
  })

  test('keeps a single write from spoiling an open transaction', async () => {
    await withCounter({}, async (cluster) => {
      const { replicas, on } = cluster
      const sendRun = delayNextRun(cluster, 'c')
      const write = on('c').write(add)
      await replicas.sleep(2000)

      const transaction = increment(on('a'), async () => {
        sendRun()
        await replicas.sleep(1000)
      })

      expect(await Promise.all([transaction, write])).toEqual([1, 2])
    })
  })
})

describe('a transaction that has lost the lock', () => {
  // Only a date function without arguments has the time of the first attempt.
  test('commits with the same random values if its results still hold', async () => {
    await withCounter({}, async (cluster) => {
      const transaction = await begin(cluster.on('b'))
      const sql = 'UPDATE counter SET n = hex(randomblob(8)) || julianday() RETURNING n'
      const seen = await transaction.perform((change) => change.execute(sql, []))

      await intrude(cluster)
      await transaction.commit()

      const stored = await cluster.on('a').read((state) => state.query('SELECT n FROM counter', []))
      expect(stored).toMatchObject({ rows: seen.type === 'result' && seen.rows })
    })
  })

  test('does not report the error of a step that would no longer throw it', async () => {
    await withCounter({}, async (cluster) => {
      const transaction = await begin(cluster.on('b'))
      const sendRun = delayNextRun(cluster, 'b')
      const refusal = transaction.perform((change) => {
        if (get(change) === 0) throw new Error('out of stock')
      })
      await cluster.replicas.sleep(1)

      await intrude(cluster)
      sendRun()

      await expect(refusal).rejects.toMatchObject(rejected('conflict'))
    })
  })

  test.each(['commit', 'rollback'] as const)('fails at its %s if what it has read has changed', async (end) => {
    await withCounter({}, async (cluster) => {
      const transaction = await begin(cluster.on('b'))
      await transaction.perform(set((await transaction.perform(get)) + 10))

      await intrude(cluster)

      await expect(transaction[end]()).rejects.toMatchObject(rejected('conflict'))
      expect(await cluster.on('b').read(count)).toBe(1)
    })
  })
})

test('a step that throws ends its transaction, and the steps behind it never run', async () => {
  await withCounter({}, async ({ on }) => {
    const transaction = await begin(on('b'))
    const error = new Error('refused')
    const refuse = (): never => {
      throw error
    }

    const calls = [set(1), refuse, set(2)].map((step) => transaction.perform(step))
    const [, failed, behind, rollback] = await Promise.allSettled([...calls, transaction.rollback()])

    expect([failed, behind]).toMatchObject([{ reason: error }, { reason: error }])
    expect(rollback?.status).toBe('fulfilled')
    expect(await on('b').read(count)).toBe(0)
  })
})

test("the calls behind a step's error wait until that is confirmed", async () => {
  await withCounter({}, async (cluster) => {
    const transaction = await begin(cluster.on('b'))
    const sendRun = delayNextRun(cluster, 'b')
    const reported = vi.fn<(error: unknown) => void>()
    const first = transaction.perform(() => JSON.parse('')).catch(reported)
    await cluster.replicas.sleep(1)

    const second = transaction.perform(get).catch(reported)
    await cluster.replicas.sleep(100)
    expect(reported).not.toHaveBeenCalled()

    sendRun()
    await Promise.all([first, second])
    expect(reported).toHaveBeenCalledTimes(2)
  })
})

test('a write that is in doubt ends as unknown once its next attempt is refused for good', async () => {
  await withCounter({}, async (cluster) => {
    const failures = [new Unknown('timed out', { code: 'timeout' }), new Rejected('full', { code: 'no-space' })]
    failOperations(cluster, 'b', (type) => (type === 'run' ? failures.shift() : undefined))

    await expect(cluster.on('b').write(add)).rejects.toMatchObject({ name: 'Unknown' })
  })
})

describe('the time limit', () => {
  test('ends a forgotten transaction, whose later steps never run', async () => {
    await withCounter({ timeLimit: 300 }, async ({ on, warnings }) => {
      const forgotten = await begin(on('b'))
      await forgotten.perform(set(100))

      expect(await Promise.all([on('b').write(add), increment(on('c'))]).then(sorted)).toEqual([1, 2])

      await expect(forgotten.perform(set(200))).rejects.toMatchObject(rejected('too-slow'))
      await expect(forgotten.commit()).rejects.toMatchObject(rejected('too-slow'))
      await forgotten.rollback()
      expect(warnings).toEqual(['a transaction was rolled back, because it was open for more than 300 ms'])
    })
  })

  const timeLimits = { contended: 300, uncontended: 20_000 }

  test('is longer for a transaction that delays nobody, whose member keeps the lock', async () => {
    await withCounter({ timeLimits }, async ({ replicas, on, warnings }) => {
      const stored = await increment(on('b'), () => replicas.sleep(10_000))

      expect(stored).toBe(1)
      expect(warnings).toEqual([])
    })
  })

  test.each(['b', 'c'])('ends a slow transaction on b as soon as a writer waits on %s', async (member) => {
    await withCounter({ timeLimits }, async ({ replicas, on, warnings }) => {
      const slow = await begin(on('b'))
      await slow.perform(set(100))
      await replicas.sleep(2000)

      expect(await on(member).write(add)).toBe(1)

      await expect(slow.commit()).rejects.toMatchObject(rejected('too-slow'))
      expect(warnings).toEqual([expect.stringContaining('more than 300 ms, and another writer waited')])
    })
  })

  test('ends a forgotten transaction even if it delays nobody', async () => {
    await withCounter({ timeLimits }, async ({ replicas, on }) => {
      const forgotten = await begin(on('b'))

      await replicas.sleep(21_000)

      await expect(forgotten.commit()).rejects.toMatchObject(rejected('too-slow'))
    })
  })

  test('does not count the wait for a turn', async () => {
    await withCounter({ timeLimit: 300 }, async ({ replicas, on }) => {
      const calls = ['a', 'b', 'c', 'a', 'b', 'c'].map((member) => increment(on(member), () => replicas.sleep(200)))

      expect(sorted(await Promise.all(calls))).toEqual(upTo(6))
    })
  })
})

describe.each(['linearizable', 'local'] as const)('a %s read', (reads) => {
  test('keeps its place among writes that are not awaited', async () => {
    await withCounter({ reads, seed: 5 }, async ({ replicas, on }) => {
      const source = on('b')
      await source.write(get)
      const calls = [source.read(count), source.write(add), source.read(count), source.write(add)]
      await replicas.sleep(2)
      calls.push(source.read(count), source.write(add), source.read(count))

      expect(await Promise.all(calls)).toEqual([0, 1, 1, 2, 2, 3, 3])
    })
  })

  test('does not see a later write, however long it waits for its state', async () => {
    await withCounter({ reads }, async ({ replicas, on }) => {
      await on('b').write(get)
      const replica = replicas.replica('b')
      const readState = replica.readState.bind(replica)
      vi.spyOn(replica, 'readState').mockImplementationOnce(async (select, options) => {
        await replicas.sleep(500)
        return readState(select, options)
      })

      const calls = [on('b').read(count), on('b').write(add)]

      expect(await Promise.all(calls)).toEqual([0, 1])
    })
  })

  test.each(['b', 'c'])('neither sees nor waits for a transaction on b, behind a write on %s', async (member) => {
    await withCounter({ reads }, async ({ on }) => {
      await on(member).write(get)
      const transaction = await begin(on('b'))
      await transaction.perform(set(100))
      const write = on(member).write(add)

      expect(await on(member).read(count)).toBe(0)

      await transaction.commit()
      expect(await write).toBe(101)
    })
  })
})

describe('without a quorum', () => {
  test('a write is unknown, and a transaction that could not begin is rejected', async () => {
    await withCounter({ reads: 'local' }, async ({ replicas, on }) => {
      replicas.crash('b')
      replicas.crash('c')

      const calls = [on('a').write(add), begin(on('a')), on('a').read(count)]

      const [write, transaction, read] = await Promise.allSettled(calls)
      expect(write).toMatchObject({ reason: { name: 'Unknown' } })
      expect(transaction).toMatchObject({ reason: rejected('no-leader') })
      expect(read).toMatchObject({ value: 0 })
    })
  })
})

test('draining aborts the open transaction, completes the single writes, and releases the lock', async () => {
  await withCounter({}, async ({ replicas, on, lockQueue }) => {
    const transaction = await begin(on('b'))
    await transaction.perform(set(100))
    const write = on('b').write(add)

    await on('b').drain()

    expect(await write).toBe(1)
    await expect(transaction.commit()).rejects.toMatchObject(rejected('stopping'))
    await replicas.sleep(200)
    expect(lockQueue()).toEqual([])
  })
})
