import { describe, expect, test } from 'vitest'
import { add, begin, count, increment, intrude, set } from '../../../test/fixtures/libsql/counter-transactions.ts'
import { withCounter, type CounterCluster } from '../../../test/fixtures/libsql/counter-transactions.ts'
import { replicaOf } from '../../replicate/replicated.ts'
import { runSetup } from './setup.ts'
import type { SqlSource } from '../sql/source.ts'

// Goal: no write of a setup is applied after a write that it has not seen, and a healthy one finishes.
// Method: run setups on member b of a simulated cluster with one counter, while member c wants to add 1 to it.

type Setup = (source: SqlSource, run: number) => Promise<unknown>

/** Runs a setup on member b, and returns how often it was called. */
async function setUp({ replicas, on }: CounterCluster, setup: Setup, timeLimit = 200_000): Promise<number> {
  const { log } = replicaOf(replicas.replica('b')).parts
  let runs = 0
  await runSetup({ transactions: on('b'), timeLimit, log }, async (source) => setup(source, ++runs))
  return runs
}

/** Starts a setup that never ends, and resolves once that has the lock. */
async function startStuckSetup(cluster: CounterCluster): Promise<void> {
  const begun = Promise.withResolvers<void>()
  void setUp(cluster, async () => new Promise(() => begun.resolve()))
  await begun.promise
}

test('a setup holds the lock across its transactions, which may exceed the usual time limit', async () => {
  await withCounter({ timeLimit: 50 }, async (cluster) => {
    const { replicas, on } = cluster
    const numbers: Promise<number>[] = []

    await setUp(cluster, async (source) => {
      numbers.push(on('c').write(add))
      numbers.push(increment(source, () => replicas.sleep(100)))
      await replicas.sleep(1000)
      numbers.push(source.write(add))
      await numbers.at(-1)
    })

    expect(await Promise.all(numbers)).toEqual([3, 1, 2])
  })
})

describe('a setup that another member has overtaken', () => {
  test('runs again if it has only read, and created a table that exists', async () => {
    await withCounter({}, async (cluster) => {
      const runs = await setUp(cluster, async (source, run) => {
        await source.write((change) => change.execute('CREATE TABLE IF NOT EXISTS counter (n)', []))
        await source.write((change) => change.execute('DROP TABLE IF EXISTS missing', []))
        const seen = await source.read(count)
        if (run === 1) await intrude(cluster)
        await source.write(set(seen + 10))
      })

      expect(runs).toBe(2)
      expect(await cluster.on('a').read(count)).toBe(11)
    })
  })

  test('runs again if its transaction was open, although that gives the same results', async () => {
    await withCounter({}, async (cluster) => {
      const runs = await setUp(cluster, async (source, run) => {
        const seen = await source.read(count)
        const transaction = await begin(source)
        await transaction.perform(set(seen + 10))
        if (run === 1) await intrude(cluster)
        await transaction.commit()
      })

      expect(runs).toBe(2)
      expect(await cluster.on('a').read(count)).toBe(11)
    })
  })

  test('runs again if it ignores the error of its write', async () => {
    await withCounter({}, async (cluster) => {
      const runs = await setUp(cluster, async (source, run) => {
        if (run === 1) await intrude(cluster)
        await Promise.allSettled([source.write(add)])
      })

      expect(runs).toBe(2)
      expect(await cluster.on('a').read(count)).toBe(2)
    })
  })

  test.each([
    { what: 'a row', commit: (source: SqlSource) => source.write(set(0)) },
    { what: 'a table', commit: (source: SqlSource) => source.write((it) => it.execute('CREATE TABLE t (v)', [])) },
    { what: 'a transaction', commit: async (source: SqlSource) => increment(source) },
  ])('fails without its later writes if it has committed $what', async ({ commit }) => {
    await withCounter({}, async (cluster) => {
      const setup = setUp(cluster, async (source, run) => {
        await commit(source)
        if (run === 1) await intrude(cluster)
        await source.write(set(100))
      })

      await expect(setup).rejects.toThrow('lost the write lock after it had committed')
      expect(await cluster.on('a').read(count)).toBeLessThan(100)
    })
  })

  test('lets the others write while its program comes to an end', async () => {
    await withCounter({}, async (cluster) => {
      const { replicas, on } = cluster
      let stored: unknown

      await setUp(cluster, async () => {
        await intrude(cluster)
        await replicas.sleep(1000)
        stored = await Promise.race([on('c').write(add), replicas.sleep(3000)])
      })

      expect(stored).toBe(2)
    })
  })

  test('succeeds if it has nothing left to write', async () => {
    await withCounter({}, async (cluster) => {
      const runs = await setUp(cluster, async (source) => {
        await source.write(add)
        await intrude(cluster)
      })

      expect(runs).toBe(1)
    })
  })
})

describe('a setup whose member is cut off for longer than any timeout', () => {
  /** Adds 10 to the counter. In the first run, the links fail directly before that, and c writes meanwhile. */
  async function setUpInPartition(cluster: CounterCluster, links: { canSend: boolean }): Promise<number> {
    const { replicas, on } = cluster
    await on('b').write(set(0))

    return setUp(cluster, async (source, run) => {
      const seen = await source.read(count)
      if (run === 1) {
        const reconnect = replicas.isolate('b', links)
        void on('c')
          .write(add)
          .then(async () => replicas.sleep(5000))
          .then(reconnect)
      }
      await source.write(set(seen + 10))
    })
  }

  test('runs again if its write was lost', async () => {
    await withCounter({}, async (cluster) => {
      expect(await setUpInPartition(cluster, { canSend: false })).toBe(2)
      expect(await cluster.on('a').read(count)).toBe(11)
    })
  })

  test('succeeds if its write was applied', async () => {
    await withCounter({}, async (cluster) => {
      expect(await setUpInPartition(cluster, { canSend: true })).toBe(1)
      expect(await cluster.on('a').read(count)).toBe(11)
    })
  })
})

