import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { OneNode } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import type { Ended } from '../../../test/fixtures/processes.ts'
import { RealCluster } from '../../../test/fixtures/real-cluster.ts'

// Goal: the `member` commands explain a name or peer URL that they cannot use.
//
// `RealCluster` runs real members named m1, m2 and so on. `OneNode` is a server named m1 with a fake replica, whose
// `change` method would receive a membership change.

test('a member that was added but never started has no name, and is identified by its ID', async () => {
  const cluster = await new RealCluster().start(1)
  onTestFinished(() => cluster.stop())
  const ask = async (...args: readonly string[]): Promise<Ended> =>
    runCommandInProcess(['member', ...args, '--endpoints', cluster.member(1).url])
  expect((await ask('remove', 'm4')).stderr).toMatch(/there is no member m4: the members are [0-9a-f]{16} \(m1\)\n$/)

  const added = await ask('add', 'm4', '--peer-urls', 'http://127.0.0.1:1')
  const [, id = ''] = added.stdout.split(' ')
  for (const command of ['promote', 'remove'])
    expect(await ask(command, 'm4')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`has started and joined, so use its ID: ${id} at http://127.0.0.1:1\n`) as string,
    })

  expect(await ask('remove', id)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(`${id} is removed`) as string,
  })
})

describe('an invalid name or peer URL is rejected before anything is sent', () => {
  const invalidMembers: { name: string; peerUrls?: string; code: number; message: string }[] = [
    { name: 'm1', code: 1, message: 'a member named m1 already exists' },
    { name: 'a b=c,d', code: 2, message: '"a b=c,d": expected 1 to 200 characters without spaces' },
    { name: 'm2', peerUrls: 'http://0.0.0.0:2380', code: 2, message: 'that the other members can connect to' },
    { name: 'm2', peerUrls: 'http://127.0.0.1:0', code: 2, message: 'that the other members can connect to' },
  ]
  test.each(invalidMembers)('$name $peerUrls', async ({ name, peerUrls = 'http://127.0.0.1:1', code, message }) => {
    const node = await new OneNode().start()
    onTestFinished(() => node.stop())
    const change = vi.spyOn(node.replica, 'change')

    const ended = await runCommandInProcess(['member', 'add', name, '--peer-urls', peerUrls, '--endpoints', node.url])

    expect(ended).toMatchObject({ code, stderr: expect.stringContaining(message) })
    expect(change).not.toHaveBeenCalled()
  })
})
