import { expect, test } from 'vitest'
import { Rejected } from '../../core/index.ts'
import { reply, type Machine } from '../../machine/index.ts'
import { simulateReplicas, type SimulateReplicasOptions } from './simulate-replicas.ts'
import type { SimulatedReplicas } from './simulated-replicas.ts'

// The log stores commands, and not their outcomes. If an application deploys a changed `apply`, a member that replays
// the log could accept a command whose caller was told "rejected", or the other way round. These tests check that
// history never changes silently in this way, and that no member stops without need.
//
// Synod has two defenses. Each member records which commands it has rejected. And when `apply` throws, the members vote
// on that command. The majority's decision is the _verdict_, and a member whose own outcome contradicts it stops.
//
// In the simulation, `replicas.replica()` without a name picks any running member, and `replicas.crash(member)` cuts
// the member's power, so that its unsynced writes are lost.

/** `seeds` is the number of runs, and `disturbances` turns on random crashes and partitions. */
type Setting = Pick<
  SimulateReplicasOptions<never, never, never, never>,
  'engine' | 'members' | 'seeds' | 'disturbances'
>
type Replicas<State, Command> = SimulatedReplicas<State, Command, unknown>

/** Kills the named members, without a power loss, and starts them again with `machine` as their code. */
type Deploy<State, Command> = (machine: Machine<State, Command, unknown>, ...members: readonly string[]) => void

// By default, the members are a, b and c.
const raft: Setting = { engine: 'raft' }
const multiPaxos: Setting = { engine: 'multi-paxos' }
const pbft: Setting = { engine: 'pbft', members: ['a', 'b', 'c', 'd'], seeds: 1 }
const allEngines = [raft, multiPaxos, pbft]
const singleMember: Setting = { members: ['a'] }

/** Runs the scenario once for each seed, on a cluster whose members begin with `initialMachine`. */
async function simulate<State, Command>(
  initialMachine: Machine<State, Command, unknown>,
  setting: Setting,
  scenario: (replicas: Replicas<State, Command>, deploy: Deploy<State, Command>) => Promise<void>,
): Promise<void> {
  let latestMachine = initialMachine
  const options = {
    seeds: 5,
    disturbances: false,
    ...setting,
    // The simulation reads this option whenever a member starts, so each start gets the latest deployed code.
    get machine() {
      return latestMachine
    },
  }

  await simulateReplicas(options, async (replicas) => {
    const deploy: Deploy<State, Command> = (machine, ...members) => {
      latestMachine = machine
      const losesPower = false
      for (const member of members) replicas.crash(member, losesPower)
      for (const member of members) replicas.start(member)
    }
    await scenario(replicas, deploy)

    // Reset the code for the next seed.
    latestMachine = initialMachine
  })
}

/** Waits until a member stops by itself, and returns its error message. */
async function waitForStop<State, Command>(replicas: Replicas<State, Command>, member: string): Promise<string> {
  const reason = await replicas.replica(member).closed
  // The simulation records such a stop as a fault, which would fail the run. Here the stop is expected.
  replicas.fault = undefined
  return reason?.message ?? ''
}

/**
 * Acts like a process supervisor, in the background. A member may apply a command with new code before it learns the
 * verdict on that command. It then stops, and follows the verdict after a restart.
 *
 * A restart cannot help a member that has already saved the wrong state. Such a member stays down, and is added to the
 * returned set when that happens.
 */
function restartWhenOverruled(replicas: Replicas<number, number>, members: readonly string[]): ReadonlySet<string> {
  const needingRepair = new Set<string>()

  const handleNextStop = async (member: string): Promise<void> => {
    const message = (await replicas.replica(member).closed)?.message ?? ''
    const wasOverruled = message.includes('run different versions')
    if (!wasOverruled) return

    replicas.fault = undefined
    if (message.includes('saved state already contains')) {
      needingRepair.add(member)
    } else {
      replicas.start(member)
      void handleNextStop(member)
    }
  }

  for (const member of members) void handleNextStop(member)
  return needingRepair
}

/** An account that begins with a balance of 100. A command withdraws an amount, and is rejected above `limit`. */
const account = (limit: number): Machine<number, number, number> => ({
  initial: () => 100,
  apply: (balance, amount) => {
    if (amount > limit) throw new RangeError('over the limit')
    return balance - amount
  },
})

