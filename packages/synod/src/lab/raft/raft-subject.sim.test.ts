import { describe, expect, test } from 'vitest'
import { present, type Invariant } from '../../core/index.ts'
import type { RaftNode } from '../../protocols/raft/index.ts'
import {
  artefactVersion,
  ArtefactUnreadable,
  drawPlan,
  readArtefact,
  shrink,
  simulate,
  sizeOf,
  storyOf,
  writeArtefact,
  type FaultName,
  type Plan,
  type Subject,
} from '../../simulator/index.ts'
import type { EngineAdminOperation } from '../log-engine/store/admin-operations.ts'
import { adminOperationTypes } from '../log-engine/store/draw-admin-operations.ts'
import { raftSubject } from './index.ts'
import { membershipSituations, raftSituations, removedStopped } from './situations.ts'

// Goal: the simulator works with Raft, and Raft passes it. The groups below cover random runs, plans, admin operations,
// the liveness check, and shrinking and replay.
//
// A _subject_ is a system under test, and a _plan_ lists everything that happens to it in one run. `drawPlan` draws a
// plan from a seed, and with `without: 'all'` the plan has no faults. A plan has:
//
// - `operations`: the requests of clients.
// - `faults`, which happen at fixed times, and `strikes`, which are faults that are aimed at particular moments.
// - `errands`: admin operations, such as adding a voter. Each is sent to the first of its `nodes` that is up. Its
//   `newcomers` are new machines, which start `after` so many milliseconds.
//
// `simulate` runs a plan. In its outcome, `fired` counts the faults and admin operations that took effect, and `silent`
// lists those that never did. `reached` lists the coverage goals (or "situations") that occurred. `progress` is set if
// the liveness check at the end of the run has succeeded.

type RaftSubject = typeof raftSubject

/**
 * Raft with additional invariants, or with a different core: the nodes that must make progress after the faults. Both
 * belong to the object that a subject's `play` creates for each run.
 */
function altered(invariants: readonly Invariant<RaftNode>[], core?: (ids: readonly string[]) => string[]): RaftSubject {
  return {
    ...raftSubject,
    play: (plan, stage) => {
      const play = raftSubject.play(plan, stage)
      return Object.create(play, {
        invariants: { value: [...play.invariants, ...invariants] },
        ...(core === undefined ? {} : { core: { value: core } }),
      }) as ReturnType<Subject['play']> as ReturnType<RaftSubject['play']>
    },
  }
}

/** Returns the seeds from 1 to `count`. */
const seeds = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1)

/** Coverage goals that need a dedicated test. */
const rare: ReadonlySet<string> = new Set([
  'a joint phase was left by another leader than it was entered by',
  'a change of the membership was taken back',
])

/** Adds a learner, promotes it, and removes it while it is down. Short random runs rarely do all three. */
function withALearner(): ReturnType<typeof simulate> {
  const quiet = drawPlan(raftSubject, 5, { nodes: 3, duration: 12_000, without: 'all' })
  const schedule: [at: number, operation: EngineAdminOperation][] = [
    [3000, { type: 'addLearner', id: 'd' }],
    [6000, { type: 'promote', of: ['d'] }],
    [9000, { type: 'removeDown', of: ['a', 'b', 'c', 'd'] }],
  ]
  const errands = schedule.map(([at, operation]) => ({
    at,
    nodes: ['a'],
    type: operation.type,
    newcomers: operation.type === 'addLearner' ? [{ id: 'd', after: 0 }] : [],
    operation,
  }))
  const crash = { type: 'crash', at: 8000, for: 3000, node: 'd' } as const
  return simulate(raftSubject, { ...quiet, operations: [], errands, faults: [crash] })
}

