import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { canUse } from '../../../../../scripts/programs.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { runHere, Running, synod, temporaryFolder } from '../../../test/fixtures/processes.ts'
import { ServiceManager } from './service-manager.ts'

// Goal: systemd gets READY=1 when clients are served, WATCHDOG=1 while the event loop runs, and STOPPING=1 when the
// member stops, in this order. Without systemd, nothing is sent.
//
// Method: NOTIFY_SOCKET names a socket that does not exist, so the member falls back to the helper `systemd-notify`.
// The test supplies a fake one that records its arguments. WATCHDOG_USEC is the watchdog's interval in microseconds.
// `npm run deployment:check` uses the real systemd.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output. `synod` starts a process, and
// `said` waits until its output matches.

/**
 * Installs a fake `systemd-notify` that exits with `exitCode`. Returns the environment in which a member finds it, a
 * function that lists the messages it has received, and its folder.
 */
function fakeSystemd({ exitCode = 0 } = {}): { env: Record<string, string>; messages: () => string[]; path: string } {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  const messagesFile = join(folder.path, 'heard')
  const program = join(folder.path, 'systemd-notify')
  writeFileSync(program, `#!/bin/sh\necho "$@" >> ${messagesFile}\nexit ${exitCode}\n`)
  chmodSync(program, 0o755)

  const env = {
    PATH: `${folder.path}${delimiter}${process.env['PATH'] ?? ''}`,
    NOTIFY_SOCKET: join(folder.path, 'socket'),
  }
  return {
    env,
    path: folder.path,
    messages: () => (existsSync(messagesFile) ? readFileSync(messagesFile, 'utf8').trim().split('\n') : []),
  }
}

const silent = { info: (): void => undefined, warn: (): void => undefined }

test('a member that runs as a service reports when it is ready and when it stops, and outlives SIGHUP', async () => {
  const { env, messages, path } = fakeSystemd()
  const port = await freePorts(2)
  const places = ['--data-dir', join(path, 'data'), '--listen-client-urls', `http://127.0.0.1:${port}`]
  const peers = ['--initial-advertise-peer-urls', `http://127.0.0.1:${port + 1}`]

  const member = synod(['start', ...places, ...peers], { env })
  await expect.poll(() => messages()[0]).toMatch(/^READY=1 STATUS=member default serves clients on /)
  await member.said(/add the two lines \[Service\] and NotifyAccess=all to \/etc\/systemd/)

  member.child.kill('SIGHUP')
  expect(await runHere(['put', 'a', 'b', `--endpoints=127.0.0.1:${port}`])).toMatchObject({ code: 0 })
  expect(messages()).toHaveLength(1)

  member.child.kill('SIGTERM')
  expect((await member.ended()).code).toBe(0)
  await expect.poll(() => messages().slice(1)).toEqual(['STOPPING=1'])
})

// Started as `synod etcd`, a member reports readiness as etcd does: only once it has a leader.
test('under the name etcd, a member without a leader is not ready', async () => {
  const { env, messages, path } = fakeSystemd()
  const port = await freePorts(3)
  const places = ['--data-dir', join(path, 'data'), '--listen-client-urls', `http://127.0.0.1:${port}`]
  const cluster = `default=http://127.0.0.1:${port + 1},absent=http://127.0.0.1:${port + 2}`

  const member = synod(['etcd', ...places, '--initial-cluster', cluster], { env })
  await member.said(/serves clients/)
  member.child.kill('SIGTERM')
  await member.ended()

  await expect.poll(messages).toEqual(['STOPPING=1'])
})

// Each row has a description, the promise of the join, how long to wait for it, and the expected number of warnings.
test.each([
  ['the member has joined', Promise.resolve(), 3_600_000, 0],
  ['the wait for a leader has timed out', new Promise<void>(() => undefined), 0, 1],
])('readiness is reported when %s', async (_, joined, limitMs, warnings) => {
  const { env, messages } = fakeSystemd()
  const warn = vi.fn<() => void>()

  await new ServiceManager(env, { ...silent, warn }).readyAfter(joined, 'serves', limitMs)

  expect(warn).toHaveBeenCalledTimes(warnings)
  await expect.poll(messages).toEqual(['READY=1 STATUS=serves'])
})