// The tests withdraw 1, which both versions allow, and 30, which only `lenient` allows.
const strict = account(10)
const lenient = account(50)

/** Reads the balance at each member. If the members agree, the returned set has one element. */
async function distinctBalances(replicas: Replicas<number, number>, members = replicas.members): Promise<Set<number>> {
  const balanceAt = async (member: string): Promise<number> => {
    const balance = await replicas.replica(member).read().catch(ignoreRejection)
    // A member that is restarting may reject the read. Try again shortly.
    return balance ?? replicas.sleep(50).then(async () => balanceAt(member))
  }
  return new Set(await Promise.all(members.map(balanceAt)))
}

function ignoreRejection(error: unknown): undefined {
  if (!(error instanceof Rejected)) throw error
  return undefined
}

test.each([...allEngines, singleMember])(
  'a rejected command stays rejected after a kill and a more lenient `apply`: %j',
  async (setting) => {
    await simulate(strict, setting, async (replicas, deploy) => {
      await replicas.replica().propose(1)
      await expect(replicas.replica().propose(30)).rejects.toMatchObject({
        name: 'Rejected',
        message: 'over the limit',
      })

      deploy(lenient, ...replicas.members)
      restartWhenOverruled(replicas, replicas.members)

      // The old withdrawal of 30 has no effect, but a new one is allowed.
      expect(await distinctBalances(replicas)).toEqual(new Set([99]))
      expect(await replicas.replica().propose(30)).toBe(69)
    })
  },
)

test.each(allEngines)(
  'a rejected command stays rejected after a power loss and a more lenient `apply`: $engine',
  async (setting) => {
    await simulate(strict, setting, async (replicas, deploy) => {
      await expect(replicas.replica().propose(30)).rejects.toBeInstanceOf(Rejected)

      for (const member of replicas.members) replicas.crash(member)
      deploy(lenient, ...replicas.members)
      restartWhenOverruled(replicas, replicas.members)

      expect(await distinctBalances(replicas)).toEqual(new Set([100]))
    })
  },
)

test.each(allEngines)(
  'a rolling restart with a more lenient `apply` keeps all rejections, even those that a member has missed: $engine',
  async (setting) => {
    await simulate(strict, setting, async (replicas, deploy) => {
      await replicas.replica().propose(1)
      await replicas.sleep(2000)

      // Member c is down while the others reject three withdrawals. It first sees them with the lenient code.
      replicas.crash('c')
      for (let i = 0; i < 3; i++) await expect(replicas.replica('a').propose(30)).rejects.toBeInstanceOf(Rejected)

      for (const member of ['c', 'b', 'a']) {
        deploy(lenient, member)
        restartWhenOverruled(replicas, [member])
        expect(await distinctBalances(replicas)).toEqual(new Set([99]))
      }
    })
  },
)

test('a member that applies what the majority rejects stops, and follows the majority after a restart', async () => {
  await simulate(strict, raft, async (replicas, deploy) => {
    await replicas.replica().propose(1)

    // Only c allows the withdrawal of 30. It responds to its caller before it learns the verdict.
    deploy(lenient, 'c')
    const stopMessage = waitForStop(replicas, 'c')
    expect(await replicas.replica('c').propose(30)).toBe(69)
    expect(await stopMessage).toContain('this member applied command 2, but a majority rejected it')

    deploy(lenient, 'c')
    expect(await distinctBalances(replicas)).toEqual(new Set([99]))
  })
})

test('a member that throws alone stops, and its caller does not hear Rejected', async () => {
  await simulate(lenient, raft, async (replicas, deploy) => {
    await replicas.replica().propose(1)

    // Only c rejects the withdrawal of 30. The others apply it, so the caller must not be told that it was rejected.
    deploy(strict, 'c')
    const stopMessage = waitForStop(replicas, 'c')
    await expect(replicas.replica('c').propose(30)).rejects.toMatchObject({ name: 'Unknown' })
    expect(await stopMessage).toContain('this member rejected command 2, but the other members applied it')

    deploy(lenient, 'c')
    expect(await distinctBalances(replicas)).toEqual(new Set([69]))
  })
})

test('a member stops if an acknowledged command throws on replay, and the previous version runs again', async () => {
  await simulate(lenient, singleMember, async (replicas, deploy) => {
    await replicas.replica().propose(30)

    deploy(strict, 'a')
    expect(await waitForStop(replicas, 'a')).toContain(
      'command 1 was applied before this restart, but now `apply` throws RangeError "over the limit"',
    )

    deploy(lenient, 'a')
    expect(await replicas.replica().read()).toBe(70)
  })
})