describe('random runs of Raft with the store', () => {
  // These runs are short: use `synod simulate` for a campaign. Seeds 87 and 183 reach rare goals and complete
  // rare admin operations.
  const outcomes = [...seeds(60), 87, 183].map((seed) => {
    const outcome = simulate(raftSubject, drawPlan(raftSubject, seed, { duration: 20_000, without: ['strikes'] }))
    return { seed, outcome }
  })

  test('violate no invariant', () => {
    const violations = outcomes.map(({ seed, outcome }) => ({ seed, violation: outcome.violation }))

    expect(violations.filter(({ violation }) => violation !== undefined)).toEqual([])
  })

  test('every fault takes effect in some run', () => {
    const fired = new Set(outcomes.flatMap(({ outcome }) => [...outcome.fired.keys()]))
    // A record, so that the compiler demands every name.
    const names: Record<FaultName, true> = {
      flapping: true,
      truncation: true,
      revert: true,
      partition: true,
      loss: true,
      duplication: true,
      corruption: true,
      reordering: true,
      latency: true,
      drift: true,
      jump: true,
      skew: true,
      slow: true,
      stall: true,
      crash: true,
      powerCut: true,
      blackout: true,
      tornWrite: true,
      lostWrite: true,
      wipe: true,
      bitFlip: true,
      misdirectedWrite: true,
      unreadable: true,
      failingSync: true,
      fullDisk: true,
      noDescriptors: true,
      stalledDisk: true,
      slowDisk: true,
    }

    expect(Object.keys(names).filter((name) => !fired.has(name as FaultName))).toEqual([])
  })

  test('every coverage goal is reached in some run', () => {
    const reached = new Set(outcomes.flatMap(({ outcome }) => outcome.reached))

    expect(raftSituations.map(({ name }) => name).filter((name) => !reached.has(name))).toEqual([])
  })

  test('all but the rare membership coverage goals are reached', () => {
    const reached = new Set(outcomes.flatMap(({ outcome }) => outcome.reached))
    const unreached = membershipSituations.map(({ name }) => name).filter((name) => !reached.has(name))

    expect(unreached.filter((name) => !rare.has(name))).toEqual([])
  })

  test('every kind of admin operation succeeds in some run', () => {
    const runs = outcomes.map(({ outcome }) => outcome).concat(withALearner())

    expect(adminOperationTypes.filter((type) => !runs.some(({ fired }) => fired.has(type)))).toEqual([])
  })

  test('most runs end with a successful liveness check', () => {
    const lively = outcomes.filter(({ outcome }) => outcome.progress !== undefined)

    expect(lively.length).toBeGreaterThan(0.7 * outcomes.length)
  })
})

/** The nodes that an operation may remove or demote. */
function removalCandidates(adminOperation: EngineAdminOperation): readonly string[] {
  switch (adminOperation.type) {
    case 'demote':
    case 'remove':
    case 'removeLeader':
    case 'removeDown':
    case 'replace':
      return adminOperation.of
    case 'addVoter':
    case 'addLearner':
    case 'promote':
    case 'update':
    case 'transfer':
      return []
  }
}

