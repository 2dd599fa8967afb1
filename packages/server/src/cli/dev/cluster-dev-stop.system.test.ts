import { once } from 'node:events'
import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { freePorts, isFree } from '../../../test/fixtures/ports.ts'
import { run, runCommandInProcess, synod, temporaryFolder, type Running } from '../../../test/fixtures/processes.ts'

// Goal: the supervisor (the process of `synod cluster dev`) stops on Ctrl-C, or if a member cannot start, but not when
// a member is killed later.
//
// `run` runs a `synod` command in a process of its own. `synod` starts a process, and `said` waits until its output
// matches.

async function expectSecondCtrlCToStopAtOnce(supervisor: Running): Promise<void> {
  // Freeze a member, so that the graceful stop has to wait for it.
  const [, frozenPid] = await supervisor.said(/pid (\d+)/)
  process.kill(Number(frozenPid), 'SIGSTOP')
  supervisor.signal('SIGINT')
  await supervisor.said(/stopping/)

  // npm forwards the signal that the terminal has already sent. Such an immediate repetition must not count.
  supervisor.signal('SIGINT')
  await sleep(500)
  expect(supervisor.child.exitCode).toBeNull()

  // A later signal does count, and ends the supervisor at once.
  supervisor.signal('SIGINT')
  expect((await supervisor.ended()).code).toBe(1)
}

describe('cluster dev', () => {
  async function startCluster(path: string, port: number): Promise<Running> {
    const cluster = synod(['cluster', 'dev', '--base-port', String(port), '--data-dir', path])
    onTestFinished(() => cluster.kill())
    await cluster.said(/Ctrl-C stops the cluster/)
    return cluster
  }

  test('a killed member is reported and the others keep serving; Ctrl-C stops all gracefully, a second one at once; the data stays', async () => {
    using folder = temporaryFolder()
    // Each of the three members takes two consecutive ports, of which the first is for clients.
    const port = await freePorts(6)
    const endpoints = [0, 2, 4].map((i) => `127.0.0.1:${port + i}`).join(',')
    const cluster = await startCluster(folder.path, port)
    expect((await runCommandInProcess(['put', 'a', '1', '--endpoints', endpoints])).stdout).toBe('OK\n')

    // Kill a follower: in the table, the leader's line has a word after the process ID.
    const [, pid] = await cluster.said(/pid (\d+) *\n/)
    process.kill(Number(pid), 'SIGKILL')
    await cluster.said(/was killed by SIGKILL: the others continue/)
    expect((await runCommandInProcess(['put', 'b', '2', '--endpoints', endpoints])).code).toBe(0)

    // Ctrl-C stops the cluster gracefully, and a restart finds the data.
    cluster.signal('SIGINT')
    expect((await cluster.ended()).code).toBe(0)
    const again = await startCluster(folder.path, port)
    expect((await runCommandInProcess(['get', '', '--prefix', '--keys-only', '--endpoints', endpoints])).stdout).toBe(
      'a\nb\n',
    )

    await expectSecondCtrlCToStopAtOnce(again)
    // The members outlive the supervisor briefly. Wait until the first one has released its port.
    while (!(await isFree(port))) await sleep(20)
  })

  test('a port that is in use stops the start, and is reported with its flag', async () => {
    using folder = temporaryFolder()
    const port = await freePorts(4)
    const clientPortOfM2 = port + 2
    await using otherProgram = createServer((socket) => socket.destroy())
    await once(otherProgram.listen(clientPortOfM2, '127.0.0.1'), 'listening')

    const flags = ['--nodes', '2', '--base-port', String(port), '--data-dir', `${folder.path}/cluster`]
    const { code, stdout } = await run(['cluster', 'dev', ...flags])

    expect(code).toBe(1)
    expect(stdout).toMatch(new RegExp(`m2 .*port ${clientPortOfM2} .*in use`))
  })
})