/**
 * A member detects changed code by a checksum of its source text. `strict` and `lenient` have the same source, and
 * differ only in a captured variable. This machine has the same limit as `strict`, but its source is visibly different.
 */
const strictWithOtherSource: typeof lenient = {
  ...lenient,
  apply: (balance, amount) => {
    if (amount > 10) throw new RangeError('too much')
    return balance - amount
  },
}

test.each([...allEngines, singleMember])(
  'an acknowledged command survives a power loss and a stricter `apply`: %j',
  async (setting) => {
    await simulate(lenient, { seeds: 2, ...setting }, async (replicas, deploy) => {
      await replicas.replica().propose(1)
      await replicas.sleep(2000)
      await replicas.replica().propose(30)

      // The power loss may erase the members' records that they have applied the withdrawal of 30, which is command 2.
      // The new code must not reject that command, so a member stops instead.
      for (const member of replicas.members) replicas.crash(member)
      deploy(strictWithOtherSource, ...replicas.members)
      const firstStopMessage = await Promise.race(replicas.members.map(async (member) => waitForStop(replicas, member)))
      expect(firstStopMessage).toMatch(/command 2, which was in flight|command 2 was applied before/)

      // Go back to the old code. A member that did not have command 2 in its log at the power loss has meanwhile
      // received and rejected it. If that member has also saved a snapshot, it needs a repair, and is left out below.
      deploy(lenient, ...replicas.members)
      const needingRepair = restartWhenOverruled(replicas, replicas.members)
      await replicas.sleep(2000)

      const intactMembers = replicas.members.filter((member) => !needingRepair.has(member))
      expect(intactMembers.length).toBeGreaterThan(replicas.members.length / 2)
      expect(await distinctBalances(replicas, intactMembers)).toEqual(new Set([69]))
    })
  },
)

test('a member that is closed while it waits for a verdict stops, and loses nothing', async () => {
  await simulate(lenient, { ...singleMember, seeds: 1 }, async (replicas, deploy) => {
    await replicas.replica().propose(1)
    await replicas.sleep(2000)
    for (const amount of [0, 30]) await replicas.replica().propose(amount)

    // After the power loss, the new code replays the withdrawals of 1 and 0. It throws at the withdrawal of 30, which
    // the old code may have applied, so the member waits for a verdict.
    replicas.crash('a')
    deploy(strictWithOtherSource, 'a')
    await replicas.sleep(2000)
    expect(replicas.replica().metrics().commands).toBe(2)

    // The member is in the middle of a log entry, so it cannot save its state. It must still close without an error.
    await replicas.replica().close()
    expect(await replicas.replica().closed).toBeUndefined()

    deploy(lenient, 'a')
    expect(await distinctBalances(replicas)).toEqual(new Set([69]))
  })
})

test('a member with changed code follows the verdict on a command that it had not applied yet', async () => {
  await simulate(strict, { ...raft, seeds: 1 }, async (replicas, deploy) => {
    await replicas.replica().propose(1)

    // Restart c with other code while the cluster is rejecting a withdrawal. The delay grows with each round, so that
    // in some rounds c has the command in its log, but has not applied it yet.
    for (let round = 0; round < 8; round++) {
      // Wait until c is working again after the previous round.
      await replicas.replica('c').propose(0)

      const outcome = replicas.replica('a').propose(30).catch(String)
      await replicas.sleep(5 * round)
      // Both versions reject 30. Alternating between them makes every restart a change of code.
      deploy(round % 2 === 0 ? strictWithOtherSource : strict, 'c')
      expect(await outcome).toBe('Rejected: over the limit')
    }

    expect(await distinctBalances(replicas)).toEqual(new Set([99]))
  })
})

test('a member stops if a replay leads to another state', async () => {
  await simulate(lenient, singleMember, async (replicas, deploy) => {
    // From time to time, the member writes a checksum of its state to the log. The pauses leave time for that.
    for (const amount of [0, 0, 1, 1, 1, 1, 1, 1, 1]) {
      await replicas.replica().propose(amount)
      await replicas.sleep(60)
    }

    // This code rejects nothing, so only those checksums can show that it computes other balances.
    const withdrawsTwice: typeof lenient = { ...lenient, apply: (balance, amount) => balance - 2 * amount }
    deploy(withdrawsTwice, 'a')
    expect(await waitForStop(replicas, 'a')).toContain('treats the commands in the log as its previous version did')
  })
})

