import type { Halt } from 'synod/internal/core'
import { expect, onTestFinished, test } from 'vitest'
import { explainRemoval } from './member-identity.ts'
import { configFor } from '../../test/fixtures/one-node.ts'
import { runHere } from '../../test/fixtures/processes.ts'
import { RealNode } from '../../test/fixtures/real-node.ts'

// Goal: a removed member that the operator has added again does not exit as if all were well. Method: a one-member
// cluster, and the removed member's message before and after its replacement is added.
test('a removed member says that another one was added in its place, and what to do', async () => {
  const node = await new RealNode().start()
  onTestFinished(() => node.stop())
  const peerUrl = 'http://127.0.0.1:1'
  const { self } = node.config
  const config = configFor('m2', {
    initialCluster: `m1=${self.peerUrl},m2=${peerUrl}`,
    initialClusterState: 'existing',
  })
  const removed: Halt = { code: 'removed', message: 'it was removed' }
  const explained = async (id: string): Promise<Halt> => explainRemoval(config, undefined, id, removed)

  // Nobody has taken its place yet, so the reason stays as it is.
  expect(await explained('00000000000000aa')).toBe(removed)

  const added = await runHere(['member', 'add', 'm2', '--peer-urls', peerUrl, '--learner', '--endpoints', node.url])
  const [, id = ''] = added.stdout.split(' ')
  expect(await explained('00000000000000aa')).toMatchObject({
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

  // The new client URL shows that the member has published its metadata again.
  const advertiseClientUrls = `http://localhost:${node.port}`
  node.config = configFor('m1', {
    dataDir,
    listenClientUrls: node.url,
    advertiseClientUrls,
    listenPeerUrls: self.peerUrl,
  })

  await node.restart()

  const list = async (): Promise<string> => (await runHere(['member', 'list', '--endpoints', node.url])).stdout
  await expect.poll(list).toContain(advertiseClientUrls)
  expect(await list()).toContain(self.peerUrl)
})

test('with TLS, a member without the --initial-* flags says which one it needs', () => {
  expect(() => configFor('m1', { listenPeerUrls: 'https://127.0.0.1:1' })).toThrow('Set --initial-advertise-peer-urls')
})
