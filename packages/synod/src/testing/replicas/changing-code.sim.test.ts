import { expect, test } from 'vitest'
import { Rejected } from '../../core/index.ts'
import { reply, type Machine } from '../../machine/index.ts'
import { simulateReplicas, type SimulateReplicasOptions } from './simulate-replicas.ts'
import type { SimulatedReplicas } from './simulated-replicas.ts'

// Goal: deploying another `apply` or `snapshot` never changes history silently, and stops no member without need.
// Method: each start of a member takes the version of the machine that is deployed at that moment. A verdict is the
// majority's decision on whether a command was applied or rejected.

type Setting = Pick<
  SimulateReplicasOptions<never, never, never, never>,
  'engine' | 'members' | 'seeds' | 'disturbances'
>
type Replicas<State, Command> = SimulatedReplicas<State, Command, unknown>
type Deploy<State, Command> = (machine: Machine<State, Command, unknown>, ...members: readonly string[]) => void

const raft: Setting = { engine: 'raft' }
const pbft: Setting = { engine: 'pbft', members: ['a', 'b', 'c', 'd'], seeds: 1 }
const engines = [raft, { engine: 'multi-paxos' } as const, pbft]

/** `deploy` kills the named members and starts them with another machine. */
async function simulate<State, Command>(
  first: Machine<State, Command, unknown>,
  setting: Setting,
  scenario: (replicas: Replicas<State, Command>, deploy: Deploy<State, Command>) => Promise<void>,
): Promise<void> {
  let deployed = first
  const options = {
    seeds: 5,
    disturbances: false,
    ...setting,
    get machine() {
      return deployed
    },
  }
  await simulateReplicas(options, async (replicas) => {
    await scenario(replicas, (machine, ...members) => {
      deployed = machine
      for (const member of members) replicas.crash(member, false)
      for (const member of members) replicas.start(member)
    })
    // The next seed begins with the first machine again.
    deployed = first
  })
}

/** Waits until a member stops, and returns why. The simulation continues. */
async function stopOf<State, Command>(replicas: Replicas<State, Command>, member: string): Promise<string> {
  const reason = await replicas.replica(member).closed
  replicas.fault = undefined
  return reason?.message ?? ''
}

/**
 * Restarts each member that stops because it has learned of a verdict too late, as its supervisor would. Collects those
 * that a restart cannot help.
 */
function supervise(replicas: Replicas<number, number>, members: readonly string[]): ReadonlySet<string> {
  const awaitingRepair = new Set<string>()
  const restart = async (member: string): Promise<void> => {
    for (;;) {
      const message = (await replicas.replica(member).closed)?.message ?? ''
      if (!message.includes('run different versions')) return
      replicas.fault = undefined
      if (message.includes('saved state already contains')) {
        awaitingRepair.add(member)
        return
      }
      replicas.start(member)
    }
  }
  for (const member of members) void restart(member)
  return awaitingRepair
}

/** A balance of 100. Each command withdraws an amount, and is rejected if that exceeds `limit`. */
const bank = (limit: number): Machine<number, number, number> => ({
  initial: () => 100,
  apply: (balance, amount) => {
    if (amount > limit) throw new RangeError('over the limit')
    return balance - amount
  },
})
const strict = bank(10)
const lenient = bank(50)

/** Reads the balance at each member, and repeats reads that are rejected. Returns the different balances. */
async function balances(replicas: Replicas<number, number>, members = replicas.members): Promise<Set<number>> {
  const balanceOf = async (member: string): Promise<number> => {
    const balance = await replicas
      .replica(member)
      .read()
      .catch((error: unknown) => {
        if (!(error instanceof Rejected)) throw error
        return undefined
      })
    return balance ?? replicas.sleep(50).then(async () => balanceOf(member))
  }
  return new Set(await Promise.all(members.map(balanceOf)))
}

test.each([...engines, { members: ['a'] }])(
  'a rejected command stays rejected after a kill and a fix: %j',
  async (setting) => {
    await simulate(strict, setting, async (replicas, deploy) => {
      await replicas.replica().propose(1)
      await expect(replicas.replica().propose(30)).rejects.toMatchObject({
        name: 'Rejected',
        message: 'over the limit',
      })

      deploy(lenient, ...replicas.members)
      supervise(replicas, replicas.members)

      expect(await balances(replicas)).toEqual(new Set([99]))
      expect(await replicas.replica().propose(30)).toBe(69)
    })
  },
)

