import { existsSync, readFileSync, rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { exitCodes } from '../../base/exit.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { main, run, runCommandInProcess, Running, synod, temporaryFolder } from '../../../test/fixtures/processes.ts'
import { memberPids, ready, startCluster } from '../../../test/fixtures/start/dev-cluster.ts'

// Goal: the supervisor (the process of `synod cluster dev`) reports the truth about its members, whatever else uses
// their ports, and even if they are restarted by hand. Each member takes two ports, for clients and peers.
//
// `startCluster` starts the supervisor, by default with three members, and waits until it prints the line `ready`.
// `said` waits until the output of a process matches. `run` runs a `synod` command in a process of its own.

test('another cluster on the same ports is not mistaken for its own', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  await startCluster(`${folder.path}/first`, port, ['--nodes', '1'])
  const flags = ['--nodes', '1', '--base-port', String(port), '--data-dir', `${folder.path}/second`]

  const { code, stdout } = await run(['cluster', 'dev', ...flags])

  expect(code).toBe(1)
  expect(stdout).toMatch(/m\d exited with code 1 before it was ready/)
  expect(stdout).toContain('To use other ports, run: synod cluster dev --base-port')
  expect(stdout).not.toMatch(ready)
})

test('it fails when all members have died', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  const cluster = await startCluster(folder.path, port, ['--nodes', '1'])
  const [pid = 0] = memberPids(cluster)

  process.kill(pid, 'SIGTERM')

  const { code, stdout } = await cluster.ended()
  expect(code).toBe(1)
  expect(stdout).toContain('m1 exited with code 0: no majority is left')
  expect(stdout).not.toContain('was removed')
})

test('it still finds the leader after authentication is enabled', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  const cluster = await startCluster(folder.path, port, ['--nodes', '1', '--bcrypt-cost', '4'])
  for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable']) {
    const flags = ['--endpoints', `127.0.0.1:${port}`, '--command-timeout', '60s']
    expect(await runCommandInProcess([...line.split(' '), ...flags])).toMatchObject({ code: 0 })
  }

  const [pid = 0] = memberPids(cluster)
  process.kill(pid, 'SIGTERM')
  await cluster.ended()
  const again = await startCluster(folder.path, port, ['--nodes', '1'])

  expect(again.stdout).toMatch(/m1 .* leader\n/)
})

test('the printed command restarts a member, which then counts as running', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(6)
  const cluster = await startCluster(`${folder.path}/it's here`, port)
  const [first = 0, second = 0, third = 0] = memberPids(cluster)

  process.kill(first, 'SIGKILL')
  const [, command = ''] = await cluster.said(
    /m1 was killed by SIGKILL: the others continue.*\n +npx synod (start .*)\n/,
  )
  // Run it through a shell, which tests the quoting of the directory's name.
  const restarted = new Running('sh', ['-c', `exec '${process.execPath}' '${main}' ${command}`])
  onTestFinished(() => restarted.kill())
  await restarted.said(/serves clients on/)

  // A member that was killed just after it joined may serve no local read until it has heard from a leader.
  const read = ['get', 'missing', '--endpoints', `127.0.0.1:${port}`, '--command-timeout', '60s']
  expect((await runCommandInProcess(read)).code).toBe(exitCodes.notFound)

  // The majority that is left includes m1.
  process.kill(second, 'SIGKILL')
  const [, consequence] = await cluster.said(/m2 was killed by SIGKILL: ([^.]*)\./)
  expect(consequence).toBe('the others continue')

  // No child process is left, but the restarted member is, so the supervisor stays until that exits too.
  process.kill(third, 'SIGKILL')
  await cluster.said(/m3 was killed by SIGKILL: no majority is left: 2 of 3 are needed/)
  expect((await runCommandInProcess([...read, '--serializable'])).code).toBe(exitCodes.notFound)
  expect(cluster.isRunning).toBe(true)

  await restarted.kill()
  expect((await cluster.ended()).code).toBe(1)
})

test('for a member that has lost its disk, it prints the commands to replace it', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(8)
  const first = await startCluster(folder.path, port)
  first.signal('SIGINT')
  expect((await first.ended()).code).toBe(0)
  rmSync(`${folder.path}/m3`, { recursive: true })

  const cluster = await startCluster(folder.path, port)
  expect(cluster.stdout).toMatch(/m3 has lost its disk and has exited: .*Remove it, and add another member/)
  expect(cluster.stdout).not.toContain('To start it')
  expect(cluster.stdout).toMatch(/m1 .*pid \d+[^]*m2 .*pid \d+/)
  expect(cluster.stdout).not.toMatch(/m3 .*pid/)

  // The printed commands remove the member, and add a replacement that can start.
  const [, remove = ''] = /npx synod (member remove .*)/.exec(cluster.stdout) ?? []
  const [, add = ''] = /npx synod (member add .*)/.exec(cluster.stdout) ?? []
  expect(await runCommandInProcess(remove.split(' '))).toMatchObject({ code: 0 })
  const added = await runCommandInProcess(add.split(' '))
  const [, start = ''] = /npx synod (start .*)/.exec(added.stdout) ?? []
  const replacement = synod([...start.replaceAll("'", '').split(' '), `--data-dir=${folder.path}/another`])
  onTestFinished(() => replacement.kill())

  await replacement.said(/serves clients on/)
})

test('it keeps running and logging when its output is closed', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)
  const cluster = synod(['cluster', 'dev', '--nodes', '1', '--base-port', String(port), '--data-dir', folder.path])
  onTestFinished(() => cluster.kill())
  await cluster.said(/starting 1 member/)

  cluster.child.stdout?.destroy()
  const log = `${folder.path}/cluster.log`
  while (!existsSync(log) || !ready.test(readFileSync(log, 'utf8'))) await sleep(20)

  expect((await runCommandInProcess(['put', 'a', '1', '--endpoints', `127.0.0.1:${port}`])).code).toBe(0)
  cluster.signal('SIGTERM')
  expect(await cluster.ended()).toMatchObject({ code: 0, stderr: '' })
})