describe("a setup's source", () => {
  test('takes ordinary calls after the setup has completed', async () => {
    await withCounter({}, async (cluster) => {
      let kept: SqlSource | undefined
      await setUp(cluster, async (source) => (kept = source))
      await cluster.on('c').write(add)

      expect(await kept?.write(add)).toBe(2)
    })
  })

  test('refuses writes after the time limit', async () => {
    await withCounter({}, async (cluster) => {
      let late: Promise<number> | undefined
      const setup: Setup = async (source) => {
        late = cluster.replicas.sleep(2000).then(async () => source.write(add))
        await late
      }

      await expect(setUp(cluster, setup, 1000)).rejects.toThrow('longer than 1000 ms')

      await expect(late).rejects.toThrow('`setup` has ended without success')
    })
  })
})

test("an operator's write waits for the setup of its member", async () => {
  await withCounter({}, async (cluster) => {
    const { replicas, on } = cluster
    let write: Promise<number> | undefined

    const runs = await setUp(cluster, async (source) => {
      write ??= on('b').writeForOperator(add)
      await replicas.sleep(500)
      await source.write(set(10))
    })

    expect([runs, await write]).toEqual([1, 11])
  })
})

describe('the lock of a setup', () => {
  test('outlasts a slow statement and its replay, under live writes', async () => {
    await withCounter({}, async (cluster) => {
      const { replicas, on } = cluster
      let live: Promise<number> | undefined

      await setUp(cluster, async (source) => {
        await source.write(set(10))
        live = on('c').write(add)
        await replicas.sleep(500)
        replicas.pause('b', 40_000)
        await source.write(set(20))

        for (const peer of ['a', 'c']) replicas.pause(peer, 40_000)
        await source.write(set((await source.read(count)) + 10))
      })

      await Promise.allSettled([live])
      expect(await on('a').read(count)).toBeGreaterThanOrEqual(30)
    })
  })

  test.each([
    { what: 'process is killed in a slow statement', isPowerCut: false, waitMsMax: 2000 },
    { what: 'machine loses power', isPowerCut: true, waitMsMax: 35_000 },
  ])('is taken long before the time limit if its $what', async ({ isPowerCut, waitMsMax }) => {
    await withCounter({}, async (cluster) => {
      const { replicas, on } = cluster
      await startStuckSetup(cluster)
      const write = on('c').write(add)
      if (!isPowerCut) replicas.pause('b', 100_000)
      await replicas.sleep(3000)

      replicas.crash('b', isPowerCut)

      expect(await Promise.race([write, replicas.sleep(waitMsMax)])).toBe(1)
    })
  })
})

describe('the time limit of a setup', () => {
  /** Blocks member b for this long in a statement, and then its peers, as their replay does. */
  function slowSetup({ replicas }: CounterCluster, milliseconds: number): Setup {
    return async (source) => {
      let hasRun = false
      await source.write((change) => {
        if (!hasRun) {
          replicas.pause('b', milliseconds)
          for (const peer of ['a', 'c']) replicas.pause(peer, 2 * milliseconds)
        }
        hasRun = true
        return add(change)
      })
    }
  }

  test('does not count the replay of its statements', async () => {
    await withCounter({}, async (cluster) => {
      expect(await setUp(cluster, slowSetup(cluster, 2500), 3000)).toBe(1)
    })
  })

  test('counts the statements themselves, and commits none that ends too late', async () => {
    await withCounter({}, async (cluster) => {
      await expect(setUp(cluster, slowSetup(cluster, 3500), 3000)).rejects.toThrow('longer than 3000 ms')

      await cluster.replicas.sleep(10_000)
      expect(await cluster.on('a').read(count)).toBe(0)
    })
  })
})

describe('a warning', () => {
  test('comes within seconds from a setup that does nothing, and from a member that waits for it', async () => {
    await withCounter({}, async (cluster) => {
      const { replicas, on, warnings } = cluster
      await startStuckSetup(cluster)
      void on('c').write(add)

      await replicas.sleep(8000)

      expect(warnings.toSorted()).toEqual([
        expect.stringContaining('`setup` has run no statement for 5 seconds'),
        expect.stringContaining('because member b runs its `setup`'),
      ])
    })
  })

  test('comes from a setup whose write waits for its own transaction', async () => {
    await withCounter({}, async (cluster) => {
      void setUp(cluster, async (source) => {
        await begin(source)
        await source.write(add)
      })

      await cluster.replicas.sleep(8000)

      expect(cluster.warnings).toEqual([expect.stringContaining('`setup` has run no statement')])
    })
  })

  test('does not come from a long setup that keeps working', async () => {
    await withCounter({}, async (cluster) => {
      await setUp(cluster, async (source) => {
        const transaction = await begin(source)
        for (let second = 0; second < 8; second++) {
          await transaction.perform(add)
          await cluster.replicas.sleep(1000)
        }
        await transaction.commit()
      })

      expect(cluster.warnings).toEqual([])
    })
  })
})
