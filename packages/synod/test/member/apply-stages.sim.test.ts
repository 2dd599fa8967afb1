import { expect, test, vi } from 'vitest'
import { DiskError, Malformed, present, type ApplyControl, type Index } from '../../src/core/index.ts'
import { defaultMemberOptions } from '../../src/member/index.ts'
import { MemberState } from '../../src/member/states.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'
import { TallyMachine, tallyOperation, type TallyContext } from '../../src/testing/tally-machine.ts'

// A member's _apply loop_ hands decided log entries to the state machine. Its `stage` says what it is doing: for
// example, it is `idle`, `blocked` in the middle of an entry, or `installing` a snapshot. Unless the loop is idle,
// further outputs of the consensus engine wait in its _backlog_.
//
// Goal: each stage is entered and left correctly. Method: simulated clusters in which one follower's state machine
// blocks, or cannot load a snapshot.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `present(id)`
// returns a running member. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.
// `agree()` runs until all members have the same list.

/**
 * The loop takes an entry's first step with `applyInSteps`, and further ones with `proceed` for as long as they return
 * true. While `isBusy` is set, each step blocks the loop, and adds the function that wakes the loop to `wakes`.
 * Otherwise one step applies the whole entry.
 */
class BlockingMachine extends TallyMachine {
  isBusy = false
  steps = 0
  readonly wakes: (() => void)[] = []
  private finish = (): void => undefined

  applyInSteps(
    index: Index,
    operations: Uint8Array,
    contexts?: readonly TallyContext[],
    control?: ApplyControl,
  ): boolean {
    this.finish = () => this.apply(index, operations, contexts)
    return this.proceed(control)
  }

  proceed(control?: ApplyControl): boolean {
    this.steps++
    if (this.isBusy) this.wakes.push(present(control, 'the member passes its control').block('storage'))
    else this.finish()
    return this.isBusy
  }
}

/**
 * Returns a follower that is blocked in the first of three entries. `wake(0)` calls the wake-up function that the first
 * blocked step got, `wake(1)` that of the second, and so on.
 */
function withBlockedFollower() {
  const cluster = new TallyCluster({ machine: () => new BlockingMachine() })
  cluster.startAll()

  const [id = ''] = cluster.followers()
  const member = cluster.present(id)
  const machine = member.machine as BlockingMachine

  machine.isBusy = true
  cluster.puts(1, 3)
  cluster.run(500)

  const wake = (which: number): void => {
    present(machine.wakes[which], 'the machine has blocked')()
    cluster.run(10)
  }
  return { cluster, member, machine, wake }
}

test('a blocked state machine is not polled, and its backlog and reads continue when it wakes the loop', () => {
  const { cluster, member, machine, wake } = withBlockedFollower()
  const seen: number[][] = []
  member.read({ applied: () => {}, failed: () => {}, readable: (all) => seen.push([...all]) })
  cluster.run(500)

  expect(machine.steps).toBe(1)
  expect(member.state.stage).toMatchObject({ type: 'blocked', on: 'storage' })
  expect(seen).toEqual([])

  machine.isBusy = false
  wake(0)

  // The step that blocked, and then one for each entry.
  expect(machine.steps).toBe(4)
  expect(member.state.stage).toEqual({ type: 'idle' })
  expect(seen).toEqual([[1, 2, 3]])
})

test('each command is reported once, without the time it was blocked, and with timings only at its origin', () => {
  const { cluster, member, machine, wake } = withBlockedFollower()
  // The member reports each command to this hook, with the time that applying it took. `own` has further timings if the
  // member itself is the command's origin, which means that it has proposed the command.
  const applied = vi.fn<(duration: number, own: unknown) => void>()
  Object.assign(member.core.hooks, { applied })

  // The machine blocks once more, and then applies the leader's three commands. The steps take no simulated time.
  wake(0)
  machine.isBusy = false
  wake(1)
  expect(applied.mock.calls).toEqual(Array.from({ length: 3 }, () => [0, undefined]))

  // The fourth command is the follower's own.
  cluster.put(member.options.self, 4)
  cluster.run(500)
  expect(applied.mock.calls.slice(3)).toMatchObject([[0, { operations: 1 }]])
})

