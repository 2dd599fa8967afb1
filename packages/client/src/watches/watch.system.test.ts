import { expect, test } from 'vitest'
import { startedNode } from '../../../server/test/fixtures/started-node.ts'
import { connectForTest } from '../../test/fixtures/client/connect-for-test.ts'
import { formatChanges, nextChanges } from '../../test/fixtures/client/watch-changes.ts'
import { Compacted } from '../api/index.ts'

// A watch misses nothing and repeats nothing, even if its member restarts. It throws if it cannot continue, and ends
// when its caller asks it to.

test('a watch reports each change once, from its start revision, across a restart of its member', async () => {
  const node = await startedNode()
  const kv = connectForTest(node.url)
  const { revision } = await kv.put('a/1', 'one')
  await kv.put('b', 'not watched')

  const received: string[] = []
  for await (const changes of kv.watch({ prefix: 'a/' }, { from: revision })) {
    received.push(...formatChanges(changes))
    if (received.length === 1) {
      // The remaining changes happen while the watch has lost its connection.
      await node.restart()
      const other = connectForTest(node.url)
      await other.transaction({
        do: [
          { put: 'a/2', value: 'two' },
          { put: 'a/3', value: 'three' },
        ],
      })
      await other.delete('a/1')
    }
    if (received.length === 4) break
  }

  expect(received).toEqual(['put a/1 one', 'put a/2 two', 'put a/3 three', 'delete a/1'])
})

test.each(['watch', 'leaders'] as const)('return() ends %s while it waits for an item', async (method) => {
  const node = await startedNode()
  const kv = connectForTest(node.url)
  const stream = kv[method]('quiet')
  const next = stream.next()
  await kv.put('other', 'a round trip later, the stream is open')

  await stream.return()

  expect(await next).toEqual({ done: true, value: undefined })
})

test('a watch of compacted changes reports the oldest revision that can be watched', async () => {
  const node = await startedNode()
  const kv = connectForTest(node.url)
  for (const value of ['1', '2', '3']) await kv.put('a', value)

  // The puts have the revisions 2 to 4. Compact up to 3, directly at the member, and ignore the result.
  const context = { applied: () => {}, readable: () => {}, failed: () => {} }
  node.etcd.member.submit({ type: 'compact', revision: 3, physical: false }, context)

  const error: unknown = await kv
    .watch('a', { from: 2 })
    .next()
    .catch((reason: unknown) => reason)

  expect(error).toBeInstanceOf(Compacted)

  const { oldest } = error as Compacted
  expect(await nextChanges(kv.watch('a', { from: oldest }))).toEqual(['put a 2', 'put a 3'])
})

test('a signal ends a watch, even if it was already aborted', async () => {
  const kv = connectForTest((await startedNode()).url)
  const stop = new AbortController()
  const next = kv.watch('a', { signal: stop.signal }).next()

  stop.abort()

  expect(await next).toMatchObject({ done: true })
  expect(await kv.watch('a', { signal: stop.signal }).next()).toMatchObject({ done: true })
})