/** A Python program that receives one datagram, and prints its sender's process ID and its text. */
const receiver = `
import socket, struct, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
s.bind(sys.argv[1].replace('@', chr(0)))
print('bound', flush=True)
text, [(_, _, sender)], _, _ = s.recvmsg(4096, 64)
print(struct.unpack('3i', sender)[0], text.decode())`

// With the prefix @, the socket is in Linux's abstract namespace.
test.runIf(canUse('python3')).each(['', '@'])('the main process itself sends READY=1 to %s/path', async (prefix) => {
  const socket = prefix + join(fakeSystemd().path, 'socket')
  const systemd = new Running('python3', ['-c', receiver, socket])
  onTestFinished(async () => systemd.kill())
  await systemd.said(/bound/)

  new ServiceManager({ NOTIFY_SOCKET: socket, PATH: '/nowhere' }, silent).ready('serves')

  expect((await systemd.ended()).stdout).toBe(`bound\n${process.pid} READY=1\nSTATUS=serves\n`)
})

test('the watchdog is notified twice per interval, until the process stops', async () => {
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
  await new Promise((resolve) => void setTimeout(resolve, 100))
  manager.stopping()

  await expect.poll(() => messages()).toEqual(['READY=1 STATUS=serves', 'STOPPING=1'])
})

// Half of this interval is more than a timer of Node.js can wait. Such a timer would fire every millisecond.
test('a watchdog interval of months does not cause continuous notifications', async () => {
  const { env, messages } = fakeSystemd()
  const manager = new ServiceManager({ ...env, WATCHDOG_USEC: String(90 * 86_400_000_000) }, silent)

  manager.ready('serves')
  await new Promise((resolve) => void setTimeout(resolve, 100))
  manager.stopping()

  await expect.poll(() => messages()).toEqual(['READY=1 STATUS=serves', 'STOPPING=1'])
})

test('without a socket nothing is run', async () => {
  const { env, messages } = fakeSystemd()
  const manager = new ServiceManager({ ...env, NOTIFY_SOCKET: undefined, WATCHDOG_USEC: '1000' }, silent)

  manager.ready('serves')
  await new Promise((resolve) => void setTimeout(resolve, 50))

  expect(messages()).toEqual([])
})

test('a failure to notify systemd is logged once, with advice', async () => {
  const warnings: string[] = []
  const log = { ...silent, warn: (message: string): void => void warnings.push(message) }
  const { env, messages } = fakeSystemd({ exitCode: 1 })
  const manager = new ServiceManager(env, log)

  manager.ready('serves')
  manager.stopping()

  // A helper that still runs would write into the folder while it is removed.
  await expect.poll(() => messages()).toContain('STOPPING=1')
  await expect.poll(() => warnings).toEqual([expect.stringContaining('Type=exec')])
})

test('a failed message is retried, and watchdog messages continue', async () => {
  const { env, messages, path } = fakeSystemd()
  // The first and third calls fail.
  const script = `echo "$@" >> ${path}/heard\ncase $(($(wc -l < ${path}/heard))) in 1|3) exit 1;; esac`
  writeFileSync(join(path, 'systemd-notify'), `#!/bin/sh\n${script}\n`)
  const manager = new ServiceManager({ ...env, WATCHDOG_USEC: '20000' }, silent)

  manager.ready('serves')
  const ready = 'READY=1 STATUS=serves'
  const alive = 'WATCHDOG=1'
  await expect.poll(() => messages().slice(0, 5)).toEqual([ready, ready, alive, alive, alive])

  manager.stopping()
  await expect.poll(() => messages().at(-1)).toBe('STOPPING=1')
})
