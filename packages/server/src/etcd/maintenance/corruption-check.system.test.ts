import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { encodeUtf8, present, simpleMembership } from 'synod/internal/core'
import type { Halt } from 'synod/internal/core'
import { putOf, rangeOf, ReplicatedStore, StateHash } from 'synod/internal/store'
import type { Operation, Store } from 'synod/internal/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { configFor, ImmediateReplica, silent } from '../../../test/fixtures/one-node.ts'
import { temporaryFolder } from '../../../test/fixtures/processes.ts'
import { RealCluster } from '../../../test/fixtures/real-cluster.ts'
import { hexadecimal } from '../../base/identity.ts'
import type { ServerConfig } from '../../config/server-config.ts'
import { LocalMember } from '../local-member.ts'
import { CorruptionCheck } from './corruption-check.ts'

// Goal: a member halts if, and only if, a majority of the voters has other data. Method: one member on fake timers, to
// which the test reports the hashes of the others. The last test corrupts a member of a real cluster.
//
// A _check_ goes through the log. One member proposes a `hashRequest`, whose field `check` is a random ID. Every member
// then hashes its store, and proposes a `hashReport` with that ID.

const key = encodeUtf8('key')
/**
 * The hash of a store after one put of `key`, which takes it from revision 1 to 2. Members of other releases compute
 * the hash too, so it must never change.
 */
const intact = { revision: 2, hash: 1568257304 }
const damaged = { revision: 2, hash: 7 }
/** The ID of a check that the member under test has not requested. */
const foreignCheck = 5n

/** Member 1 of three voters, on simulated time. It starts as the leader, with intact data. */
class CheckedMember {
  readonly replica = new ImmediateReplica(hexadecimal(1n), simpleMembership([1n, 2n, 3n].map(hexadecimal)))
  readonly member: LocalMember
  readonly checker: CorruptionCheck
  readonly proposed: Operation[] = []
  readonly errors: string[] = []
  halt: Halt | undefined
  isServing = false

  constructor(directory: string, config: Partial<ServerConfig> = {}) {
    vi.useFakeTimers()
    const { replica } = this
    const identity = { cluster: hexadecimal(9n), self: replica.self }
    const parts = { identity, replica, machine: replica.machine, applied: () => replica.index }
    this.member = new LocalMember(parts, config.engine ?? 'raft')
    this.checker = new CorruptionCheck(this.member, { ...configFor('m1'), directory, ...config })
    replica.machine.observe(this.checker, { checked: (operation) => void this.proposed.push(operation) })
    this.member.store.apply(putOf(key, key))

    onTestFinished(() => {
      this.checker.stop()
      vi.useRealTimers()
    })
  }

  async start(): Promise<this> {
    const log = { ...silent, error: (message: string) => void this.errors.push(message) }
    void this.checker.start(log, (halt) => (this.halt = halt)).then(() => (this.isServing = true))
    await vi.advanceTimersByTimeAsync(1000)
    return this
  }

  /** The IDs of the checks that have been requested. */
  get requests(): bigint[] {
    return this.proposed.flatMap((operation) => (operation.type === 'hashRequest' ? operation.check : []))
  }

  /** Applies another member's report, by default for the latest check, and lets a second pass. */
  async receiveReport(
    member: bigint,
    result: typeof intact,
    check: bigint = this.requests.at(-1) ?? 0n,
  ): Promise<void> {
    this.member.store.apply({ type: 'hashReport', check, member, ...result })
    await vi.advanceTimersByTimeAsync(1000)
  }
}

test('a restarted member starts a check, serves meanwhile, and passes with one other voter', async () => {
  using folder = temporaryFolder()
  const local = await new CheckedMember(folder.path).start()

  expect(local.proposed).toMatchObject([{ type: 'hashRequest' }, { type: 'hashReport', member: 1n, ...intact }])
  expect(local.isServing).toBe(true)
  expect(local.checker.passedAt).toBe(0)

  await local.receiveReport(2n, intact)
  await local.receiveReport(3n, damaged)

  expect(local.halt).toBeUndefined()
  expect(local.checker.passedAt).toBeGreaterThan(0)
  // The damaged member 3 is counted and logged, but raises no alarm.
  expect(local.checker.differing).toBe(1)
  expect(local.errors).toEqual([expect.stringMatching(/0003 has hash 7 at revision 2.*the majority agrees/)])
  expect(local.member.alarms()).toEqual([])
})

test('only a majority of the voters, in the same check, can stop a member', async () => {
  using folder = temporaryFolder()
  const local = await new CheckedMember(folder.path).start()

  // None of these makes a majority: a repeated report, one from a non-voter, the member's own, one for another check,
  // and one for another revision.
  await local.receiveReport(2n, damaged)
  await local.receiveReport(2n, damaged)
  await local.receiveReport(4n, damaged)
  await local.receiveReport(1n, damaged)
  await local.receiveReport(3n, damaged, foreignCheck)
  await local.receiveReport(3n, { ...damaged, revision: 3 })

  expect([local.halt, local.checker.passedAt]).toEqual([undefined, 0])
  expect(local.errors[0]).toContain('no majority agrees yet')

  await local.receiveReport(3n, damaged)
  expect(local.halt).toMatchObject({ code: 'diverged', message: expect.stringContaining('the majority has hash 7') })
})

