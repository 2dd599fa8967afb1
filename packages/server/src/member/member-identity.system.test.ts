import type { Halt } from 'synod/internal/core'
import { expect, onTestFinished, test } from 'vitest'
import { explainRemoval } from './member-identity.ts'
import { configFor } from '../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../test/fixtures/processes.ts'
import { RealNode } from '../../test/fixtures/real-node.ts'

// Goal: a member's identity survives changes to its flags, and a removed member that the operator has added again does
// not exit as if all were well. Method: `RealNode` is the real one-member cluster of m1. `configFor` resolves a
// member's settings.

test('a removed member says that another one was added in its place, and what to do', async () => {
  const node = await new RealNode().start()
  onTestFinished(() => node.stop())
  const peerUrl = 'http://127.0.0.1:1'
  const { self } = node.config
  // The settings of m2, which is not started. `explainRemoval` uses them to ask m1 who is at m2's address now.
  const config = configFor('m2', {
    initialCluster: `m1=${self.peerUrl},m2=${peerUrl}`,
    initialClusterState: 'existing',
  })
  // A `Halt` is the reason why a member stops. `explainRemoval` returns either this one or a more helpful one.
  const removed: Halt = { code: 'removed', message: 'it was removed' }
  const formerId = '00000000000000aa'
  const noTls = undefined
  const explained = async (removedId: string): Promise<Halt> => explainRemoval(config, noTls, removedId, removed)

  // Nobody has taken its place yet, so the reason stays as it is.
  expect(await explained(formerId)).toBe(removed)

  // Another member is added at its address. The command prints the new ID as its second word.
  const added = await runCommandInProcess([
    'member',
    'add',
    'm2',
    '--peer-urls',
    peerUrl,
    '--learner',
    '--endpoints',
    node.url,
  ])
  const [, id = ''] = added.stdout.split(' ')
  expect(await explained(formerId)).toMatchObject({
    code: 'incompatible',
    message: expect.stringContaining(`start member ${id} on an empty one, with the command that synod member add`),
  })

  // If the member at its address is the removed one itself, the removal is just not known everywhere yet.
  expect(await explained(id)).toBe(removed)
})

test('a member keeps its peer URL when the --initial-* flags are removed', async () => {
  const node = await new RealNode().start()
  onTestFinished(() => node.stop())
  const { directory: dataDir, self } = node.config

  // Restart without --initial-cluster. A new client URL will show that the member has published its metadata again.
  const advertiseClientUrls = `http://localhost:${node.port}`
  node.config = configFor('m1', {
    dataDir,
    listenClientUrls: node.url,
    advertiseClientUrls,
    listenPeerUrls: self.peerUrl,
  })

  await node.restart()

  const list = async (): Promise<string> =>
    (await runCommandInProcess(['member', 'list', '--endpoints', node.url])).stdout
  await expect.poll(list).toContain(advertiseClientUrls)
  expect(await list()).toContain(self.peerUrl)
})

test('with TLS, a member without the --initial-* flags says which one it needs', () => {
  expect(() => configFor('m1', { listenPeerUrls: 'https://127.0.0.1:1' })).toThrow('Set --initial-advertise-peer-urls')
})
