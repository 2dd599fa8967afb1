import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { silent } from './guarded-logger.ts'
import { StartFailed } from './start-failed.ts'
import { addressObstacle, retryAtStart } from './start-waits.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** Starts with a `listen` that fails with the system's `code` until the test changes that mock. */
function listenFailingWith(code: string, host = 'a.internal') {
  const cause = Object.assign(new Error(code), { code })
  const failure = new StartFailed('cannot listen', { code: 'address', host, port: 7001 }, cause)
  const listen = vi.fn<() => Promise<string>>().mockRejectedValue(failure)

  const canceler = new AbortController()
  const warn = vi.fn<(message: string) => void>()
  const onWait = vi.fn<(reason: string | undefined) => void>()
  const waits = { log: { ...silent, warn }, signal: canceler.signal, onWait }
  const outcome = retryAtStart(listen, addressObstacle, waits).catch((error: unknown) => error)
  return { failure, listen, canceler, warn, onWait, outcome }
}

test.each(['ENOTFOUND', 'EAI_AGAIN'])('after %s, the start waits without a limit and warns once', async (code) => {
  const { listen, warn, onWait, outcome } = listenFailingWith(code)

  await vi.advanceTimersByTimeAsync(300_000)
  listen.mockResolvedValue('listening')
  await vi.advanceTimersByTimeAsync(1000)

  const reason = expect.stringContaining('a.internal to resolve')
  expect(await outcome).toBe('listening')
  expect(warn.mock.calls).toEqual([[reason]])
  expect(onWait.mock.calls).toEqual([[reason], [undefined]])
})

test.each(['EADDRINUSE', 'EADDRNOTAVAIL'])('%s is retried for a while, and then fails the start', async (code) => {
  const { failure, listen, outcome } = listenFailingWith(code)

  await vi.advanceTimersByTimeAsync(61_000)

  expect(await outcome).toBe(failure)
  expect(listen.mock.calls.length).toBeGreaterThan(10)
})

test.each([
  ['EACCES', 'a.internal'],
  ['EADDRNOTAVAIL', '192.0.2.1'],
])('%s for %s fails the start at once', async (code, host) => {
  const { failure, onWait, outcome } = listenFailingWith(code, host)

  expect(await outcome).toBe(failure)
  expect(onWait).not.toHaveBeenCalled()
})

test('the signal ends a wait with its reason, without another attempt', async () => {
  const { listen, canceler, outcome } = listenFailingWith('ENOTFOUND')
  await vi.advanceTimersByTimeAsync(0)

  canceler.abort('closed')

  expect(await outcome).toBe('closed')
  expect(listen).toHaveBeenCalledOnce()
})
