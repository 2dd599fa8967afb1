import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import type { Caller, Failure, NodeId } from '../../src/core/index.ts'
import { defaultMemberOptions, Member, memberTimeouts } from '../../src/member/index.ts'
import { defaultMultiPaxosOptions } from '../../src/protocols/multi-paxos/index.ts'
import { defaultPbftOptions } from '../../src/protocols/pbft/index.ts'
import { defaultRaftOptions } from '../../src/protocols/raft/index.ts'
import type { TallyContext } from '../../src/testing/tally-machine.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: an overloaded member spends its capacity on writes whose callers still wait. It does not mistake slow disks, an
// import or an election for overload.
// Method: whole members in the simulator, with independent writers. All times are virtual, in milliseconds.
//
// The members of a `TallyCluster` replicate a list of numbers. `present(id)` returns a running member.
// `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

interface Conditions {
  readonly megabits?: number
  readonly syncTime?: number
  readonly commandBytes?: number
}

interface Write {
  readonly bytes: number
  /** Default: the caller waits forever. */
  readonly timeout?: number
  /** An operation of the member itself, which has no caller. */
  readonly isInternal?: boolean
}

interface Outcome {
  readonly failure: Failure | undefined
  readonly took: number
}

const exactly = (time: number) => ({ kind: 'uniform', min: time, max: time }) as const

/** A running cluster with the default limits, whose writers can have timeouts. */
class LoadedCluster {
  readonly cluster: TallyCluster
  /** A member looks up a write's caller here, to learn how much longer that caller will wait. */
  private readonly callers = new WeakMap<TallyContext, Caller>()

  constructor(engine: EngineName, { megabits = 1000, syncTime = 1, commandBytes = 1024 * 1024 }: Conditions) {
    const nodes = ['a', 'b', 'c', 'd'].slice(0, engine === 'pbft' ? 4 : 3)
    const link = (from: NodeId, to: NodeId) => ({ type: 'link', between: [from, to], roundTrip: 1, megabits }) as const
    // Slow syncs must not cause elections here.
    const timeout = Math.max(1000, 10 * syncTime)
    const timing = { electionTimeoutMin: timeout, electionTimeoutMax: 2 * timeout }
    const proposals = { ...defaultMemberOptions.proposals, commandBytes }

    const options = {
      engine,
      nodes,
      raft: { ...defaultRaftOptions, ...timing },
      multiPaxos: { ...defaultMultiPaxosOptions, ...timing },
      pbft: { ...defaultPbftOptions, viewChangeTimeout: 2 * timeout },
      options: { ...defaultMemberOptions, ...memberTimeouts(timeout), segmentBytes: 1024 * 1024, proposals },
      latency: exactly(0.01),
      syncTime: exactly(syncTime),
      bottlenecks: nodes.flatMap((to, i) => nodes.slice(0, i).map((from) => link(from, to))),
    }
    const hooks = { callerOf: (context: TallyContext) => this.callers.get(context) }
    this.cluster = new TallyCluster(options, (parts) => new Member({ ...parts, hooks }))

    for (const id of nodes) this.cluster.start(id)
    this.cluster.run(300_000, () => this.cluster.leader() !== undefined)
    this.cluster.run(3 * timeout)
  }

  get leader(): NodeId {
    return this.cluster.leader() ?? 'a'
  }

  /** Starts a write after `delay`. `done` gets its outcome, even if that comes after the caller's timeout. */
  write(at: NodeId, delay: number, { bytes, timeout, isInternal }: Write, done: (outcome: Outcome) => void): void {
    const { cluster } = this
    const began = cluster.now + delay
    const finish = (failure?: Failure): void => done({ failure, took: cluster.now - began })
    const context = { applied: () => finish(), readable: () => undefined, failed: finish }
    const caller = {
      cancelled: false,
      get timeLeft() {
        return timeout === undefined ? undefined : began + timeout - cluster.now
      },
    }

    if (isInternal !== true) this.callers.set(context, caller)
    cluster.schedule.after(delay, () =>
      cluster.act(at, () => cluster.present(at).submit(new Uint8Array(bytes), context)),
    )
  }

  /** Starts `count` writes, `interval` apart. The list grows as they complete. */
  writeMany(at: NodeId, count: number, interval: number, write: Write): Outcome[] {
    const outcomes: Outcome[] = []
    for (let i = 0; i < count; i++) this.write(at, i * interval, write, (outcome) => outcomes.push(outcome))
    return outcomes
  }

  /**
   * Starts `perSecond` writers per second for 16 seconds, spread over these members. Each makes up to three attempts.
   * Returns the successes per second in the last eight seconds.
   */
  goodput(members: readonly NodeId[], perSecond: number, write: Write & { timeout: number }): number {
    let succeeded = 0
    const retryDelay = 100
    const attempt = (at: NodeId, delay: number, attemptsLeft: number): void => {
      // An attempt is retried once: when it fails or when it times out, whichever comes first.
      let mayRetry = attemptsLeft > 1
      const retry = (): void => {
        if (mayRetry) attempt(at, retryDelay, attemptsLeft - 1)
        mayRetry = false
      }

      this.cluster.schedule.after(delay + write.timeout, retry)
      this.write(at, delay, write, ({ failure, took }) => {
        if (failure !== undefined || took >= write.timeout) return retry()

        succeeded++
        mayRetry = false
      })
    }

    for (let i = 0; i < 16 * perSecond; i++) attempt(members[i % members.length] ?? 'a', (1000 * i) / perSecond, 3)

    this.cluster.run(8000)
    const before = succeeded
    this.cluster.run(8000)
    return (succeeded - before) / 8
  }
}