test.each(allEngines)('with unchanged code, rejections stop no member under faults: $engine', async (setting) => {
  await simulate(strict, { ...setting, disturbances: true }, async (replicas) => {
    let certainlyWithdrawn = 0
    let possiblyWithdrawn = 0

    for (let i = 0; i < 40; i++) {
      // At random, withdraw either 1, which is allowed, or 30, which is always rejected.
      const amount = replicas.choose(2) === 0 ? 1 : 30
      const balanceOrErrorName = await replicas
        .replica()
        .propose(amount)
        .catch((error: Error) => error.name)

      if (typeof balanceOrErrorName === 'number') certainlyWithdrawn += amount
      else if (balanceOrErrorName === 'Unknown' && amount === 1) possiblyWithdrawn += amount
    }

    // If any member had stopped by itself, the simulation would fail the run.
    await replicas.heal()
    const [balance = 0, ...differingBalances] = await distinctBalances(replicas)
    expect(differingBalances).toEqual([])

    const withdrawn = 100 - balance
    expect(withdrawn).toBeGreaterThanOrEqual(certainlyWithdrawn)
    expect(withdrawn).toBeLessThanOrEqual(certainlyWithdrawn + possiblyWithdrawn)
  })
})

// The remaining tests change `snapshot` instead of `apply`. The members regularly compare checksums of their states,
// and two equal states must not look different only because their snapshots have different formats.

/** The count of each item. */
type Stock = ReadonlyMap<string, number>
/** One item in a snapshot: a pair in the old format, and an object in the new one. */
type Piece = readonly [string, number] | { readonly item: string; readonly count: number }

/** A command sets the count of one of five items. `restore` reads both snapshot formats. */
const storedAsPairs: Machine<Stock, number, unknown, Piece> = {
  initial: () => new Map(),
  apply: (stock, count) => reply(new Map(stock).set(`item ${count % 5}`, count), null),
  // Iterating over a map yields its pairs.
  snapshot: (stock) => stock,
  restore: (pieces) => new Map(pieces.map((piece) => ('item' in piece ? [piece.item, piece.count] : piece))),
}

/** The same machine, except that it writes the new snapshot format. */
const storedAsObjects: typeof storedAsPairs = {
  ...storedAsPairs,
  snapshot: (stock) => [...stock].map(([item, count]) => ({ item, count })),
}

/** Proposes the commands 0, 1, 2 and so on, with a short pause after each. */
async function proposeSome(replicas: Replicas<Stock, number>, commandCount: number): Promise<void> {
  for (let command = 0; command < commandCount; command++) {
    await replicas.replica().propose(command)
    await replicas.sleep(50)
  }
}

test.each(allEngines)('a new snapshot format is rolled out one member at a time: $engine', async (setting) => {
  await simulate(storedAsPairs, setting, async (replicas, deploy) => {
    await proposeSome(replicas, 3)

    for (const [i, member] of replicas.members.entries()) {
      deploy(storedAsObjects, member)
      // The interval between two comparisons doubles each time. So does the number of commands here, in order that the
      // members compare their states after every deployment.
      await proposeSome(replicas, 8 * 2 ** i)
    }

    // No member has stopped, and each has all five items.
    for (const member of replicas.members) expect((await replicas.replica(member).read()).size).toBe(5)
  })
})

test('a new snapshot format does not hide a state that differs', async () => {
  await simulate(storedAsPairs, raft, async (replicas, deploy) => {
    await proposeSome(replicas, 3)

    // Member c gets the new format together with a bug: it stores the count 4 instead of 9.
    deploy({ ...storedAsObjects, apply: (stock, count) => storedAsPairs.apply(stock, count === 9 ? 4 : count) }, 'c')
    const stopMessage = waitForStop(replicas, 'c')
    await replicas.replica('a').propose(9)

    // A member does not resend a checksum that has timed out, so one comparison may be missed. Propose enough further
    // commands for several comparisons. These commands set another item, and so leave the difference in place.
    for (let i = 0; i < 30; i++) await replicas.replica('a').propose(0)

    expect(await stopMessage).toMatch(/its state at index \d+ differs from the majority’s/)
  })
})