describe('a plan', () => {
  const seed = 7

  test('is the same for the same seed', () => {
    expect(drawPlan(raftSubject, seed)).toEqual(drawPlan(raftSubject, seed))
  })

  test('keeps its other faults when one kind is disabled', () => {
    const whole = drawPlan(raftSubject, seed, { without: ['strikes'] })
    const kinds = new Set(whole.faults.map(({ type }) => type))
    expect(kinds.size).toBeGreaterThan(2)

    for (const kind of kinds) {
      const without = drawPlan(raftSubject, seed, { without: [kind, 'strikes'] })
      expect(without.faults).toEqual(whole.faults.filter(({ type }) => type !== kind))
      expect(without.operations).toEqual(whole.operations)
    }
  })

  test('loses only the events of added members when admin operations are disabled', () => {
    let plansWithAdminOperations = 0

    for (const planSeed of seeds(20)) {
      const whole = drawPlan(raftSubject, planSeed, { without: ['strikes'] })
      const without = drawPlan(raftSubject, planSeed, { without: ['errands', 'strikes'] })
      expect(without.errands).toEqual([])
      if (whole.errands.length > 0) plansWithAdminOperations++

      // Apart from faults, client operations and bottlenecks (slow links, disks and state machines), the two plans are
      // the same.
      const { faults, operations, bottlenecks } = whole
      expect({ ...without, faults, operations, bottlenecks }).toEqual({ ...whole, errands: [] })

      // The smaller plan has no bottleneck or fault that the whole plan lacks.
      expect(bottlenecks?.slice(0, without.bottlenecks?.length)).toEqual(without.bottlenecks)
      const wholeFaults = new Set(faults.map((fault) => JSON.stringify(fault)))
      expect(without.faults.filter((fault) => !wholeFaults.has(JSON.stringify(fault)))).toEqual([])

      // It lacks only the operations of the client `guest`, which talks to added members.
      expect(operations.filter(({ client }) => client !== 'guest')).toEqual(without.operations)
    }

    expect(plansWithAdminOperations).toBeGreaterThan(5)
  })

  test('has more permanent members with intact disks than members that may lose data', () => {
    let lossyPlans = 0

    for (const planSeed of seeds(200)) {
      const { nodes, faults, strikes = [], errands } = drawPlan(raftSubject, planSeed)
      // The members that may lose data, through a fault or as the `frail` member of a strike.
      const lossy = new Set(
        faults.flatMap((fault) =>
          fault.type === 'wipe' ||
          fault.type === 'bitFlip' ||
          fault.type === 'misdirectedWrite' ||
          fault.type === 'unreadable'
            ? [fault.node]
            : [],
        ),
      )
      for (const { frail } of strikes) if (frail !== undefined) lossy.add(frail)

      if (lossy.size === 0 || errands.length === 0) continue
      lossyPlans++

      const removable = new Set(
        errands.flatMap(({ operation }) => removalCandidates(operation as EngineAdminOperation)),
      )
      const permanentAndIntact = nodes.filter((id) => !lossy.has(id) && !removable.has(id))

      expect(permanentAndIntact.length, `seed ${planSeed}`).toBeGreaterThan(lossy.size)
      expect([...lossy].every((id) => nodes.includes(id))).toBe(true)
    }

    expect(lossyPlans).toBeGreaterThan(20)
  })

  test('reports the admin operations that never succeeded', () => {
    const quiet = drawPlan(raftSubject, seed, { nodes: 3, duration: 5000, without: 'all' })
    const add = { type: 'addVoter', operation: { type: 'addVoter', id: 'd' }, newcomers: [{ id: 'd', after: 0 }] }
    const transfer = { type: 'transfer', operation: { type: 'transfer', of: [] }, newcomers: [] }
    // The node x does not exist, so the transfer is never sent.
    const errands = [
      { ...add, at: 3000, nodes: ['x', 'b'] },
      { ...transfer, at: 3000, nodes: ['x'] },
    ]

    const { silent, fired, errands: tally } = simulate(raftSubject, { ...quiet, operations: [], errands })

    expect(silent).toEqual(['transfer'])
    expect(fired.get('addVoter')).toBe(1)
    expect(tally).toEqual({ ok: 1, rejected: 0, unknown: 0, unsent: 1 })
  })

  test('reports the faults that never took effect', () => {
    const quiet = drawPlan(raftSubject, seed, { nodes: 3, duration: 5000, without: 'all' })
    // Syncs would fail only in the last millisecond of an idle run, when the node writes nothing.
    const fault = { type: 'failingSync', at: 4999, for: 1, node: 'a' } as const

    expect(simulate(raftSubject, { ...quiet, operations: [], faults: [fault] }).silent).toEqual(['failingSync'])
  })
})

describe('a fault', () => {
  test('that is scheduled after the fault phase never takes effect, even during the liveness check', () => {
    const quiet = drawPlan(raftSubject, 7, { nodes: 3, duration: 2000, without: 'all' })
    const late = { type: 'crash', at: 2000, for: 500, node: 'a' } as const

    const outcome = simulate(raftSubject, { ...quiet, operations: [], faults: [late] })

    expect(outcome.silent).toEqual(['crash'])
    expect(outcome.progress).toBeDefined()
  })

  test('affects only nodes that have been added and started', () => {
    const quiet = drawPlan(raftSubject, 7, { nodes: 3, duration: 6000, without: 'all' })
    const crash = { type: 'crash', for: 500, node: 'd' } as const
    const adminOperation = { at: 3000, nodes: ['a'], type: 'addVoter', operation: { type: 'addVoter', id: 'd' } }
    const plan = { ...quiet, operations: [], errands: [{ ...adminOperation, newcomers: [{ id: 'd', after: 1000 }] }] }
    const runWithCrashAt = (at: number): ReturnType<typeof simulate> =>
      simulate(raftSubject, { ...plan, faults: [{ ...crash, at }] })

    const beforeAddition = runWithCrashAt(2000)
    const beforeStart = runWithCrashAt(3500)
    const afterStart = runWithCrashAt(4500)

    expect(beforeAddition.silent).toEqual(['crash'])
    expect(beforeStart.silent).toEqual(['crash'])
    expect(afterStart.silent).toEqual([])
    expect(afterStart.progress).toBeDefined()
  })
})

