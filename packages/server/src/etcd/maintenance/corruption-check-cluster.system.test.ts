import { encodeUtf8, present } from 'synod/internal/core'
import { rangeOf, ReplicatedStore } from 'synod/internal/store'
import type { Store } from 'synod/internal/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { RealCluster } from '../../../test/fixtures/real-cluster.ts'
import type { LocalMember } from '../local-member.ts'
import { CorruptionCheck } from './corruption-check.ts'

// The periodic corruption check finds a damaged value in a real cluster of three members.

/** Damages the stored value of `key` in place. */
function flipBit(store: Store): void {
  const found = store.range(rangeOf(encodeUtf8('key')))
  const value = present(found.type === 'range' ? found.kvs[0]?.value : undefined, 'the key exists')
  value[0] = (value[0] ?? 0) ^ 1
}

/** Damages the store of the next member that starts, after it has loaded its data and before its checker starts. */
function flipBitAtNextStart(): void {
  // The mock works only once, so the inner call runs the real `start`.
  vi.spyOn(CorruptionCheck.prototype, 'start').mockImplementationOnce(async function (this: CorruptionCheck, ...all) {
    flipBit((Reflect.get(this, 'member') as LocalMember).store)
    return this.start(...all)
  })
}

/** Repeats a put at the member with this number, counted from 1, until it succeeds. */
async function putUntilAccepted(cluster: RealCluster, member: number, request: Record<string, string>): Promise<void> {
  // Only a successful response has a header.
  await cluster.until(async () => 'header' in (await cluster.ask(member, 'KV/Put', request)))
}

test('a member with a flipped bit stops while the others go on, and returns once its data is intact', async () => {
  const cluster = new RealCluster({ corruptCheckTime: '1s' })
  // The members do not expose their stores. This spy records the state machines that apply entries, which have them.
  const applied = vi.spyOn(ReplicatedStore.prototype, 'applyInSteps')
  onTestFinished(async () => {
    vi.restoreAllMocks()
    await cluster.stop()
  })
  await cluster.start(3)
  await putUntilAccepted(cluster, 1, { key: btoa('key'), value: btoa('v') })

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

  // The others still accept writes.
  const other = cluster.members.findIndex(({ running }) => running) + 1
  await putUntilAccepted(cluster, other, { key: btoa('later') })

  // The damage is still there after the first restart, as if it were in a snapshot.
  flipBitAtNextStart()
  await expect(stopped.start()).rejects.toThrow('its data differs from')

  // The second restart rebuilds the store from the intact disk.
  await stopped.start()
  expect(cluster.members.map(({ running }) => running)).toEqual([true, true, true])
})
