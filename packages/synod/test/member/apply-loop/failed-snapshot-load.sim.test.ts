import { expect, test, vi } from 'vitest'
import { DiskError, Malformed } from '../../../src/core/index.ts'
import { defaultMemberOptions } from '../../../src/member/index.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// A follower has fetched its leader's snapshot and _adopted_ it, which means that its log now continues from there. But
// it cannot load the snapshot into the state machine. It halts if the error is permanent, and otherwise stays in the
// stage `installing` and tries again.
//
// The simulated cluster replicates a list of numbers. `puts(from, to)` appends a range of them at the leader.

/** Returns a follower whose first attempt to load its leader's snapshot has failed with this error. */
function withFailedInstallation(error: Malformed | DiskError) {
  // Take a snapshot every five entries, and keep none of the entries that it covers.
  const snapshots = { ...defaultMemberOptions.snapshots, entries: 5, keepEntries: 0 }
  const cluster = new TallyCluster({ options: { snapshots } })
  cluster.startAll()
  const [id = ''] = cluster.followers()
  const member = cluster.runningMember(id)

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
  expect(cluster.runUntilAgreed()).toBe(true)
})
