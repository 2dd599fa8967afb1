import { putOf, StateHash } from 'synod/internal/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { CheckedMember, key } from '../../../test/fixtures/etcd/checked-member.ts'
import { temporaryFolder } from '../../../test/fixtures/processes.ts'
import { hexadecimal } from '../../base/identity.ts'

// When a member starts a corruption check, and how it hashes its store for one. `CheckedMember` is one of three voters,
// on fake timers. It starts as the leader, with one key at revision 2. `requests` lists the checks that were requested,
// and `proposed` has all requests and reports of hashes that its store has applied.

test('the leader starts periodic checks, and a follower only if none has come', async () => {
  using folder = temporaryFolder()
  const local = await new CheckedMember(folder.path, {
    corruptionChecks: { atStartup: false, intervalMs: 10_000 },
  }).start()
  expect(local.requests).toHaveLength(0)

  await vi.advanceTimersByTimeAsync(10_000)
  expect(local.requests).toHaveLength(1)

  // Member 2 takes over. A follower waits for one and a half intervals, so the next check comes after 15 seconds.
  local.replica.leader = hexadecimal(2n)
  await vi.advanceTimersByTimeAsync(12_000)
  expect(local.requests).toHaveLength(1)

  await vi.advanceTimersByTimeAsync(4000)
  expect(local.requests).toHaveLength(2)
})

test('a check hashes the state as of its request, in many steps, and then lets old revisions be freed', async () => {
  using folder = temporaryFolder()
  const local = await new CheckedMember(folder.path).start()
  const { store } = local.member
  // These puts take the store to revision 12, and are too large to hash in one step.
  for (let i = 0; i < 10; i++) store.apply(putOf(key, new Uint8Array(200_000)))
  const expected = new StateHash(store, store.revision).finish()

  const step = vi.spyOn(StateHash.prototype, 'step')
  onTestFinished(() => step.mockRestore())

  // Two checks are requested, with the arbitrary IDs 5 and 6, and the second cancels the first. Before any hashing is
  // done, a put and a compaction replace revision 12. A hash of the current state would therefore differ.
  for (const check of [5n, 6n]) store.apply({ type: 'hashRequest', check })
  store.apply(putOf(key, key))
  store.apply({ type: 'compact', revision: store.revision, physical: false })
  expect(step).not.toHaveBeenCalled()

  await vi.advanceTimersByTimeAsync(1000)
  expect(local.proposed.at(-1)).toMatchObject({ check: 6n, revision: 12, hash: expected })
  expect(step.mock.calls.length).toBeGreaterThanOrEqual(10)
  // Neither check still keeps the compacted revisions in memory.
  expect(store.log.pinned).toBe(false)
})