/** The distinct errors. */
function failuresIn(outcomes: readonly Outcome[]): string[] {
  return [...new Set(outcomes.flatMap(({ failure }) => (failure === undefined ? [] : String(failure))))]
}

const narrow = { megabits: 4 }
/** A narrow link carries 25 of these writes per second. */
const impatient = { bytes: 20_000, timeout: 2000 }

describe.each<EngineName>(['raft', 'multi-paxos', 'pbft'])('%s', (engine) => {
  test('at twice the capacity of the links, most of it goes to writes that succeed', () => {
    const loaded = new LoadedCluster(engine, narrow)

    expect(loaded.goodput([loaded.leader], 50, impatient)).toBeGreaterThan(0.8 * 25)
    expect(loaded.cluster.present(loaded.leader).counters.proposalsShed).toBeGreaterThan(0)
  })

  test('a modest rate of writes succeeds although every sync is slow', () => {
    // A PBFT write needs several syncs in a row.
    const loaded = new LoadedCluster(engine, { syncTime: engine === 'pbft' ? 800 : 3000 })

    const outcomes = loaded.cluster.members.map((id) => loaded.writeMany(id, 150, 200, { bytes: 500 }))
    loaded.cluster.run(50_000)

    expect(outcomes.flat()).toHaveLength(150 * outcomes.length)
    expect(failuresIn(outcomes.flat())).toEqual([])
  })
})

test('at twice the capacity of slow disks, most of it goes to writes that succeed', () => {
  // Each sync stores at most two commands, which are batches of writes. So small commands keep the capacity low.
  const slow = { syncTime: 400, commandBytes: 10_000 }
  const write = { bytes: 496, timeout: 2000 }

  // First measure the capacity: the writes per second that such a cluster serves if its callers wait forever.
  const reference = new LoadedCluster('raft', slow)
  const served = reference.writeMany(reference.leader, 1000, 0, { bytes: write.bytes })
  reference.cluster.run(6000)
  const perSecond = served.length / 6

  const loaded = new LoadedCluster('raft', slow)

  expect(loaded.goodput([loaded.leader], 2 * perSecond, write)).toBeGreaterThan(0.8 * perSecond)
})

test('under overload at all members, internal operations stay fast and a large patient write gets through', () => {
  const loaded = new LoadedCluster('raft', narrow)
  const [follower = 'b'] = loaded.cluster.followers()
  const internal: Outcome[] = []
  const large: Outcome[] = []
  for (const delay of [7000, 8000, 9000])
    loaded.write(follower, delay, { bytes: 20, isInternal: true }, (outcome) => internal.push(outcome))
  loaded.write(follower, 9000, { bytes: 500_000, timeout: 10_000 }, (outcome) => large.push(outcome))

  loaded.goodput(loaded.cluster.members, 50, impatient)

  expect(internal).toHaveLength(3)
  expect(failuresIn(internal)).toEqual([])
  expect(Math.max(...internal.map(({ took }) => took))).toBeLessThan(1000)
  expect(large).toMatchObject([{ failure: undefined }])
})

test('an internal operation overtakes an import, which is slowed down but not refused', () => {
  const loaded = new LoadedCluster('raft', narrow)
  const imported = loaded.writeMany(loaded.leader, 3000, 0, { bytes: 1000, timeout: 10_000 })
  const internal: Outcome[] = []
  loaded.write(loaded.leader, 2000, { bytes: 20, isInternal: true }, (outcome) => internal.push(outcome))

  loaded.cluster.run(10_000)

  expect(imported).toHaveLength(3000)
  expect(failuresIn(imported)).toEqual([])
  expect(failuresIn(internal)).toEqual([])
  expect(internal[0]?.took).toBeLessThan(1000)
})

test('writes that wait for an election are served, except those whose callers give up first', () => {
  const loaded = new LoadedCluster('raft', {})
  const { cluster } = loaded
  const [follower = 'b'] = cluster.followers()
  for (const id of cluster.members) cluster.isolate(id)
  cluster.run(10_000, () => cluster.present(follower).status.leader === undefined)

  const patient = loaded.writeMany(follower, 100, 10, { bytes: 20_000, timeout: 6000 })
  const hasty = loaded.writeMany(follower, 10, 100, { bytes: 8, timeout: 500 })
  const appliedBefore = cluster.machines.get(follower)?.operations.length ?? 0

  cluster.run(2000)
  cluster.heal()
  cluster.run(5000)

  expect(patient.map(({ failure }) => failure)).toEqual(Array.from({ length: 100 }, () => undefined))
  expect(hasty.map(({ failure }) => failure?.name)).toEqual(Array.from({ length: 10 }, () => 'Rejected'))
  expect(cluster.machines.get(follower)?.operations).toHaveLength(appliedBefore + 100)
})
