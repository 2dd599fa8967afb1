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

test('a member with a flipped bit stops while the others go on, and returns once its data is intact', async () => {
  const cluster = new RealCluster({ corruptCheckTime: '1s' })
  // The members do not expose their stores. This spy records the state machines that apply entries, which have them.
  const applied = vi.spyOn(ReplicatedStore.prototype, 'applyInSteps')
  onTestFinished(async () => {
    vi.restoreAllMocks()
    await cluster.stop()
  })
  await cluster.start(3)
  // Repeat a put until it succeeds. Only a successful response has a header.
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

  // The others still accept writes. `ask` numbers the members from 1.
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
