import { expect, test } from 'vitest'
import { present } from '../../../core/index.ts'
import { beginRun, drawPlan, readArtefact, shrink, simulate, storyOf, writeArtefact } from '../../../simulator/index.ts'
import type { Plan, Step, Subject } from '../../../simulator/index.ts'
import { multiPaxosSubject } from '../../multi-paxos/index.ts'
import { pbftSubject } from '../../pbft/index.ts'
import { raftSubject } from '../../raft/index.ts'
import { checkNames } from '../checks/store-checks.ts'

// Goal: strikes do what they say. Method: runs that have one strike and no other fault.
//
// A strike is a script of faults, whose steps run in order. A step may first wait for a moment such as a vote (`on`),
// at a certain member (`of`), or for a delay (`after`). Its effect lasts `for` some time. Times are in milliseconds.
//
// A step names members by their roles:
// - `frail` is the member whose disk may be damaged.
// - `follower` is a member that is neither `frail` nor the first leader. It is the same one throughout the strike.
// - `actor` is the member at which the latest moment happened.

const engines = [raftSubject, multiPaxosSubject] as readonly unknown[] as readonly Subject[]

/**
 * A cluster of the members a, b and c with one strike, which begins at 2000 ms. The frail member is c. A `patience` of
 * 0 skips the liveness check at the end of the run.
 */
function struck(subject: Subject, steps: readonly Step[]): Plan {
  const quiet = drawPlan(subject, 1, { nodes: 3, duration: 6000, without: 'all' })
  return { ...quiet, operations: [], patience: 0, strikes: [{ at: 2000, for: 4000, frail: 'c', steps }] }
}

/** Returns the outcome, and the log lines of the members and the strikes. */
function run(subject: Subject, plan: Plan): { outcome: ReturnType<typeof simulate>; lines: string[] } {
  const lines: string[] = []
  const outcome = simulate(subject, plan, { log: (_at, id, _level, message) => lines.push(`${id}: ${message}`) })
  return { outcome, lines }
}

const raft = raftSubject as unknown as Subject

test.each(engines)(
  '$name: a voter loses the vote that it has just synced, notices that, and is repaired',
  (subject) => {
    const plan = struck(subject, [
      // The transfer causes an election. Once c has synced its vote, it crashes, and its journal loses that one sync.
      { type: 'transfer', target: 'follower' },
      { on: 'vote', of: 'frail', type: 'truncation', syncs: 1, for: 10 },
      // Clients keep the cluster busy during the repair, and read from every member after it.
      { on: 'repairBegan', type: 'requests', target: 'leader', count: 3, every: 100 },
      { on: 'repaired', type: 'reads', for: 100 },
    ])

    const { outcome } = run(subject, plan)

    expect(outcome.violation).toBeUndefined()
    // `fired` counts the faults that took effect, and the moments for which the strike has waited successfully.
    expect(Object.fromEntries(outcome.fired)).toMatchObject({ truncation: 1, 'strike: repaired': 1 })
  },
)

test('a fault hits the member at which its moment happened', () => {
  const plan = struck(raft, [
    { type: 'transfer', target: 'follower' },
    { on: 'elected', type: 'crash', target: 'actor', for: 10 },
  ])

  const { lines } = run(raft, plan)

  const [transfer, crash] = lines.filter((line) => line.startsWith('strike: '))
  expect(transfer).toMatch(/^strike: leadership is transferred to [ab]$/)
  const newLeader = transfer?.at(-1)
  expect(crash).toBe(`strike: crash of ${newLeader}, for 10 ms`)
})

/** Returns how many of a strike's requests succeed within its first 500 ms, from 2000 to 2500 ms. */
function answered(steps: readonly Step[]): number {
  let count = 0
  const ended = (_: unknown, how: string): void => {
    if (how === 'ok') count++
  }

  beginRun(raft, struck(raft, steps), {}, { ended }).advance(2500)
  return count
}

const requests: Step = { type: 'requests', target: 'leader', count: 3, every: 1 }

test('held messages arrive when they are released', () => {
  // All messages to the leader are held back, for longer than the run lasts. No copy of them arrives on time.
  const hold: Step = { type: 'hold', group: ['leader'], direction: 'in', window: 9000, copies: false, for: 9000 }

  expect(answered([hold, requests])).toBe(0)
  expect(answered([hold, requests, { after: 300, type: 'release' }])).toBe(3)
})

