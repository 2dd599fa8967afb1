import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { canUse } from '../../../../../scripts/programs.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { runCommandInProcess, Running, synod } from '../../../test/fixtures/processes.ts'
import { fakeSystemd, silent } from '../../../test/fixtures/start/fake-systemd.ts'
import { ServiceManager } from './service-manager.ts'

// systemd gets READY=1 when clients are served, and STOPPING=1 when the member stops. Most tests record the messages
// with a fake `systemd-notify`. `npm run deployment:check` uses the real systemd.
//
// `synod` starts a process, and `said` waits until its output matches.

test('a member that runs as a service reports when it is ready and when it stops, and outlives SIGHUP', async () => {
  const { env, messages, path } = fakeSystemd()
  const port = await freePorts(2)
  const places = ['--data-dir', join(path, 'data'), '--listen-client-urls', `http://127.0.0.1:${port}`]
  const peers = ['--initial-advertise-peer-urls', `http://127.0.0.1:${port + 1}`]

  const member = synod(['start', ...places, ...peers], { env })
  await expect.poll(() => messages()[0]).toMatch(/^READY=1 STATUS=member default serves clients on /)
  // By default, systemd ignores `systemd-notify`, so the member logs how to allow it.
  await member.said(/add the two lines \[Service\] and NotifyAccess=all to \/etc\/systemd/)

  // After SIGHUP, the member still serves, and has not reported that it stops.
  member.child.kill('SIGHUP')
  expect(await runCommandInProcess(['put', 'a', 'b', `--endpoints=127.0.0.1:${port}`])).toMatchObject({ code: 0 })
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

test.each([
  { when: 'the member has joined', joined: Promise.resolve(), limitMs: 3_600_000, warnings: 0 },
  { when: 'the wait for a leader has timed out', joined: new Promise<void>(() => undefined), limitMs: 0, warnings: 1 },
])('readiness is reported when $when', async ({ joined, limitMs, warnings }) => {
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
text, [(level, kind, credentials)], flags, address = s.recvmsg(4096, 64)
pid, uid, gid = struct.unpack('3i', credentials)
print(pid, text.decode())`

// With the prefix @, the socket is in Linux's abstract namespace.
test.runIf(canUse('python3')).each(['', '@'])('the main process itself sends READY=1 to %s/path', async (prefix) => {
  const socket = prefix + join(fakeSystemd().path, 'socket')
  const systemd = new Running('python3', ['-c', receiver, socket])
  onTestFinished(async () => systemd.kill())
  await systemd.said(/bound/)

  // With this PATH, there is no `systemd-notify` to fall back to.
  new ServiceManager({ NOTIFY_SOCKET: socket, PATH: '/nowhere' }, silent).ready('serves')

  expect((await systemd.ended()).stdout).toBe(`bound\n${process.pid} READY=1\nSTATUS=serves\n`)
})