describe('admin operations', () => {
  const quiet = drawPlan(raftSubject, 5, { nodes: 3, duration: 20_000, without: 'all' })
  const adminOperation = (
    at: number,
    operation: EngineAdminOperation,
    ...newcomers: string[]
  ): Plan['errands'][number] => ({
    at,
    nodes: ['a', 'b', 'c'],
    type: operation.type,
    newcomers: newcomers.map((id) => ({ id, after: 50 })),
    operation,
  })
  /** A plan that adds d and e, and then replaces a and b by f. */
  const moved = {
    ...quiet,
    errands: [
      adminOperation(3000, { type: 'addVoter', id: 'd' }, 'd'),
      adminOperation(4000, { type: 'addVoter', id: 'e' }, 'e'),
      adminOperation(
        8000,
        { type: 'replace', of: ['a', 'b'], count: 2, demoted: false, promoted: [], added: ['f'] },
        'f',
      ),
    ],
  }

  test('can move a cluster to new nodes, which must then make progress', () => {
    const { violation, errands, progress, reached } = simulate(raftSubject, moved)

    expect(violation).toBeUndefined()
    expect(errands).toEqual({ ok: 3, rejected: 0, unknown: 0, unsent: 0 })
    expect(progress?.core).not.toContain('a')
    expect(progress?.core).not.toContain('b')
    expect(reached).toEqual(expect.arrayContaining(['a joint phase was entered', 'a learner was made a voter']))
    expect(reached).toContain(removedStopped)
  })

  test('reach the rare goals: a leader change in a joint phase, and a change that is rolled back', () => {
    const reached = new Set<string>()
    // At 4000 ms, a and b are removed, which takes a joint phase. Leadership is transferred `delay` ms later. Messages
    // take 20 ms, so with some delays the joint phase is still in progress. A `patience` of 0 skips the liveness check.
    const withTransferAfter = (delay: number): Plan => ({
      ...quiet,
      duration: 6000,
      patience: 0,
      nodes: ['a', 'b', 'c', 'd', 'e'],
      operations: [],
      latency: { kind: 'uniform', min: 20, max: 20 } as const,
      errands: [
        adminOperation(4000, { type: 'replace', of: ['a', 'b'], count: 2, demoted: false, promoted: [], added: [] }),
        adminOperation(4000 + delay, { type: 'transfer', of: ['c', 'd', 'e'] }),
      ],
    })
    for (let delay = 5; delay < 150; delay += 20)
      for (const name of simulate(raftSubject, withTransferAfter(delay)).reached) reached.add(name)

    // A change is rolled back if the leader is isolated just before it accepts the change. Any node may be the leader,
    // so try each.
    for (const node of quiet.nodes) {
      const links = quiet.nodes.flatMap((other) => (other === node ? [] : [`${node}>${other}`, `${other}>${node}`]))
      const partition = { type: 'partition', shape: 'isolated', at: 3990, for: 5000, links } as const
      const errands = [{ ...adminOperation(4000, { type: 'addVoter', id: 'd' }, 'd'), nodes: [node] }]
      const plan = { ...quiet, faults: [partition], errands, duration: 12_000 }
      for (const name of simulate(raftSubject, plan).reached) reached.add(name)
    }

    expect([...rare].filter((name) => !reached.has(name))).toEqual([])
  })

  test('cause a violation if a running node never responds', () => {
    const deaf: RaftSubject = {
      ...raftSubject,
      play: (plan, stage) => Object.assign(raftSubject.play(plan, stage), { administer: () => undefined }),
    }

    expect(simulate(deaf, moved).violation).toMatchObject({
      invariant: 'progress',
      message: 'a running node did not respond to an admin operation within 40000 ms',
    })
  })

  test('cause a violation if the response is wrong', () => {
    // Each member adds x instead of the voter that it is asked to add, and reports success.
    const lying: RaftSubject = {
      ...raftSubject,
      play(plan, stage) {
        const play = raftSubject.play(plan, stage)
        const member = play.member.bind(play)
        return Object.assign(play, {
          member(...args: Parameters<typeof member>) {
            const running = member(...args)
            const change = running.change.bind(running)
            running.change = (changes, answer) =>
              change(
                changes.map((each) => (each.type === 'addVoter' ? { ...each, id: 'x' } : each)),
                answer,
              )
            return running
          },
        })
      },
    }

    const plan = { ...moved, errands: moved.errands.slice(0, 1) }

    expect(simulate(lying, plan).violation).toMatchObject({
      invariant: 'changes are answered truly',
      message: 'd was added, but the members are a, b, c, x',
    })
  })

  test('appear in the timeline', () => {
    const story = storyOf(raftSubject, moved)

    expect(story).toContain(
      '   3000.0 ms  administrator asks the first of a, b, c that is up: add d as a voter; d is a new machine, started 50 ms later',
    )
    expect(
      story.some((line) =>
        line.endsWith('remove 2 voters, the first of a, b; add f as voters; f is a new machine, started 50 ms later'),
      ),
    ).toBe(true)
  })

  test('are removed one by one during shrinking, and are stored in the replay file', () => {
    const planted: Invariant<RaftNode> = {
      name: 'e is no voter',
      watch:
        () =>
        ({ state }) =>
          state.memberships.at(-1)?.membership.voters.includes('e') === true ? 'e votes' : undefined,
    }

    const subject = altered([planted])

    // With some seeds, removing an unrelated operation changes the random draws and hides the failure.
    const shrunk = shrink(subject, { ...moved, seed: 2 }, planted.name)

    const { plan, outcome } = present(shrunk, 'the planted invariant is violated')
    expect(plan.errands.map(({ operation }) => operation)).toEqual([{ type: 'addVoter', id: 'e' }])
    expect(sizeOf(plan)).toBe(1)

    const text = writeArtefact({ plan, violation: outcome.violation, trace: outcome.trace.hash })
    const again = simulate(subject, readArtefact(text).plan)
    expect(again.violation).toEqual(outcome.violation)
    expect(again.trace.hash).toBe(outcome.trace.hash)
  })
})