test('a blocked state machine applies commands only once it continues', () => {
  const stall = { type: 'stalledApply', target: 'leader' } as const

  expect(answered([{ ...stall, for: 9000 }, requests])).toBeLessThan(3)
  expect(answered([{ ...stall, for: 300 }, requests])).toBe(3)
})

test('the members get reads after an acknowledgement', () => {
  const writes = [{ at: 2100, client: 'client1', node: 'a', operation: { type: 'put', key: 'k', value: '1' } }]
  const plan = { ...struck(raft, [{ type: 'reads', for: 1000 }]), operations: writes }

  const { outcome } = run(raft, plan)

  // `checks` says which checks had something to verify. This one has only if reads were served.
  expect(outcome.checks?.get(checkNames.readQuorum)).toBe(true)
})

test('a reverted member that has worked with other peers halts when it meets its only witness', () => {
  const plan = struck(raft, [
    // c talks only to `follower` while its disk is copied, and for a while after. So `follower` is the only "witness"
    // of what c has written since the copy. The revert then restarts c on the copy.
    { type: 'partition', group: ['frail'], direction: 'both', except: 'follower', resets: false, for: 800 },
    { type: 'copy', for: 1 },
    { after: 800, type: 'revert', for: 1 },
    // After the revert, c works with the other peer, and cannot reach the witness for a second.
    { type: 'partition', group: ['frail'], direction: 'both', only: 'follower', resets: false, for: 1000 },
    { type: 'requests', target: 'leader', count: 10, every: 20 },
  ])

  const { outcome, lines } = run(raft, plan)

  expect(outcome.violation).toBeUndefined()
  expect(outcome.checks?.get(checkNames.reverts)).toBe(true)
  expect(lines).toContainEqual(expect.stringMatching(/^c: halted: the data directory is an older copy/))
})

test('shrinking removes the steps that a failure does not need, and the replay file repeats the rest', () => {
  // A planted invariant that any restart violates. Of the three steps below, only the crash causes one.
  const planted = {
    name: 'no restart',
    watch: () => (node: unknown) => ((node as { incarnation: number }).incarnation > 1 ? 'restarted' : undefined),
  }
  const subject: Subject = {
    ...raft,
    play: (plan, stage) => Object.assign(raft.play(plan, stage), { invariants: [planted] }),
  }
  const crash: Step = { type: 'crash', target: 'leader', for: 10 }
  const plan = struck(subject, [{ type: 'stall', target: 'follower', for: 10 }, crash, { type: 'heal' }])

  const shrunk = shrink(subject, { ...plan, duration: 2500 }, planted.name)
  const replayed = readArtefact(writeArtefact({ plan: shrunk?.plan ?? plan, violation: undefined, trace: '' })).plan

  expect(replayed.strikes?.map(({ steps }) => steps)).toEqual([[crash]])
  expect(simulate(subject, replayed).trace.hash).toBe(shrunk?.outcome.trace.hash)
  expect(storyOf(subject, replayed)).toContainEqual(expect.stringMatching(/ strike: crash of the leader, for 10 ms$/))
})

test('a type of fault that is left out does not occur in strikes either', () => {
  const plans = Array.from({ length: 20 }, (_, seed) => drawPlan(raft, seed, { without: ['crash', 'truncation'] }))

  const types = plans.flatMap(({ strikes = [] }) => strikes.flatMap(({ steps }) => steps.map(({ type }) => type)))

  expect(types).toContain('partition')
  // `powerCut` and `copy` include a crash, so they go too. Without a copy, there is nothing to revert to.
  expect(types.filter((type) => ['crash', 'powerCut', 'truncation', 'copy', 'revert'].includes(type))).toEqual([])
})

test.each([...engines, pbftSubject as unknown as Subject])(
  '$name: a random run with strikes violates nothing',
  (subject) => {
    const plans = Array.from({ length: 10 }, (_, seed) =>
      drawPlan(subject, seed, { nodes: 4, duration: 5000, load: 2 }),
    )
    const plan = plans.find(({ strikes = [] }) => strikes.length > 1)

    const { outcome, lines } = run(subject, { ...present(plan, 'most plans have strikes'), patience: 0 })

    expect(outcome.violation).toBeUndefined()
    expect(lines).toContainEqual(expect.stringMatching(/^strike: /))
  },
)