test.each(engines)('a rejected command stays rejected after a power loss and a fix: $engine', async (setting) => {
  await simulate(strict, setting, async (replicas, deploy) => {
    await expect(replicas.replica().propose(30)).rejects.toBeInstanceOf(Rejected)

    for (const member of replicas.members) replicas.crash(member)
    deploy(lenient, ...replicas.members)
    supervise(replicas, replicas.members)

    expect(await balances(replicas)).toEqual(new Set([100]))
  })
})

test.each(engines)(
  'a rolling restart with a fix keeps rejections, also those that a member missed: $engine',
  async (setting) => {
    await simulate(strict, setting, async (replicas, deploy) => {
      await replicas.replica().propose(1)
      await replicas.sleep(2000)
      replicas.crash('c')
      for (let i = 0; i < 3; i++) await expect(replicas.replica('a').propose(30)).rejects.toBeInstanceOf(Rejected)

      for (const member of ['c', 'b', 'a']) {
        deploy(lenient, member)
        supervise(replicas, [member])
        expect(await balances(replicas)).toEqual(new Set([99]))
      }
    })
  },
)

test('a member that applies what the majority rejects stops, and follows the majority after a restart', async () => {
  await simulate(strict, raft, async (replicas, deploy) => {
    await replicas.replica().propose(1)

    deploy(lenient, 'c')
    const stopped = stopOf(replicas, 'c')
    expect(await replicas.replica('c').propose(30)).toBe(69)
    expect(await stopped).toContain('this member applied command 2, but a majority rejected it')

    deploy(lenient, 'c')
    expect(await balances(replicas)).toEqual(new Set([99]))
  })
})

test('a member that throws alone stops, and its caller does not hear Rejected', async () => {
  await simulate(lenient, raft, async (replicas, deploy) => {
    await replicas.replica().propose(1)

    deploy(strict, 'c')
    const stopped = stopOf(replicas, 'c')
    await expect(replicas.replica('c').propose(30)).rejects.toMatchObject({ name: 'Unknown' })
    expect(await stopped).toContain('this member rejected command 2, but the other members applied it')

    deploy(lenient, 'c')
    expect(await balances(replicas)).toEqual(new Set([69]))
  })
})

test('a member stops if an acknowledged command throws on replay, and the previous version runs again', async () => {
  await simulate(lenient, { members: ['a'] }, async (replicas, deploy) => {
    await replicas.replica().propose(30)

    deploy(strict, 'a')
    expect(await stopOf(replicas, 'a')).toContain(
      'command 1 was applied before this restart, but now `apply` throws RangeError "over the limit"',
    )

    deploy(lenient, 'a')
    expect(await replicas.replica().read()).toBe(70)
  })
})

/** Unlike `strict`, it differs from `lenient` in its source. */
const edited: typeof lenient = {
  ...lenient,
  apply: (balance, amount) => {
    if (amount > 10) throw new RangeError('too much')
    return balance - amount
  },
}

test.each([...engines, { members: ['a'] }])(
  'an acknowledged command survives a power loss and a stricter `apply`: %j',
  async (setting) => {
    await simulate(lenient, { seeds: 2, ...setting }, async (replicas, deploy) => {
      await replicas.replica().propose(1)
      await replicas.sleep(2000)
      await replicas.replica().propose(30)

      for (const member of replicas.members) replicas.crash(member)
      deploy(edited, ...replicas.members)
      const reason = await Promise.race(replicas.members.map(async (member) => stopOf(replicas, member)))
      expect(reason).toMatch(/command 2, which was in flight|command 2 was applied before/)

      deploy(lenient, ...replicas.members)
      // A member that lacked the entry at its start has rejected it alone. After a snapshot, it needs a repair.
      const awaitingRepair = supervise(replicas, replicas.members)
      await replicas.sleep(2000)

      const intact = replicas.members.filter((member) => !awaitingRepair.has(member))
      expect(intact.length).toBeGreaterThan(replicas.members.length / 2)
      expect(await balances(replicas, intact)).toEqual(new Set([69]))
    })
  },
)

test('a member that is closed while it waits for a verdict stops, and loses nothing', async () => {
  await simulate(lenient, { members: ['a'], seeds: 1 }, async (replicas, deploy) => {
    await replicas.replica().propose(1)
    await replicas.sleep(2000)
    for (const amount of [0, 30]) await replicas.replica().propose(amount)

    replicas.crash('a')
    deploy(edited, 'a')
    await replicas.sleep(2000)
    expect(replicas.replica().metrics().commands).toBe(2)

    // It is in the middle of an entry, so it cannot save its state.
    await replicas.replica().close()
    expect(await replicas.replica().closed).toBeUndefined()

    deploy(lenient, 'a')
    expect(await balances(replicas)).toEqual(new Set([69]))
  })
})

