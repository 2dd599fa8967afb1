import { expect, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'

// Goal: `status --cluster` never calls a member silent that has responded to it, or that it has not asked.
//
// `startedNode` gives a server with the real API, but with a fake replica in place of a cluster.

const peer = '00000000000000b2'

/** A member that has published these client URLs, and whose only peer has published none. */
async function memberWith(clientUrls: readonly string[]): Promise<OneNode> {
  const node = await startedNode()
  const { replica } = node
  replica.membership = { ...replica.membership, voters: [...replica.membership.voters, peer] }
  replica.publish({ name: 'm1', clientUrls })
  await expect.poll(() => node.etcd.member.members().flatMap((member) => member.clientUrls)).toEqual(clientUrls)
  return node
}

async function clusterStatus({ url }: OneNode): Promise<string> {
  const { stdout } = await runCommandInProcess(['status', '--cluster', '--endpoints', url])
  return stdout
}

test('a member without a client URL is asked at the given endpoint', async () => {
  const node = await memberWith([])

  const output = await clusterStatus(node)

  expect(output).toMatch(new RegExp(`^m1 +${node.url} +leader `, 'm'))
  expect(output).toMatch(new RegExp(`^${peer} +- +no address `, 'm'))
  expect(output).not.toMatch(/silent|does not respond/)
})

test('a member that has sent the member list is running, even if its client URL cannot be reached', async () => {
  // Nothing listens at the URL of a node that has stopped.
  const stopped = await startedNode()
  const closedUrl = stopped.url
  const node = await memberWith([closedUrl])
  await stopped.stop()

  const output = await clusterStatus(node)

  expect(output).toMatch(new RegExp(`^m1 +${closedUrl} +unreachable `, 'm'))
})

test("a member reports its peers' refusals", async () => {
  const node = await memberWith([])
  const refusal = { code: 'cluster-mismatch', message: 'cluster ID mismatch' }
  Object.assign(node.etcd, { traffic: new Map([[peer, { failure: { reason: 'refused', refusal } }]]) })

  const output = await clusterStatus(node)

  expect(output).toContain(`m1 reports: refused by member ${peer}: cluster ID mismatch`)
})
