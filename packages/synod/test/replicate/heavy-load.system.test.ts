import { expect, test } from 'vitest'
import { crash } from '../fixtures/replicate/crash.ts'
import { hitCounter, HitCounterCluster, type Hits } from '../fixtures/replicate/hit-counter-cluster.ts'

// A single member, whose machine counts hits, stays responsive with a huge command, very many commands, or slow ones.
// `crash` stops a member without the snapshot that `close` takes, so that its next start must replay the log.

function blockThreadFor(milliseconds: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, milliseconds)
}

test('a command that is too large for a message is rejected, and the member keeps running', async () => {
  const cluster = await HitCounterCluster.create()
  const a = await cluster.start('a', { among: 'a' })
  // The limit is 19 MiB for the whole encoded command.
  const large = { add: 1, padding: 'x'.repeat(19 * 1024 * 1024) }

  await expect(a.propose(large)).rejects.toMatchObject({ name: 'Rejected', detail: { code: 'too-large' } })

  expect(await a.propose({ add: 1 })).toEqual({ hits: 1 })
})

test('a burst of proposals waits instead of being rejected, and is applied in order', async () => {
  const cluster = await HitCounterCluster.create()
  const a = await cluster.start('a', { among: 'a' })
  // A member accepts at most 12,000 operations in flight.
  const burstSize = 12_345

  const results = await Promise.all(Array.from({ length: burstSize }, async () => a.propose({ add: 1 })))

  const firstOutOfOrder = results.find(({ hits }, i) => hits !== i + 1)
  expect(firstOutOfOrder).toBeUndefined()
  expect(a.metrics().commands).toBe(burstSize)
})

test('a long replay lets the event loop run, and a local read waits for its end', async () => {
  const cluster = await HitCounterCluster.create()
  const commandCount = 6
  const first = await cluster.start('a', { among: 'a' })
  for (let i = 0; i < commandCount; i++) await first.propose({ add: 1 })
  await crash(first, cluster.directoryOf('a'))

  // A timer counts ticks, which it can only do if the replay yields. The commands then see different ticks.
  const ticksSeenByCommands = new Set<number>()
  let tick = 0
  const timer = setInterval(() => tick++, 1)
  const slowApply: typeof hitCounter.apply = (state, command) => {
    ticksSeenByCommands.add(tick)
    blockThreadFor(12)
    return hitCounter.apply(state, command)
  }

  await using restarted = await cluster.start('a', { among: 'a', machine: { ...hitCounter, apply: slowApply } })

  expect(await restarted.read((state) => state.hits, { consistency: 'local' })).toBe(commandCount)
  clearInterval(timer)
  expect(ticksSeenByCommands.size).toBeGreaterThan(2)
})

test('a slow `apply` yields to the event loop, in a large batch and during the replay', async () => {
  const cluster = await HitCounterCluster.create()
  let commandsInThisTick = 0
  let mostCommandsInOneTick = 0
  const slowApply = ({ hits }: Hits): Hits => {
    // The first command of a tick arranges for the count to be reset once the event loop runs again.
    if (commandsInThisTick === 0) setImmediate(() => (commandsInThisTick = 0))
    commandsInThisTick++
    mostCommandsInOneTick = Math.max(mostCommandsInOneTick, commandsInThisTick)
    blockThreadFor(2)
    return { hits: hits + 1 }
  }
  const options = { among: 'a', machine: { ...hitCounter, apply: slowApply } }

  const first = await cluster.start('a', options)
  await Promise.all(Array.from({ length: 100 }, async () => first.propose({ add: 1 })))
  await crash(first, cluster.directoryOf('a'))
  const restarted = await cluster.start('a', options)

  expect(await restarted.read()).toEqual({ hits: 100 })
  // The member yields after 15 ms, which is eight commands. 25 leaves a margin. A busy machine applies fewer.
  expect(mostCommandsInOneTick).toBeLessThanOrEqual(25)
})