test('a member with changed code follows the verdict on a command that it had not applied yet', async () => {
  await simulate(strict, { ...raft, seeds: 1 }, async (replicas, deploy) => {
    await replicas.replica().propose(1)
    // Restarts at different moments, so that some find the command in the log without an outcome.
    for (let round = 0; round < 8; round++) {
      await replicas.replica('c').propose(0)
      const outcome = replicas.replica('a').propose(30).catch(String)
      await replicas.sleep(5 * round)
      deploy(round % 2 === 0 ? edited : strict, 'c')
      expect(await outcome).toBe('Rejected: over the limit')
    }

    expect(await balances(replicas)).toEqual(new Set([99]))
  })
})

test('a member stops if a replay leads to another state', async () => {
  await simulate(lenient, { members: ['a'] }, async (replicas, deploy) => {
    for (let i = 0; i < 9; i++) {
      await replicas.replica().propose(i < 2 ? 0 : 1)
      await replicas.sleep(60)
    }

    deploy({ ...lenient, apply: (balance, amount) => balance - 2 * amount }, 'a')
    expect(await stopOf(replicas, 'a')).toContain('treats the commands in the log as its previous version did')
  })
})

test.each(engines)('with unchanged code, rejections stop no member under faults: $engine', async (setting) => {
  await simulate(strict, { ...setting, disturbances: true }, async (replicas) => {
    let acknowledged = 0
    let unknown = 0
    for (let i = 0; i < 40; i++) {
      const amount = replicas.choose(2) === 0 ? 1 : 30
      const outcome = await replicas
        .replica()
        .propose(amount)
        .catch((error: Error) => error.name)
      if (typeof outcome === 'number') acknowledged += amount
      else if (outcome === 'Unknown' && amount === 1) unknown++
    }

    await replicas.heal()
    const [balance = 0, ...others] = await balances(replicas)
    expect(others).toEqual([])
    expect(100 - balance).toBeGreaterThanOrEqual(acknowledged)
    expect(100 - balance).toBeLessThanOrEqual(acknowledged + unknown)
  })
})

type Stock = ReadonlyMap<string, number>
type Piece = readonly [string, number] | { readonly item: string; readonly count: number }

/** `pairs` and `objects` have the same state, and two formats of its snapshot. Both can restore either format. */
const pairs: Machine<Stock, number, unknown, Piece> = {
  initial: () => new Map(),
  apply: (stock, count) => reply(new Map(stock).set(`item ${count % 5}`, count), null),
  snapshot: (stock) => stock,
  restore: (pieces) => new Map(pieces.map((piece) => ('item' in piece ? [piece.item, piece.count] : piece))),
}
const objects: typeof pairs = { ...pairs, snapshot: (stock) => [...stock].map(([item, count]) => ({ item, count })) }

async function proposeSome(replicas: Replicas<Stock, number>, commands: number): Promise<void> {
  for (let count = 0; count < commands; count++) {
    await replicas.replica().propose(count)
    await replicas.sleep(50)
  }
}

test.each(engines)('a new snapshot format is rolled out one member at a time: $engine', async (setting) => {
  await simulate(pairs, setting, async (replicas, deploy) => {
    await proposeSome(replicas, 3)

    for (const [i, member] of replicas.members.entries()) {
      deploy(objects, member)
      await proposeSome(replicas, 8 * 2 ** i)
    }

    for (const member of replicas.members) expect((await replicas.replica(member).read()).size).toBe(5)
  })
})

test('a new snapshot format does not hide a state that differs', async () => {
  await simulate(pairs, raft, async (replicas, deploy) => {
    await proposeSome(replicas, 3)

    deploy({ ...objects, apply: (stock, count) => pairs.apply(stock, count === 9 ? 4 : count) }, 'c')
    const stopped = stopOf(replicas, 'c')
    await replicas.replica('a').propose(9)
    // A report that times out is not repeated, so leave room for later comparisons.
    for (let i = 0; i < 30; i++) await replicas.replica('a').propose(0)

    expect(await stopped).toMatch(/its state at index \d+ differs from the majority’s/)
  })
})