test('a wake-up that is repeated, or comes after a halt, does nothing', () => {
  const { member, machine, wake } = withBlockedFollower()

  // The first call causes a second step, which blocks again.
  wake(0)
  wake(0)
  expect(machine.steps).toBe(2)

  member.halt({ code: 'disk', message: 'the disk has failed' })
  wake(1)
  expect(machine.steps).toBe(2)
  // The entry stays half applied, so the state must not be saved as a snapshot.
  expect(member.state.allows.saving).toBe(false)
})

test('every caller of `stop` is notified, once the blocked entry is applied', () => {
  const { cluster, member, machine, wake } = withBlockedFollower()
  const done = vi.fn<() => void>()

  member.stop(done)
  member.stop(done)
  cluster.run(500)
  expect(done).not.toHaveBeenCalled()

  machine.isBusy = false
  wake(0)
  cluster.run(500)
  expect(done).toHaveBeenCalledTimes(2)
})

/** Returns a follower whose first attempt to load its leader's snapshot has failed with this error. */
function withFailedInstallation(error: Malformed | DiskError) {
  const snapshots = { ...defaultMemberOptions.snapshots, entries: 5, keepEntries: 0 }
  const cluster = new TallyCluster({ options: { snapshots } })
  cluster.startAll()
  const [id = ''] = cluster.followers()
  const member = cluster.present(id)

  // The leader compacts its log while the follower is cut off, so the follower will need a snapshot.
  cluster.isolate(id)
  cluster.puts(1, 20)

  const load = vi.spyOn(member.snapshots.store, 'load').mockImplementationOnce((_, done) => done(error))
  cluster.heal()
  cluster.run(10_000, () => load.mock.calls.length > 0)
  return { cluster, member }
}

test.each([
  { error: new Malformed('checksum mismatch in a chunk'), code: 'corrupt' },
  { error: new DiskError('unreadable', 'input/output error'), code: 'corrupt' },
  { error: new DiskError('io', 'the disk is gone'), code: 'disk' },
])('an adopted snapshot that fails with $error.message halts the member with $code', ({ error, code }) => {
  const { member } = withFailedInstallation(error)
  expect(member.state.lifecycle).toMatchObject({ type: 'halted', reason: { code, cause: error } })
})

test('loading a snapshot is retried when no file can be opened', () => {
  const { cluster, member } = withFailedInstallation(new DiskError('no-descriptor', 'too many open files'))
  expect(member.state.stage.type).toBe('installing')
  expect(cluster.agree()).toBe(true)
})

test('outputs that the state machine causes by calling the member are not left in the backlog', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  cluster.run(600)
  const member = cluster.present('a')

  // While it applies the command, the primary a hands over its leadership. So the engine produces an output in the
  // middle of the apply loop's work.
  member.submit(tallyOperation(1), { applied: () => member.transfer(), failed: () => {}, readable: () => {} })
  cluster.run(2000)

  expect(member.status.leading).toBe(false)
  expect(member.applyLoop['backlog']).toEqual([])
})

test('a member that learns of its removal while it joins never starts its engine', () => {
  // A new member is `joining` until the other initial members have accepted it. They never start here.
  const cluster = new TallyCluster()
  cluster.start('a')
  cluster.run(300)
  const member = cluster.present('a')

  // A peer refuses the member as removed. `join` would then normally start the engine, and make the member `running`.
  member.refused('b', { code: 'removed', message: 'it was removed' })
  member.join()
  expect(member.state.lifecycle.type).toBe('cancelled')

  cluster.run(100)
  expect(cluster.node('a').halted?.code).toBe('removed')
})

test('a transition that is not listed fails an assertion', () => {
  const state = new MemberState()

  expect(() => state.enter({ type: 'running' })).toThrow('a member never goes from opening to running')
  expect(() => state.enterStage({ type: 'yielding' })).toThrow('only while the engine runs')
  expect(() => state.enterStage({ type: 'blocked', on: 'memory', since: 0 })).toThrow('from idle to blocked')
})
