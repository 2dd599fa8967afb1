import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { connectApp, duringOutage, inSimulatedCluster, reactionMs } from '../../test/fixtures/client/outage.ts'
import { Rejected } from '../api/index.ts'

// A cache needs no retry loop of its own: it is a `mirror`, which is a local copy of a range of keys. In an outage, all
// members crash for longer than the client's timeout.

test('a mirror serves during an outage and catches up, as do watches that were asked to retry', () =>
  inSimulatedCluster(async (world) => {
    const app = connectApp(world)
    const operator = connectApp(world)
    // The watches begin after this put, so the first change that they see is the one after the outage.
    const from = (await operator.put('price/tea', '3')).revision + 1
    const cache = await app.mirror({ prefix: 'price/' }, { retry: true })
    const nextChange = async ({ retry }: { retry: boolean }): Promise<unknown> =>
      app.watch('price/tea', { from, retry }).next()
    // There are three watches. Two have `retry`: one starts now, and one during the outage. The third lacks it.
    const retrying = [nextChange({ retry: true })]
    const notRetrying = nextChange({ retry: false }).catch((error: unknown) => error)

    await duringOutage(world, async () => {
      retrying.push(nextChange({ retry: true }))
      expect(await notRetrying).toBeInstanceOf(Rejected)

      // A new mirror fails, or with `retry` waits until its signal aborts. The existing one still serves.
      await expect(app.mirror('a')).rejects.toBeInstanceOf(Rejected)
      await expect(app.mirror('a', { retry: true, signal: AbortSignal.timeout(50) })).rejects.toThrow('timeout')
      expect(cache.get('price/tea')?.value).toBe('3')
    })

    await operator.put('price/tea', '4')
    await sleep(reactionMs)

    expect(cache.get('price/tea')?.value).toBe('4')
    // Both retrying watches have seen the new price. The outer `value` is that of the iterator's result.
    const change = { value: { changes: [{ value: '4' }] } }
    expect(await Promise.all(retrying)).toMatchObject([change, change])
  }))
