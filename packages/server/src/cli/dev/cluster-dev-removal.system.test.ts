import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { runCommandInProcess, synod, temporaryFolder } from '../../../test/fixtures/processes.ts'

// Goal: `cluster dev` keeps working after a member is removed. `synod` starts a process, and `said` waits until its
// output matches.

test('cluster dev reports a removed member, and does not treat it as a failure', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(6)
  const cluster = synod(['cluster', 'dev', '--base-port', String(port), '--data-dir', folder.path])
  onTestFinished(() => cluster.kill())
  await cluster.said(/Ctrl-C stops the cluster/)

  // A member publishes its name once it takes part; until then only its id is known.
  const listed = async (): Promise<string> =>
    (await runCommandInProcess(['member', 'list', '--endpoints', `127.0.0.1:${port}`])).stdout
  await expect.poll(listed).toContain('m2')

  const removed = await runCommandInProcess(['member', 'remove', 'm2', '--endpoints', `127.0.0.1:${port}`])
  expect(removed.stderr + removed.stdout).toMatch(/\(m2\) is removed/)
  await cluster.said(/m2 was removed from the cluster and has exited/)
  expect(cluster.stdout).not.toContain('To start it')
  expect((await runCommandInProcess(['put', 'a', '1', '--endpoints', `127.0.0.1:${port}`])).code).toBe(0)

  cluster.signal('SIGINT')
  expect((await cluster.ended()).code).toBe(0)

  // After a restart, it does not wait for the removed member.
  const again = synod(['cluster', 'dev', '--base-port', String(port), '--data-dir', folder.path])
  onTestFinished(() => again.kill())
  await again.said(/Ctrl-C stops the cluster/)
  expect(again.stdout).toContain('m2 was removed from the cluster and has exited')
  expect(again.stdout).toMatch(/m1 .*pid \d+[^]*m3 .*pid \d+/)
  expect(again.stdout).not.toMatch(/m2 .*pid/)
  // Each member has two ports, so these are the client ports of m1 and m3.
  expect(again.stdout).toContain(`status --endpoints 127.0.0.1:${port},127.0.0.1:${port + 4}\n`)
  again.signal('SIGINT')
  expect((await again.ended()).code).toBe(0)
})
