import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { fakeSystemd, silent } from '../../../test/fixtures/start/fake-systemd.ts'
import { ServiceManager } from './service-manager.ts'

// systemd gets WATCHDOG=1 regularly between READY=1 and STOPPING=1, and failed messages are retried. WATCHDOG_USEC is
// the watchdog's interval in microseconds. `fakeSystemd` installs a `systemd-notify` that records its arguments.

test('the watchdog is notified repeatedly, until the process stops', async () => {
  const { env, messages } = fakeSystemd()
  const manager = new ServiceManager({ ...env, WATCHDOG_USEC: '40000', WATCHDOG_PID: String(process.pid) }, silent)

  manager.ready('serves')
  await expect.poll(() => messages().slice(0, 3)).toEqual(['READY=1 STATUS=serves', 'WATCHDOG=1', 'WATCHDOG=1'])

  manager.stopping()
  await expect.poll(() => messages().at(-1)).toBe('STOPPING=1')
})

test('a watchdog that is meant for another process is left alone', async () => {
  const { env, messages } = fakeSystemd()
  const manager = new ServiceManager({ ...env, WATCHDOG_USEC: '2000', WATCHDOG_PID: '1' }, silent)

  manager.ready('serves')
  await sleep(100)
  manager.stopping()

  await expect.poll(() => messages()).toEqual(['READY=1 STATUS=serves', 'STOPPING=1'])
})

// The watchdog is notified twice per interval. But 45 days are more than a timer of Node.js can wait, and such a timer
// would fire every millisecond.
test('a watchdog interval of months does not cause continuous notifications', async () => {
  const { env, messages } = fakeSystemd()
  const microsecondsPerDay = 86_400_000_000
  const manager = new ServiceManager({ ...env, WATCHDOG_USEC: String(90 * microsecondsPerDay) }, silent)

  manager.ready('serves')
  await sleep(100)
  manager.stopping()

  await expect.poll(() => messages()).toEqual(['READY=1 STATUS=serves', 'STOPPING=1'])
})

test('without a socket nothing is run', async () => {
  const { env, messages } = fakeSystemd()
  const manager = new ServiceManager({ ...env, NOTIFY_SOCKET: undefined, WATCHDOG_USEC: '1000' }, silent)

  manager.ready('serves')
  await sleep(50)

  expect(messages()).toEqual([])
})

test('a failure to notify systemd is logged once, with advice', async () => {
  const warnings: string[] = []
  const log = { ...silent, warn: (message: string): void => void warnings.push(message) }
  const { env, messages } = fakeSystemd({ exitCode: 1 })
  const manager = new ServiceManager(env, log)

  manager.ready('serves')
  manager.stopping()

  // Wait for the last call of `systemd-notify`, which would otherwise write into the folder while it is removed.
  await expect.poll(() => messages()).toContain('STOPPING=1')
  await expect.poll(() => warnings).toEqual([expect.stringContaining('Type=exec')])
})

test('a failed message is retried, and watchdog messages continue', async () => {
  // The first call carries READY=1, and the third a WATCHDOG=1. Both fail, but are still recorded.
  const { env, messages } = fakeSystemd({ failingCalls: [1, 3] })
  const manager = new ServiceManager({ ...env, WATCHDOG_USEC: '20000' }, silent)

  manager.ready('serves')
  const ready = 'READY=1 STATUS=serves'
  const alive = 'WATCHDOG=1'
  await expect.poll(() => messages().slice(0, 5)).toEqual([ready, ready, alive, alive, alive])

  manager.stopping()
  await expect.poll(() => messages().at(-1)).toBe('STOPPING=1')
})