test('after a failed check, a member serves again only when a new check has passed', async () => {
  using folder = temporaryFolder()
  const before = await new CheckedMember(folder.path).start()
  for (const member of [2n, 3n]) await before.receiveReport(member, damaged)

  // The member has halted, and left the file `diverged` in its folder. It restarts without a leader, so it cannot
  // request a check yet.
  const local = new CheckedMember(folder.path, { corruptionChecks: { atStartup: false, intervalMs: Infinity } })
  local.replica.leader = undefined
  await local.start()

  // A check that it has not requested may be an old one from its log, so passing that one does not count.
  local.member.store.apply({ type: 'hashRequest', check: foreignCheck })
  await local.receiveReport(2n, intact)
  expect(local.isServing).toBe(false)

  // With a leader, it requests a second check at once, and a third after 10 seconds without reports.
  local.replica.leader = hexadecimal(2n)
  await vi.advanceTimersByTimeAsync(15_000)
  expect([local.isServing, local.requests.length]).toEqual([false, 3])

  await local.receiveReport(2n, intact)
  expect([local.isServing, existsSync(join(folder.path, 'diverged'))]).toEqual([true, false])
})

test('the leader starts periodic checks, and a follower only if none has come', async () => {
  using folder = temporaryFolder()
  const local = await new CheckedMember(folder.path, {
    corruptionChecks: { atStartup: false, intervalMs: 10_000 },
  }).start()
  expect(local.requests).toHaveLength(0)

  await vi.advanceTimersByTimeAsync(10_000)
  expect(local.requests).toHaveLength(1)

  // As a follower, it waits for one and a half intervals.
  local.replica.leader = hexadecimal(2n)
  await vi.advanceTimersByTimeAsync(12_000)
  expect(local.requests).toHaveLength(1)

  await vi.advanceTimersByTimeAsync(4000)
  expect(local.requests).toHaveLength(2)
})

test('the hash is of the state at the request, takes many ticks, and releases the log', async () => {
  using folder = temporaryFolder()
  const local = await new CheckedMember(folder.path).start()
  const { store } = local.member
  // These puts take the store to revision 12, and are too large to hash in one step.
  for (let i = 0; i < 10; i++) store.apply(putOf(key, new Uint8Array(200_000)))
  const expected = new StateHash(store, store.revision).finish()

  const step = vi.spyOn(StateHash.prototype, 'step')
  onTestFinished(() => step.mockRestore())

  // The second request ends the first check. The store then changes, before any hashing has been done.
  for (const check of [5n, 6n]) store.apply({ type: 'hashRequest', check })
  store.apply(putOf(key, key))
  store.apply({ type: 'compact', revision: store.revision, physical: false })
  expect(step).not.toHaveBeenCalled()

  await vi.advanceTimersByTimeAsync(1000)
  expect(local.proposed.at(-1)).toMatchObject({ check: 6n, revision: 12, hash: expected })
  expect(step.mock.calls.length).toBeGreaterThanOrEqual(10)
  expect(store.log.pinned).toBe(false)
})

test('with PBFT, reports stop nobody, since they could be forged', async () => {
  using folder = temporaryFolder()
  const local = await new CheckedMember(folder.path, { engine: 'pbft' }).start()

  local.member.store.apply({ type: 'hashRequest', check: foreignCheck })
  for (const member of [2n, 3n]) await local.receiveReport(member, damaged)

  expect([local.halt, local.isServing, local.requests]).toEqual([undefined, true, [foreignCheck]])
})

/** Damages the stored value of `key` in place. */
function flipBit(store: Store): void {
  const found = store.range(rangeOf(key))
  const value = present(found.type === 'range' ? found.kvs[0]?.value : undefined, 'the key exists')
  value[0] = (value[0] ?? 0) ^ 1
}

test('a member with a flipped bit stops while the others go on, and returns once its data is intact', async () => {
  const cluster = new RealCluster({ corruptCheckTime: '1s' })
  const applied = vi.spyOn(ReplicatedStore.prototype, 'applyInSteps')
  onTestFinished(async () => {
    vi.restoreAllMocks()
    await cluster.stop()
  })
  await cluster.start(3)
  await cluster.until(async () => 'header' in (await cluster.ask(1, 'KV/Put', { key: btoa('key'), value: btoa('v') })))

  // Corrupt the store of the member that applied the put last.
  const machine = applied.mock.contexts.findLast(
    (context) => context instanceof ReplicatedStore && context.store.revision > 1,
  )
  if (machine instanceof ReplicatedStore) flipBit(machine.store)

  await cluster.until(async () => cluster.members.some(({ halted }) => halted !== undefined))
  const stopped = present(
    cluster.members.find(({ halted }) => halted?.code === 'diverged'),
    'a member has diverged',
  )

  const other = cluster.members.findIndex(({ running }) => running) + 1
  await cluster.until(async () => 'header' in (await cluster.ask(other, 'KV/Put', { key: btoa('later') })))

  // The damage is still there after the first restart, as if it were in a snapshot. To imitate that, the bit is flipped
  // again just before the checker starts. The mock works only once, so the inner call runs the real `start`.
  vi.spyOn(CorruptionCheck.prototype, 'start').mockImplementationOnce(async function (this: CorruptionCheck, ...all) {
    flipBit((Reflect.get(this, 'member') as LocalMember).store)
    return this.start(...all)
  })
  await expect(stopped.start()).rejects.toThrow('its data is corrupt')

  // The second restart rebuilds the store from the intact disk.
  await stopped.start()
  expect(cluster.members.map(({ running }) => running)).toEqual([true, true, true])
})
