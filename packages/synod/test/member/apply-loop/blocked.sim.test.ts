import { expect, test, vi } from 'vitest'
import { present, type ApplyControl, type Index } from '../../../src/core/index.ts'
import { ignoreOutcome, TallyCluster } from '../../fixtures/member/tally-cluster.ts'
import { TallyMachine, type TallyContext } from '../../../src/testing/tally-machine.ts'

// A member's _apply loop_ hands decided log entries to the state machine, which may block it in the middle of an entry.
// Later entries and reads then wait in the loop's _backlog_, until the state machine wakes the loop. These tests block
// a follower's loop, and check what happens when it is woken, halted or stopped.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `puts(from, to)` appends a range of them at the leader.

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
 * Returns a follower that is blocked in the first of three entries. Each step that blocks gets a wake-up function of
 * its own, and `wake` calls one of those. The steps are counted from 0.
 */
function withBlockedFollower() {
  const cluster = new TallyCluster({ machine: () => new BlockingMachine() })
  cluster.startAll()

  const [id = ''] = cluster.followers()
  const member = cluster.runningMember(id)
  const machine = member.machine as BlockingMachine

  machine.isBusy = true
  cluster.puts(1, 3)
  cluster.run(500)

  const wake = ({ step }: { step: number }): void => {
    present(machine.wakes[step], 'the machine has blocked')()
    cluster.run(10)
  }
  return { cluster, member, machine, wake }
}

test('a blocked state machine is not polled, and its backlog and reads continue when it wakes the loop', () => {
  const { cluster, member, machine, wake } = withBlockedFollower()
  const seen: number[][] = []
  member.read({ ...ignoreOutcome, readable: (all) => seen.push([...all]) })
  cluster.run(500)

  expect(machine.steps).toBe(1)
  expect(member.state.stage).toMatchObject({ type: 'blocked', on: 'storage' })
  expect(seen).toEqual([])

  machine.isBusy = false
  wake({ step: 0 })

  // The step that blocked, and then one for each entry.
  expect(machine.steps).toBe(4)
  expect(member.state.stage).toEqual({ type: 'idle' })
  expect(seen).toEqual([[1, 2, 3]])
})

test('each command is reported once, without the time it was blocked, and with timings only at its origin', () => {
  const { cluster, member, machine, wake } = withBlockedFollower()
  // The member reports each command to the hook `applied`, with the time that applying it took. There are further
  // timings if the member itself is the command's origin, which means that it has proposed the command.
  const reports: { duration: number; originTimings: unknown }[] = []
  const applied = (duration: number, originTimings: unknown): void => void reports.push({ duration, originTimings })
  Object.assign(member.core.hooks, { applied })

  // The machine blocks once more, and then applies the leader's three commands. The steps take no simulated time.
  wake({ step: 0 })
  machine.isBusy = false
  wake({ step: 1 })
  const remoteCommand = { duration: 0, originTimings: undefined }
  expect(reports).toEqual([remoteCommand, remoteCommand, remoteCommand])

  // The fourth command is the follower's own.
  cluster.put(member.options.self, 4)
  cluster.run(500)
  expect(reports.slice(3)).toMatchObject([{ duration: 0, originTimings: { operations: 1 } }])
})

test('a wake-up that is repeated, or comes after a halt, does nothing', () => {
  const { member, machine, wake } = withBlockedFollower()

  // The first call causes a second step, which blocks again.
  wake({ step: 0 })
  wake({ step: 0 })
  expect(machine.steps).toBe(2)

  member.halt({ code: 'disk', message: 'the disk has failed' })
  wake({ step: 1 })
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
  wake({ step: 0 })
  cluster.run(500)
  expect(done).toHaveBeenCalledTimes(2)
})