describe('liveness', () => {
  test('a quorum that makes no progress is a violation that reports the state of each node', () => {
    const quiet = drawPlan(raftSubject, 11, { nodes: 5, duration: 3000, without: 'all' })
    const plan = { ...quiet, operations: [], patience: 5000 }
    // Two of five nodes are not a quorum, and the others stay faulty, so some of these plans must fail.
    const tooSmallCore = altered([], () => ['a', 'b'])

    const broken = seeds(20)
      .map((seed) => simulate(tooSmallCore, { ...plan, seed }).violation)
      .filter((violation) => violation !== undefined)

    expect(broken.length).toBeGreaterThan(3)
    for (const { invariant, message } of broken) {
      expect(invariant).toBe('progress')
      expect(message).toMatch(/nodes a, b made no progress within 5000 ms.*other nodes: c .*; d .*; e .*a follows/)
    }
  })
})

describe('a failing run', () => {
  /** Violated by any election after ten entries are decided, so a failing run needs both writes and a leader change. */
  const planted: Invariant<RaftNode> = {
    name: 'no election after ten decisions',
    watch: () => {
      let decided = 0
      const terms = new Map<number, number>()
      return ({ id, state }) => {
        decided = Math.max(decided, state.commitIndex)
        if (state.role !== 'leader' || terms.has(state.currentTerm)) return undefined
        terms.set(state.currentTerm, decided)
        return decided < 10 ? undefined : `${id} is elected in term ${state.currentTerm} after ${decided} decisions`
      }
    },
  }
  const subject = altered([planted])

  function findFailingPlan(): Plan {
    for (const seed of seeds(50)) {
      const plan = drawPlan(subject, seed, { nodes: 5, duration: 20_000, without: ['strikes'] })
      if (simulate(subject, plan).violation?.invariant === planted.name) return plan
    }
    throw new Error('no seed violates the planted invariant')
  }
  const failing = findFailingPlan()

  // To save time, shrinking stops once the plan has this few events.
  const few = 25
  let size = Infinity
  const shrunk = shrink(subject, failing, planted.name, {
    progress: (plan) => {
      size = sizeOf(plan)
    },
    enough: () => size <= few,
  })

  test('shrinks to a few events, and the same invariant fails', () => {
    expect(sizeOf(failing)).toBeGreaterThan(100)
    expect(shrunk?.outcome.violation.invariant).toBe(planted.name)
    expect(sizeOf(shrunk?.plan ?? failing)).toBeLessThanOrEqual(few)
  })

  test('has the same trace and coverage when the invariants are checked after every event', () => {
    // The simulator skips the invariants after an event for which `changed` returns false. This version always returns
    // true. It still calls the original, which also observes the node.
    const attentive: RaftSubject = {
      ...subject,
      play(plan, stage) {
        const play = subject.play(plan, stage)
        const changed = (id: string): boolean => play.changed?.(id) !== undefined
        return Object.create(play, { changed: { value: changed } })
      },
    }

    const plans = [failing, ...seeds(8).map((seed) => drawPlan(subject, seed, { duration: 20_000 }))]

    for (const plan of plans) {
      const usual = simulate(subject, plan)
      const thorough = simulate(attentive, plan)
      expect(thorough.violation).toEqual(usual.violation)
      expect(thorough.reached).toEqual(usual.reached)
      expect(thorough.trace.hash).toBe(usual.trace.hash)
    }
  })

  test('is reproduced exactly by a replay file of at most 64 kB', () => {
    const { plan, outcome } = present(shrunk, 'the failing plan was shrunk')

    const text = writeArtefact({ plan, violation: outcome.violation, trace: outcome.trace.hash })
    expect(text.length).toBeLessThan(64 * 1024)

    const read = readArtefact(text)
    const again = simulate(subject, read.plan)
    expect(again.violation).toEqual(outcome.violation)
    expect(again.trace.hash).toBe(read.trace)
  })

  test('keeps showing that it does not hang while its history is checked', () => {
    const plan = drawPlan(raftSubject, 7, { nodes: 3, duration: 2000, load: 50, without: 'all' })

    // A run calls `beat` now and then, as a sign of life. `unjudged` skips the check of the history.
    const countBeats = ({ unjudged }: { unjudged: boolean }): number => {
      let count = 0
      simulate(raftSubject, plan, { unjudged, beat: () => void count++ })
      return count
    }

    expect(countBeats({ unjudged: false })).toBeGreaterThan(countBeats({ unjudged: true }))
  })

  test('a replay file with an unsupported version is rejected with the reason', () => {
    const newer = JSON.stringify({ synod: 'artefact', version: artefactVersion + 1, plan: failing })

    expect(() => readArtefact(newer)).toThrow(
      new RegExp(`version ${artefactVersion + 1}, but this release uses version ${artefactVersion}`),
    )
  })

  test('a text that is not a complete replay file is rejected', () => {
    for (const text of ['', '{', '[]', '{"synod":"history"}', `{"synod":"artefact","version":${artefactVersion}}`])
      expect(() => readArtefact(text)).toThrow(ArtefactUnreadable)
  })

  test('a replay file with a field of the wrong type is rejected with the name of the field', () => {
    const broken = JSON.stringify({
      synod: 'artefact',
      version: artefactVersion,
      trace: '',
      plan: { ...failing, nodes: 3 },
    })

    expect(() => readArtefact(broken)).toThrow('plan.nodes should be of type array, not number')
  })
})
